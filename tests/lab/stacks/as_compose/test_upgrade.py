"""An upgrade from the third release restarts only what it corrects, and the plan names that."""

import json

import pytest

from tests.lab.support import compose_runs, released
from tests.lab.support.compose_runs import App, ends, stays
from tests.lab.support.small_apps import DONE, check

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

THIRD = "be03b2a"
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
    """The id, and the variables and volumes, of each service's container."""
    return {
        each["Config"]["Labels"]["com.docker.swarm.service.name"]: (
            each["Id"],
            (each["Config"]["Env"], sorted(mount["Source"] for mount in each["Mounts"])),
        )
        for each in json.loads(lab.on("phone-1", "docker inspect $(docker ps -q)"))
    }


def test_only_corrected_services_restart_and_passwords_and_volumes_stay(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    (lab.folder / "old.yml").write_text(FILE)
    stacks = compose_runs.prepare(lab, {"notes": APP})
    lab.configure(stacks=stacks | {"old": {"file": str(lab.folder / "old.yml")}})
    with released.at_work(released.unpack(tmp_path / "code", THIRD)):
        lab.up().ok()
    before = containers(lab)
    plan = lab.pulumi("preview").ok().output
    lab.up().ok()
    after = containers(lab)
    restarted = {name for name in before if after[name][0] != before[name][0]}
    assert restarted == {"notes_checked", "notes_reserving"}
    assert all(f"{name}: may restart once" in plan for name in restarted), plan
    assert all(after[name][1] == before[name][1] for name in before)
    assert compose_runs.seen(lab) == {"notes": ["migrated"]}
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
