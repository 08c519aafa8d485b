"""The state of an older release loses the connections that have an admin's SSH key."""

import copy
from unittest.mock import Mock

import pytest

from cloudlet.operations.backup import archive
from cloudlet.operations.lifecycle import stored_keys
from components.state import ssh_keys
from tests.support.lab.harness import BACKUP_PASSPHRASE
from tests.support.lab.released import RECORDED

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def recorded():
    return archive.read(RECORDED / "backup.tar.gz.age", lambda: BACKUP_PASSPHRASE).state


@pytest.fixture
def state(recorded):
    return copy.deepcopy(recorded)


def commands(state):
    saved = state["deployment"]["resources"]
    return [one for one in saved if one["type"] == "command:remote:Command"]


def encrypted(resources):
    parts = (one[part] for one in resources for part in ("inputs", "outputs"))
    return {"ciphertext" in part["connection"] for part in parts}


def test_no_command_keeps_its_connection_even_in_an_interrupted_step(state):
    pending = {"type": "updating", "resource": copy.deepcopy(commands(state)[0])}
    state["deployment"]["pending_operations"] = [pending]
    cleaned = ssh_keys.without_keys(state)
    assert encrypted(commands(state)) == {True}
    interrupted = cleaned["deployment"]["pending_operations"][0]["resource"]
    assert encrypted([*commands(cleaned), interrupted]) == {False}


def test_todays_commands_and_the_users_own_stay_as_they_are(state):
    today, own, *_ = commands(state)
    today["inputs"]["update"] = today["inputs"]["create"]
    own["inputs"]["create"] = "uptime"
    assert commands(ssh_keys.without_keys(state))[:2] == [today, own]


def test_up_edits_the_state_once_and_leaves_an_interrupted_run_to_its_recovery(state):
    cleaned = ssh_keys.without_keys(state)
    interrupted = copy.deepcopy(state)
    operation = {"type": "creating", "resource": commands(state)[0]}
    interrupted["deployment"]["pending_operations"] = [operation]

    def edits(state, *, is_locked=False):
        stack = Mock(read_state=lambda: state, is_locked=lambda: is_locked)
        stored_keys.remove(stack)
        return [call.args[0] for call in stack.replace_state.call_args_list]

    assert edits(state) == [cleaned]
    assert edits(cleaned) == edits(interrupted) == edits(state, is_locked=True) == []


def test_the_last_write_of_a_run_that_just_ends_is_not_undone(state):
    stack = Mock(is_locked=lambda: not stack.read_state.called)
    stack.read_state.return_value = state
    stored_keys.remove(stack)
    stack.replace_state.assert_not_called()
