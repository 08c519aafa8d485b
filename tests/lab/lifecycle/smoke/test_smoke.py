"""The one lab of `make test`: the commands of a user, from blank phones and back, in order."""

import re

import pytest
import yaml

from tests.support.lab import own_name, small_swarm
from tests.support.lab.harness import http, wait_for
from tests.support.lab.phones import docker_inventory, snapshot

pytestmark = pytest.mark.phones(3)

ROLES = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
NOTE = "/var/lib/docker/volumes/site_www/_data/note"
SERVE = "echo $$GREETING >/www/index.html && exec httpd -f -p 8000 -h /www"


def write_stack(lab, greeting, program="sh"):
    page = {
        "image": "busybox:1",
        "command": [program, "-c", SERVE],
        "environment": {"GREETING": greeting},
        "init": True,
        "ports": ["8000:8000"],
        "volumes": ["www:/www"],
    }
    file = lab.folder / "site.yml"
    file.write_text(yaml.safe_dump({"services": {"page": page}, "volumes": {"www": {}}}))
    small_swarm.configure(lab, ROLES, stacks={"site": {"file": str(file)}})


def serves(text, path="/"):
    def answers():
        try:
            return http(8000, path) == (200, f"{text}\n")
        except OSError:
            return False

    return wait_for(answers, 10)


@pytest.fixture(scope="module")
def site(lab, as_found):
    own_name.give(lab, "smoke")
    write_stack(lab, "hello")
    return lab


@pytest.fixture(scope="module")
def running(site):
    assert "Where to look" in site.operations("up").ok().output
    return site


def test_a_preview_names_the_service_and_changes_no_phone(site):
    before = [snapshot(site, phone) for phone in ROLES]
    assert re.search(r"\+ site\n +\+ page +busybox:1", site.operations("preview").ok().output)
    assert [snapshot(site, phone) for phone in ROLES] == before


def test_up_makes_one_swarm_that_serves_the_page_and_leaves_nothing_to_do(running):
    members = small_swarm.members(running)
    assert {phone: words.split()[:3] for phone, words in members.items()} == {
        phone: [role, "active", "ready"] for phone, role in ROLES.items()
    }
    assert serves("hello")
    running.pulumi("preview", "--expect-no-changes").ok()


def test_a_change_reaches_the_service_and_a_failed_one_is_rolled_back(running):
    write_stack(running, "changed")
    assert "GREETING  hello → changed" in running.operations("preview").ok().output
    running.operations("up").ok()
    assert serves("changed")
    write_stack(running, "broken", program="no-such-program")
    failed = running.operations("up")
    write_stack(running, "changed")
    assert failed.status
    assert "no-such-program" in failed.output
    assert serves("changed")


def test_refresh_and_up_bring_back_a_service_that_somebody_removed(running):
    page = http(8000, "/")[1].strip()
    running.on("phone-1", "docker service rm site_page")
    assert wait_for(lambda: not running.on("phone-1", "docker ps -q -f name=site_page"), 30)
    assert "could not be read" not in running.operations("refresh", "up").ok().output
    assert serves(page)


def test_a_backup_restores_the_data_of_a_volume(running):
    file = str(running.folder / "backup.age")
    running.on("phone-1", f"echo saved >{NOTE}")
    running.operations("backup", "--file", file, "--volumes", "site", "--yes").ok()
    running.on("phone-1", f"echo damaged >{NOTE}")
    running.operations("restore", file, "--volumes", "site", "--yes").ok()
    assert serves("saved", "/note")


def test_down_leaves_the_phones_as_they_were_found_and_keeps_the_data(running, as_found):
    running.on("phone-1", f"echo kept >{NOTE}")
    running.operations("down", "--yes").ok()
    assert {it: snapshot(running, it) | docker_inventory(running, it) for it in ROLES} == as_found
    assert running.on("phone-1", f"cat {NOTE}") == "kept\n"
