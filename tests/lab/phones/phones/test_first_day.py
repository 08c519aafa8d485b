"""The first `up` of a usual lab on a blank postmarketOS phone, where things happen at once."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import IMAGES, build
from tests.lab.support import small_swarm
from tests.lab.support.harness import NAME, ROOT, LabNames
from tests.lab.support.https import make_authority

pytestmark = [pytest.mark.phones(2), pytest.mark.slow]

PHONE = "phone-1"


@pytest.fixture(scope="module")
def first_day(lab):
    small_swarm.configure(
        lab,
        {PHONE: "manager", "phone-2": "worker"},
        stacks={"portainer": {"file": "stacks/portainer.yml"}},
        names={"portainer": "portainer_portainer:9000"},
        backup={"every": "12h"},
    )
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
    lab.lab("up", "2", "--blank", f"--kind={PHONE}=nura", f"--images-for={lab.config}").ok()
    make_authority(lab)
    lab.up().ok()
    return lab


def test_names_and_copies_get_their_packages_in_one_up(first_day):
    lab = first_day
    assert len(lab.on(PHONE, "which restic ssh avahi-publish").split()) == 3


def test_the_simulated_apk_fails_beside_another_one_unless_it_may_wait(first_day):
    lab = first_day
    both = "flock /run/apk.lock sleep 3 & sleep 1; apk update 2>&1; apk update --wait 9; echo $?"
    assert lab.on(PHONE, both).splitlines() == [
        "ERROR: Unable to lock database: Resource temporarily unavailable",
        "0",
    ]


def test_portainer_finds_its_agent_at_its_only_try(first_day):
    def ask(path, *options):
        """By its name, because a named service does not publish its port."""
        host = "portainer-dev.local"
        curl = ["curl", "-fksS", "--max-time", "10", "--resolve", f"{host}:443:127.0.0.1"]
        command = shlex.join([*curl, *options, f"https://{host}{path}"])
        return json.loads(first_day.on(PHONE, command))

    login = {"Username": "admin", "Password": "coffee-for-everyone"}
    token = ask("/api/auth", "--json", json.dumps(login))["jwt"]
    endpoints = ask("/api/endpoints", "--oauth2-bearer", token)
    assert [endpoint["Status"] for endpoint in endpoints] == [1]


def push_portainer_stand_in():
    """Returns a name of its own, because with internet the public name is the real Portainer."""
    docker, name = LocalDaemon(log=print).ensure(), "docker.io/tests/portainer-stand-in:1"
    server = [each for each in IMAGES if "/portainer-ce:" in each.reference]
    (tag,) = build(print, docker, server, public=False).values()
    registry.put(docker, LabNames(name=NAME), {name: tag}, print)
    return name


def test_a_portainer_that_missed_its_agent_has_no_environment_for_good(first_day):
    lab = first_day
    image = push_portainer_stand_in()
    run = f"docker run --rm -v missed:/data {image} -H tcp://127.0.0.1:9001 --admin-password x"
    assert "no agent answers" in lab.on(PHONE, f"! {run} 2>&1")
    assert "no-environment" in lab.on(PHONE, "ls /var/lib/docker/volumes/missed/_data")


@pytest.mark.parametrize(("value", "stays"), [("no", True), ("False", True), ("Yes", False)])
def test_a_hot_phone_keeps_a_service_that_may_not_leave_its_volume(first_day, value, stays):
    lab = first_day
    program = (ROOT / "components/scripts/programs/drain_phones.sh").read_text()
    template = re.search(r"NEEDS_OF_SERVICE='(.*?)'", program, re.DOTALL)[1]
    needs = lab.on(
        PHONE,
        f"docker service create -q -d --no-resolve-image --name {value} --replicas 0 "
        f"--mount src=data,dst=/data --label cloudlet.leaves-volume={value} busybox:1 && "
        f"docker service inspect --format {shlex.quote(template)} {value}",
    )
    assert ("volume" in needs.split()) is stays
