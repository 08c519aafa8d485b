"""Whichever boundary fails, a command about data loses none, and reports no false success."""

from unittest.mock import Mock

import pytest

from cloudlet import cli
from components.images.upstream import NoResponseError, Upstream
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError

pytestmark = pytest.mark.integration
VOLUME = "app_data"


def fail(error):
    return Mock(side_effect=error)


# Each one breaks a fake of the phone b, which has the data, or of the whole lab.
FAULTS = {
    "ssh": lambda lab, patch: patch.setattr(lab, "off", {"b"}),
    "scripts": lambda lab, patch: patch.setattr(
        lab.machines["b"], "script", fail(PhoneError("b: Input/output error"))
    ),
    "Docker's command": lambda lab, _: lab.machines["b"].fake.program("docker", "exit 1"),
    "Docker's API": lambda lab, patch: patch.setattr(
        lab.machines["b"], "get", fail(EngineError("b", 500, "broken"))
    ),
    "managers": lambda lab, patch: patch.setattr(lab, "has_leader", False),
    "registry": lambda _, patch: patch.setattr(Upstream, "_request", fail(NoResponseError("off"))),
    "restic": lambda lab, _: [
        machine.fake.program("restic", "exit 1") for machine in lab.machines.values()
    ],
}
# What must hold if the command reports success.
COMMANDS = {
    "up": lambda lab, _: lab.labels[VOLUME] == ["b"],
    "volumes": lambda _, printed: VOLUME in printed,
    f"move VOLUME={VOLUME} PHONE=a": lambda lab, _: lab.serves() == ("a", 5),
    "update APP=app": lambda lab, _: (lab.files() / "schema-1").exists(),
    f"cp FROM={VOLUME}:/ TO=fetched": lambda lab, _: len([*lab.folder.glob("fetched/row-*")]) == 5,
}


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_fails_with_a_message_or_does_its_work(lab, monkeypatch, fault, command):
    statuses, main = [], cli.main
    monkeypatch.setattr(cli, "main", lambda words: statuses.append(main(words)) or 0)
    monkeypatch.chdir(lab.folder)
    lab.has_backups = True
    lab.releases.publish("acme/app")
    FAULTS[fault](lab, monkeypatch)
    printed = lab.type(f"make {command}")
    assert "Traceback" not in printed
    assert 5 in lab.all_rows()
    assert printed.strip() if statuses[0] else COMMANDS[command](lab, printed)


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize("command", COMMANDS)
def test_each_command_does_its_work_without_a_fault(lab, monkeypatch, command):
    """Otherwise a command that always fails would pass the test above."""
    monkeypatch.chdir(lab.folder)
    lab.has_backups = True
    lab.releases.publish("acme/app")
    assert COMMANDS[command](lab, lab.type(f"make {command}"))
