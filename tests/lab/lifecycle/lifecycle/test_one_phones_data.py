"""What `restore` and `down` do with the data of a lab of one phone, in order."""

import pytest
import yaml

from tests.support.lab import own_name, small_swarm
from tests.support.lab.harness import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
ROWS = "/var/lib/docker/volumes/app_data/_data/rows"
SERVE = "while ! grep -qs damaged /data/rows; do sleep 1; done; exit 1"


def configure(lab, **settings):
    service = {
        "image": "busybox:1",
        "command": ["sh", "-c", SERVE],
        "init": True,
        "volumes": ["data:/data"],
        "deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 2, "delay": "1s"}},
    }
    file = lab.folder / "app.yml"
    file.write_text(yaml.safe_dump({"services": {"db": service}, "volumes": {"data": {}}}))
    small_swarm.configure(lab, {PHONE: "manager"}, stacks={"app": {"file": str(file)}}, **settings)


def wanted_tasks(lab):
    return lab.on(PHONE, "docker service ps --format '{{.DesiredState}}' app_db | grep -v Shut; :")


def rows(lab):
    return lab.on(PHONE, f"cat {ROWS} 2>/dev/null; :")


@pytest.fixture(scope="module")
def app(lab):
    own_name.give(lab, "alone")
    configure(lab, cleanup=["volumes"])
    lab.operations("up").ok()
    lab.on(PHONE, f"echo saved >{ROWS}")
    return lab


def test_a_restore_starts_a_service_that_swarm_has_given_up(app):
    file = str(app.folder / "backup.age")
    app.operations("backup", "--file", file, "--volumes", "app", "--yes").ok()
    app.on(PHONE, f"echo damaged >{ROWS}")
    assert wait_for(lambda: not wanted_tasks(app), 90)
    app.operations("restore", file, "--volumes", "app", "--yes").ok()
    assert (rows(app), wanted_tasks(app)) == ("saved\n", "Running\n")
    app.operations("status", "--check").ok()


def test_plain_pulumi_keeps_the_volumes_once_the_file_lacks_the_cleanup(app):
    configure(app)
    destroy = ("pulumi", "destroy", "--yes", "--skip-preview", "--stack", app.stack)
    assert "The phones keep their volumes" in app.operations(*destroy).ok().output
    assert rows(app) == "saved\n"


def test_down_deletes_the_volumes_if_the_file_still_has_the_cleanup(app):
    configure(app, cleanup=["volumes"])
    app.operations("up").ok()
    assert rows(app) == "saved\n"
    app.operations("down", "--yes").ok()
    assert rows(app) == ""
