"""A blank postmarketOS phone replaces a manager, in the same `up` that brings the usual features.
So many things happen on it at once."""

import json
import re
import shlex

import pytest
import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import IMAGES, build
from tests.support.lab.asking import ready
from tests.support.lab.harness import NAME, ROOT, LabNames, wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = "phone-3"


def add_the_usual_features(lab, stack):
    stack.write((ROOT / "stacks" / "portainer.yml").read_text())
    change_settings(
        lab,
        secrets=yaml.safe_load((ROOT / "Pulumi.dev.yaml").read_text())["config"][
            "cloudlet:secrets"
        ],
        names={"portainer": f"{stack.name}_portainer:9000"},
        backup={"every": "12h"},
    )
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
    lab.lab_up()
    make_authority(lab)


class TestAReplacedPhone:
    def test_it_is_refused_until_its_owner_says_that_it_is_another(self, lab, own_stack):
        lab.lab("replace", PHONE).ok()
        refused = lab.pulumi("preview", "--refresh").ok()
        assert "shows a different host key than at first contact" in refused.output
        phones = lab.value("phones")
        change_settings(lab, phones={name: it for name, it in phones.items() if name != PHONE})
        lab.up().ok()
        change_settings(lab, phones=phones)
        add_the_usual_features(lab, own_stack)
        lab.up().ok()
        assert wait_for(lambda: ready(lab, PHONE), 30)

    def test_names_and_copies_get_their_packages_in_one_up(self, lab):
        assert len(lab.on(PHONE, "which restic ssh avahi-publish").split()) == 3

    def test_scripts_find_busybox_and_nothing_that_postmarketos_lacks(self, lab):
        names = "sh awk sed tar ip timeout bash curl python3 perl ss dpkg ssh"
        script = f'for name in {names}; do if file=$(which $name); then realpath "$file"; fi; done'
        found = lab.operations("shell", PHONE, "--", "sudo", "sh", "-c", script).ok().output
        # cloudlet has installed ssh, for the copies.
        assert found.split() == [*["/usr/bin/busybox"] * 6, "/usr/bin/ssh"]

    def test_portainer_finds_its_agent_at_its_only_try(self, lab):
        def ask(path, *options):
            """By its name, because a named service does not publish its port."""
            host = "portainer-dev.local"
            curl = ["curl", "-fksS", "--max-time", "10", "--resolve", f"{host}:443:127.0.0.1"]
            return json.loads(lab.on(PHONE, shlex.join([*curl, *options, f"https://{host}{path}"])))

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


class TestStandInsAreAsStrictAsTheOriginals:
    def test_the_simulated_apk_fails_beside_another_one_unless_it_may_wait(self, lab):
        both = "flock /run/apk.lock sleep 3 & sleep 1; apk update 2>&1; apk update --wait 9"
        assert lab.on(PHONE, f"{both}; echo $?").splitlines() == [
            "ERROR: Unable to lock database: Resource temporarily unavailable",
            "0",
        ]

    def test_a_portainer_that_missed_its_agent_has_no_environment_for_good(self, lab):
        image = push_portainer_stand_in()
        run = f"docker run --rm -v missed:/data {image} -H tcp://127.0.0.1:9001 --admin-password x"
        assert "no agent answers" in lab.on(PHONE, f"! {run} 2>&1")
        assert "no-environment" in lab.on(PHONE, "ls /var/lib/docker/volumes/missed/_data")
        lab.on(PHONE, "docker volume rm missed")


def test_a_hot_phone_keeps_a_service_that_may_not_leave_its_volume(lab):
    program = (ROOT / "components/scripts/programs/drain_phones.sh").read_text()
    template = re.search(r"NEEDS_OF_SERVICE='(.*?)'", program, re.DOTALL)[1]
    for value, stays in {"no": True, "False": True, "Yes": False}.items():
        needs = lab.on(
            PHONE,
            f"docker service create -q -d --no-resolve-image --name {value} --replicas 0 "
            f"--mount src=data,dst=/data --label cloudlet.leaves-volume={value} busybox:1 && "
            f"docker service inspect --format {shlex.quote(template)} {value} && "
            f"docker service rm {value}",
        )
        assert ("volume" in needs.split()) is stays, value
