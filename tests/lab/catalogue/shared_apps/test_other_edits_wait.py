"""`stop`, `start` and `update` leave the half-finished edit of a different stack alone."""

import json

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.own_app import PHONE, OwnApp
from tests.support.lab.shared_lab import OwnStack

pytestmark = pytest.mark.slow


def write(stack, motto, **variables):
    environment = {"MOTTO": motto, "SMTP_PASSWORD": "${SMTP_PASSWORD}"}
    web = {"image": "busybox:1", "command": "sleep 1d", "init": True, "environment": environment}
    services = {"web": {**web, "volumes": ["${VOLUME_PATH}data:/data"]}}
    stack.write(json.dumps({"services": services, "volumes": {"data": {}}}), variables=variables)


def containers(stack):
    return stack.lab.on(PHONE, f"docker ps -q -f name={stack.name}_").split()


@pytest.fixture(scope="class")
def edited(lab, own_stack):
    """The application, a different stack with a pending edit, and that stack's containers."""
    other = OwnStack(lab)
    write(other, "deployed", SMTP_PASSWORD="of-the-mail-server")
    notes = OwnApp(own_stack)
    write(other, "half-finished", SMTP_PASSWORD="of-the-mail-server")
    running = containers(other)
    assert len(running) == 1
    return notes, other, running


class TestOtherEditsWait:
    def test_stop_ends_only_its_application(self, lab, edited):
        notes, other, running = edited
        output = lab.operations("stop", notes.name).ok().output
        assert f"The edits of {other.name} wait" in output
        assert (containers(notes), containers(other)) == ([], running)

    def test_start_works_despite_a_mistake_in_a_different_stack(self, lab, edited):
        notes, other, running = edited
        other.file.write_text("services: {web: {imag: busybox}}")
        lab.operations("start", notes.name).ok()
        notes.assert_serves("1.0", app.ROWS)
        assert containers(other) == running

    def test_update_installs_only_its_version(self, edited):
        notes, other, running = edited
        write(other, "half-finished", SMTP_PASSWORD="of-the-mail-server")
        notes.release("1.1", 3)
        notes.update("--yes", "--seconds=1").ok()
        assert (app.version(), notes.stage(), containers(other)) == ("1.1", None, running)

    def test_plain_pulumi_takes_no_password_from_a_deployed_service(self, lab, edited):
        _, other, running = edited
        write(other, "half-finished")
        refused = lab.up()
        assert refused.status
        assert "would lose the SMTP_PASSWORD" in refused.output
        assert containers(other) == running
