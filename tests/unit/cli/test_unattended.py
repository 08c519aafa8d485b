"""The checks before an unattended run, and its exit code."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.history import amending
from cloudlet.operations.lifecycle import obstacles, take_over, unfinished_down
from cloudlet.operations.updates import outages, unattended
from components.dynamic.lab_lock import LabBusyError
from components.remote.ssh import PhoneError, UnreachableError
from components.remote.swarm_api import NoManagerError
from components.state.saved_state import UnreadableStateError


@pytest.fixture
def world(monkeypatch):
    """A lab in which each step succeeds, until a test gives that step an error."""
    made = Mock()
    made.lab.return_value = SimpleNamespace(
        stack=made.stack, swarm_id="swarm", managers=[], hosts={"a": Mock()}, configured=Mock()
    )
    made._removals.return_value, made.up.return_value = ("", ()), 0
    made.install_edited_tags.return_value = made.install_releases.return_value = {}
    made.find.return_value = ""
    made.any_manager.return_value = made.connect.return_value = nullcontext()
    for owner, names in [
        (prepare, "lab authority stack"),
        (amending, "add_failure correct_held_back"),
        (questions, "_removals"),
        (take_over, "refuse_old"),
        (unfinished_down, "check"),
        (obstacles, "any_manager connect"),
        (unattended, "install_edited_tags install_releases"),
        (lifecycle, "up"),
        (lock, "stacks_of"),
        (outages, "find"),
    ]:
        for name in names.split():
            monkeypatch.setattr(owner, name, getattr(made, name))
    return made


def has_acted(world):
    return world.install_edited_tags.called or world.install_releases.called or world.up.called


@pytest.mark.parametrize(
    "line",
    [
        *(f"up {option}" for option in ("--yes", "--force=a", "--prune=a", "--renew=a")),
        *(f"update wiki {option}" for option in ("--yes", "--undo", "--keep")),
    ],
)
def test_no_option_overrules_an_unattended_run(world, capsys, line):
    assert (cli.main([*line.split(), "--unattended"]), has_acted(world)) == (1, False)
    assert "remove one of the two" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["up", "update"])
@pytest.mark.parametrize(
    ("step", "effect", "status"),
    [
        ("lab", UnreadableStateError("school", "the backend does not answer"), 75),
        ("refuse_old", LabBusyError("anna is changing this lab"), 75),
        ("any_manager", NoManagerError("no manager answers"), 75),
        ("refuse_old", PhoneError("your state does not know that change"), 1),
        ("check", OperationError("`down` has not finished"), 1),
        ("lab", [SimpleNamespace(swarm_id="")], 1),
        ("_removals", [("This removes the stack wiki", ())], 1),
        ("_removals", [("", ["the preview has failed"])], 1),
    ],
)
def test_only_an_obstacle_that_may_pass_gives_75(world, command, step, effect, status):
    getattr(world, step).side_effect = effect
    assert (cli.main([command, "--unattended"]), has_acted(world)) == (status, False)
    recorded = [call.args[1] for call in world.add_failure.call_args_list]
    assert recorded == ["refused"] * (command == "up" and status == 1)


@pytest.mark.parametrize(
    ("failed", "up", "is_phone_off", "status"),
    [
        ([], 0, True, 0),
        (["wiki"], 0, False, 1),
        ([], 130, False, 130),
        ([], 1, False, 1),
        (["wiki"], 0, True, 75),
        ([], 1, True, 75),
    ],
)
def test_a_failed_update_does_not_stop_the_other_edits(world, failed, up, is_phone_off, status):
    world.install_edited_tags.return_value = dict.fromkeys(failed, OperationError("it crashes"))
    world.up.return_value = up
    world.connect.side_effect = UnreachableError("a does not answer") if is_phone_off else None
    assert cli.main(["up", "--unattended"]) == status
    assert world.up.call_args.kwargs["unattended"]
    assert world.add_failure.called == (status == 1)


def test_a_refused_update_is_not_advised_again(world, capsys):
    world.install_edited_tags.return_value = {"wiki": OperationError("goes back")}
    cli.main(["up", "--unattended"])
    assert "tries it again" not in capsys.readouterr().err


@pytest.mark.parametrize("command", ["up", "update"])
@pytest.mark.parametrize("error", [RegistryOutageError, LabBusyError, NoManagerError])
def test_an_update_that_met_an_obstacle_gives_75_even_if_that_has_ended(world, command, error):
    failed = {"wiki": error("try later")}
    world.install_edited_tags.return_value = world.install_releases.return_value = failed
    assert cli.main([command, "--unattended"]) == 75


@pytest.mark.parametrize(("up", "status"), [(0, 0), (1, 75)])
def test_a_deployment_that_fails_during_a_registry_outage_gives_75(world, up, status):
    world.up.return_value, world.find.return_value = up, "example.org does not answer"
    assert cli.main(["up", "--unattended"]) == status
