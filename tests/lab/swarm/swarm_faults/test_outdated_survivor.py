"""The only manager that is left has joined last, and was off during an application's upgrade."""

import json

import pytest

from tests.support.lab import small_swarm
from tests.support.lab import versioned_app as app
from tests.support.lab.harness import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

FIRST, LAST = ("phone-1", "phone-2"), "phone-3"


def test_recover_keeps_the_newer_version_and_the_first_up_works(lab):
    image, file = app.new_repository(), lab.folder / "notes.yml"

    def deploy(tag, *managers):
        web = {"image": f"{image}:{tag}", "entrypoint": ["sleep", "1d"], "init": True}
        services = {"web": web | {"volumes": ["data:/data"]}}
        file.write_text(json.dumps({"services": services, "volumes": {"data": {}}}))
        roles = dict.fromkeys(managers, "manager")
        small_swarm.configure(lab, roles, stacks={"notes": {"file": str(file)}})
        lab.up().ok()

    for tag in ("1.0", "1.1"):
        app.release(image, tag, 1)
    deploy("1.0", *FIRST)
    deploy("1.0", *FIRST, LAST)
    lab.lab("kill", LAST).ok()
    deploy("1.1", *FIRST, LAST)
    for phone in FIRST:
        lab.lab("kill", phone).ok()
    lab.lab("start", LAST).ok()
    is_manager = "docker info -f {{.Swarm.ControlAvailable}} || true"
    assert wait_for(lambda: "true" in lab.on(LAST, is_manager), 90)

    assert f"notes_web keeps {image}:1.1" in lab.operations("recover", LAST, "--yes").ok().output
    for phone in FIRST:
        lab.lab("start", phone).ok()
    states = "docker node ls --format {{.Status}}"
    assert wait_for(lambda: lab.on(LAST, states).split() == ["Ready"] * 3, 180)
    lab.up().ok()
    shown = lab.on(LAST, "docker service ls --format '{{.Image}} {{.Replicas}}'")
    assert shown == f"{image}:1.1 1/1\n"
