"""An upgrade does not fail for a phone that is off, but a change of its settings does."""

import pulumi
import pytest

from components import Phone
from components.phones import postponed, step
from components.remote.ssh import HostKeyError, UnreachableError
from tests.support.phone_samples import phone_args
from tests.support.recorder import run

HOST = phone_args("one").host
PATH = "/run/cloudlet-steps/engine-new.sh"
SCRIPT = {
    "arguments": ["100", "10", "55"],
    "programs": ["watchdog"],
    "variables": {"UNTRIED_SWITCHES": "", "DNS_PORT": "0"},
}
PROGRAMS = {"phone": HOST.to_inputs(), "script": SCRIPT, "digest": "old"}


def off(*_):
    raise UnreachableError("one does not answer.")


@pytest.mark.parametrize("is_off", [False, True])
@pytest.mark.parametrize("is_preview", [False, True])
@pytest.mark.parametrize(
    ("saved", "is_older"),
    [
        (None, False),
        ({"create": f"sh {PATH}", "update": f"sh {PATH}"}, False),
        ({"create": "sh engine-old.sh", "update": "sh engine-old.sh"}, True),
        ({"create": f"sh {PATH}"}, True),
    ],
    ids=["a new phone", "today's script", "an older script", "with a stored key"],
)
def test_only_an_older_command_of_a_phone_that_is_off_waits(
    monkeypatch, saved, is_older, is_preview, is_off
):
    asked, warned = [], []
    command = {"type": "command:remote:Command", "urn": "urn::one-engine", "inputs": saved}
    monkeypatch.setattr(postponed.program_state, "if_readable", lambda: [command] if saved else [])
    monkeypatch.setattr(postponed, "read_host_key", lambda _: asked.append(1) or (is_off and off()))
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
    monkeypatch.setattr(pulumi, "warn", warned.append)
    commands = postponed.PostponedCommands(HOST)
    for _ in range(2):
        ignored = commands.ignored_inputs("one-engine", PATH)
    assert len(asked) == (is_older and not is_preview)
    assert bool(ignored) == len(warned) == (bool(asked) and is_off)
    assert "stdin" not in (ignored or ())


def test_newer_programs_wait_for_their_phone_and_new_settings_do_not(monkeypatch, capsys):
    monkeypatch.setattr(step, "_run", off)
    newer = PROGRAMS | {"digest": "new"}
    assert step.StepProvider().update("one", PROGRAMS, newer).outs == PROGRAMS
    assert "gets this release's setup steps at the next" in capsys.readouterr().out
    for change in (
        {"arguments": ["100", "20", "55"]},
        {"programs": []},
        {"variables": {"DNS_PORT": "20053"}},
    ):
        with pytest.raises(UnreachableError):
            step.StepProvider().update("one", PROGRAMS, newer | {"script": SCRIPT | change})


def test_a_new_charge_limit_waits_for_its_phone(monkeypatch):
    monkeypatch.setattr(step, "_run", off)
    limited = {
        "arguments": ["80", "10", "55"],
        "programs": ["watchdog", "limit_charging"],
        "variables": {"DNS_PORT": "0"},
    }
    newer = PROGRAMS | {"digest": "new", "script": limited}
    assert step.StepProvider().update("one", PROGRAMS, newer).outs == PROGRAMS


def test_the_default_programs_wait_for_a_phone_of_the_last_release(monkeypatch):
    monkeypatch.setattr(step, "_run", off)
    released = {
        "arguments": ["100", "10", "55"],
        "programs": ["exchange_names", "watchdog", "keep_reserves", "drain_phones"],
        "variables": {"UNTRIED_SWITCHES": "", "DNS_PORT": "0", "CLOSED_TO_TUNNELS": ""},
    }
    (made,) = run(lambda: Phone("one", address="10.0.0.1"))[0].of("Step")
    old = PROGRAMS | {"script": released}
    newer = PROGRAMS | {"digest": "new", "script": made.inputs["script"]}
    assert step.StepProvider().update("one", old, newer).outs == old


def test_a_phone_with_a_different_host_key_is_left_to_the_error_of_its_step(monkeypatch):
    def flashed(_):
        raise HostKeyError("one shows a different host key", "ssh-ed25519 AAAA")

    command = {"type": "command:remote:Command", "urn": "urn::one-engine", "inputs": {}}
    monkeypatch.setattr(postponed.program_state, "if_readable", lambda: [command])
    monkeypatch.setattr(postponed, "read_host_key", flashed)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    assert postponed.PostponedCommands(HOST).ignored_inputs("one-engine", PATH) is None
