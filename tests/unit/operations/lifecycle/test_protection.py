"""`down` touches nothing in a lab with a protected resource or an outdated cleanup."""

from unittest.mock import Mock

import pytest

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.operations.lifecycle import outdated_cleanup, unfinished_down, unreachable_phones
from cloudlet.operations.plan import preview
from cloudlet.operations.pulumi_cli import PulumiStack

SWARM = {"urn": "urn::main", "type": "cloudlet:index:Swarm", "protect": True}
CHILD = {"urn": "urn::main-init", "type": "a:b:SwarmInit", "parent": "urn::main", "protect": True}
PHONE = {"urn": "urn::kitchen", "type": "cloudlet:index:Phone"}


@pytest.fixture
def steps(monkeypatch):
    """Records each step of `down` that asks, writes or removes something."""
    steps = Mock(**{"down.return_value": 0})
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    monkeypatch.setattr(prepare, "folder", lambda: None)
    monkeypatch.setattr(prepare, "stack", lambda name, **_: PulumiStack(name=name))
    monkeypatch.setattr(lifecycle, "has_state", lambda _: True)
    monkeypatch.setattr(unreachable_phones, "warnings", lambda _: [])
    monkeypatch.setattr(questions, "before_down", steps.ask)
    monkeypatch.setattr(unfinished_down, "begin", steps.begin)
    monkeypatch.setattr(lifecycle, "down", steps.down)
    monkeypatch.setattr(lifecycle, "clean", steps.down)
    return steps


@pytest.mark.parametrize("line", ["down --yes", "down --yes --stack lab", "clean"])
def test_a_protected_resource_stops_the_removal_at_its_start(steps, monkeypatch, capsys, line):
    monkeypatch.setattr(PulumiStack, "resources", lambda _: [PHONE, SWARM, CHILD])
    assert (cli.main(line.split()), steps.mock_calls) == (1, [])
    error = capsys.readouterr().err
    assert 'Swarm("main")' in error
    assert "main-init" not in error
    assert "kitchen" not in error


def test_a_cleanup_that_the_program_does_not_confirm_stops_down_at_its_start(
    steps, monkeypatch, capsys
):
    contact = {
        "type": "pulumi-python:dynamic/cloudlet:Contact",
        "outputs": {"cleanup": ["volumes"]},
    }
    monkeypatch.setattr(PulumiStack, "resources", lambda _: [PHONE, contact])
    monkeypatch.setattr(outdated_cleanup, "is_own_program", lambda: True)
    monkeypatch.setattr(preview, "events_of", lambda *_: ([], "", 1))
    assert (cli.main(["down", "--yes"]), steps.mock_calls) == (1, [])
    assert "nothing was removed" in capsys.readouterr().err


def test_a_lab_without_protection_is_removed(steps, monkeypatch):
    monkeypatch.setattr(PulumiStack, "resources", lambda _: [PHONE])
    assert cli.main(["down", "--yes"]) == 0
    steps.down.assert_called_once()


def test_clean_does_not_read_the_state_of_a_lab_that_it_leaves_alone(steps, monkeypatch):
    monkeypatch.setenv("PULUMI_BACKEND_URL", "file:///shared")
    monkeypatch.setattr(lifecycle, "_simulator_made", lambda *_: False)
    monkeypatch.setattr(PulumiStack, "resources", steps.read)
    assert cli.main(["clean"]) == 0
    steps.read.assert_not_called()
