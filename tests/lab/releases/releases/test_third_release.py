"""A lab of the third release, whose steps were dynamic resources, under today's code."""

import json

import pytest

from tests.support.lab import compose_runs, released, upgraded_page
from tests.support.lab.asking import changed
from tests.support.lab.compose_runs import App, ends, stays
from tests.support.lab.small_apps import DONE, check

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

APP = App(
    {
        "plain": stays(environment={"PASS": "${PASS}"}, volumes=["./data:/d", "./a:/a", "/cache"]),
        "site": stays(volumes=["./site:/site", "./empty:/empty"], depends_on={"migrate": DONE}),
        "migrate": ends("see migrated"),
        "checked": stays(healthcheck=check("true"), environment={"PASS": "${POSTGRES_PASSWORD}"}),
        "reserving": stays(mem_reservation="16m"),
    },
    [],
    files={".env": "PASS=plum", "a": ("a", 0o664), "site/a": "a", "empty": None},
)
FILE = """
services:
  checked:
    image: busybox:1
    init: true
    command: sleep 1d
    healthcheck: {test: "true", interval: 1s}
"""


def containers(lab):
    """The id and start time, and the variables and volumes, of each service's container."""
    return {
        each["Config"]["Labels"]["com.docker.swarm.service.name"]: (
            (each["Id"], each["State"]["StartedAt"]),
            (each["Config"]["Env"], sorted(mount["Source"] for mount in each["Mounts"])),
        )
        for each in json.loads(lab.on("phone-1", "docker inspect $(docker ps -q)"))
    }


@pytest.fixture(scope="module")
def upgrade(lab, tmp_path_factory):
    """The containers before today's `up`, its plan, and the containers afterwards."""
    if reason := released.missing():
        pytest.skip(reason)
    (lab.folder / "old.yml").write_text(FILE)
    stacks = compose_runs.prepare(lab, {"notes": APP})
    upgraded_page.configure(lab, "phone-1", old={"file": str(lab.folder / "old.yml")}, **stacks)
    code = released.unpack(tmp_path_factory.mktemp("third") / "code", released.THIRD)
    with released.at_work(code):
        lab.up().ok()
    before, plan = containers(lab), lab.pulumi("preview").ok()
    lab.up().ok()
    return before, plan, containers(lab)


def test_only_corrected_services_restart_and_passwords_and_volumes_stay(lab, upgrade):
    before, plan, after = upgrade
    assert {"page_page", "page_idle"} <= before.keys()
    restarted = {name for name in before if after[name][0] != before[name][0]}
    corrected = {"notes_checked", "notes_reserving"}
    # The third one is cloudlet's own, and fills a volume from a folder.
    assert restarted == {*corrected, "notes_dir-site"}
    assert all(f"{name}: may restart once" in plan.output for name in corrected), plan.output
    assert all(after[name][1] == before[name][1] for name in before)
    assert compose_runs.seen(lab) == {"notes": ["migrated"]}
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_steps_become_commands_that_down_undoes(lab, upgrade):
    _, plan, _ = upgrade
    assert {"phone-1-engine", "phone-1-network", "phone-1-wifi"} <= changed(plan)
    lab.destroy().ok()
    assert lab.on("phone-1", "ls -d /run/cloudlet-steps /var/lib/cloudlet 2>&- || true") == ""
