"""A step runs its script when the script or its values change, and only then."""

import subprocess
from contextlib import nullcontext
from dataclasses import asdict
from types import SimpleNamespace

import pytest

from components.phones import step
from components.phones.step import Script, StepProvider
from components.remote import shell
from components.remote.ssh import LOST, CommandResult, PhoneError
from tests.support.fake_phone import calling
from tests.support.phone_samples import phone_args

HOST = phone_args("one").host


def inputs(**changes):
    script = Script(**{"name": "programs.sh", "arguments": ["80"], "programs": []} | changes)
    return {"phone": HOST.to_inputs(), "script": asdict(script), "digest": script.digest()}


def answer(monkeypatch, run):
    session = SimpleNamespace(host=HOST, run=run)
    monkeypatch.setattr(step, "connect", lambda _: nullcontext(session))


@pytest.mark.integration
def test_the_phone_gets_the_script_with_its_programs_and_variables(monkeypatch):
    def run(line, text, _seconds):
        assert line == shell.command("80", root=True)
        shown = calling(text, 'printf "%s|%s" "$WORD" "$WATCHDOG"')
        printed = subprocess.check_output(["sh"], input=shown, text=True)
        return CommandResult(status=0, stdout=printed, stderr="")

    answer(monkeypatch, run)
    made = StepProvider().create(inputs(programs=["watchdog"], variables={"WORD": "it's $0"}))
    assert made.outs["stdout"] == f"it's $0|{shell.program('watchdog.sh')}"


@pytest.mark.parametrize(
    ("news", "runs"),
    [
        (inputs(), False),
        (inputs(arguments=["70"]), True),
        (inputs(programs=["watchdog"]), True),
        (inputs() | {"digest": "of a newer release"}, True),
        (inputs() | {"phone": HOST.with_host_key("ssh-ed25519 AAAA").to_inputs()}, True),
    ],
)
def test_a_step_runs_again_only_after_a_change(news, runs):
    diff = StepProvider().diff("one", inputs() | {"stdout": "started Docker"}, news)
    assert (diff.changes, diff.replaces) == (runs, [])


@pytest.mark.parametrize(
    ("result", "message"),
    [
        (
            CommandResult(status=1, stdout="installing Docker", stderr="no space\n"),
            "one: no space$",
        ),
        (
            CommandResult(status=LOST, stdout="installing Docker", stderr=""),
            "one: the connection broke",
        ),
    ],
)
def test_a_failed_step_names_the_phone_and_the_reason(monkeypatch, result, message):
    answer(monkeypatch, lambda *_: result)
    with pytest.raises(PhoneError, match=message):
        StepProvider().create(inputs())
