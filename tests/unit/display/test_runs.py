"""`up` with a child process in the place of Pulumi: one pass or two, and the last words."""

import json
import sys

import pytest
import scripted_pulumi

from cloudlet import lifecycle
from cloudlet.display import running
from cloudlet.operations.lifecycle import after_up

pytestmark = pytest.mark.integration

STACK = "urn:pulumi:school::cloudlet::cloudlet:index:Stack::shop"
ROLLOUT = "pulumi-python:dynamic/cloudlet:Rollout"
MISSING = "Error response from daemon: service sm1jpqpdqdtul6vtkmovhwc3v not found"
PULUMI = """
import json, os, sys
if sys.argv[1] != "up":
    sys.exit(1)
with open("runs", "a") as runs:
    print(*sys.argv, file=runs)
events, status, question = json.load(open("outcomes"))[len([*open("runs")]) - 1]
with open(sys.argv[-1].partition("--event-log=")[2], "w") as log:
    log.writelines(json.dumps(event) + "\\n" for event in events)
options = json.loads(os.environ["CLOUDLET_RUN_OPTIONS"])
if question:
    open(options["question_file"], "w").write(question)
print("reads", repr(sys.stdin.read()) if options["is_live"] else "a terminal", file=sys.stderr)
sys.exit(status)
"""


def step(kind, op):
    state = {"custom": True, "parent": STACK, "inputs": {"service": "shop_web"}}
    urn = f"urn:pulumi:school::cloudlet::cloudlet:index:Stack${ROLLOUT}::shop-web-rollout"
    return {kind: {"metadata": {"op": op, "urn": urn, "type": ROLLOUT, "new": state}}}


def error(text):
    return {"diagnosticEvent": {"severity": "error", "message": f"{text}\n"}}


def failing(op, text):
    began, failed = step("resourcePreEvent", op), step("resOpFailedEvent", op)
    return [began, error(text), failed, error("update failed")], 1, ""


SUCCEEDS = [step("resourcePreEvent", "update"), step("resOutputsEvent", "update")], 0, ""


@pytest.fixture
def up(tmp_path, monkeypatch):
    scripted_pulumi.install(tmp_path, monkeypatch, f"#!{sys.executable}{PULUMI}")
    monkeypatch.setattr(after_up, "show", lambda *_: None)
    monkeypatch.setattr(lifecycle.PulumiStack, "resources", lambda _: [])

    def run(*outcomes, live=False, **options):
        """Returns the exit code, and whether each run of Pulumi has refreshed."""
        (tmp_path / "outcomes").write_text(json.dumps(outcomes))
        monkeypatch.setattr(running.terminal, "is_live", lambda _: live)
        status = lifecycle.up("school", **options)
        return status, ["--refresh" in it for it in (tmp_path / "runs").read_text().splitlines()]

    return run


@pytest.mark.parametrize("live", [False, True])
@pytest.mark.parametrize(
    ("outcomes", "result"),
    [
        ([SUCCEEDS], (0, [True])),
        ([failing("refresh", "no manager answers"), SUCCEEDS], (0, [True, False])),
        ([failing("update", "shop_web fails")], (1, [True])),
        ([(failing("refresh", "cancelled")[0], 130, "")], (130, [True])),
    ],
)
def test_refresh_up_needs_a_second_pass_only_if_it_cannot_read(up, outcomes, result, live):
    assert up(*outcomes, live=live, refresh_first=True) == result


def test_what_could_not_be_read_is_no_failure_if_up_repairs_it(up, capsys):
    up(failing("refresh", "no manager answers"), SUCCEEDS, live=True, refresh_first=True)
    printed = capsys.readouterr().out
    assert "warning: no manager answers" in printed
    assert "failed" not in printed


def test_a_failure_ends_with_its_cause_and_the_next_step(up, capsys):
    up(failing("create", "shop_web: [red]no config[/]\x1b[2J"), live=True)
    assert capsys.readouterr().out.splitlines()[-5:] == [
        "error: shop_web: [red]no config[/]",
        "",
        "`cloudlet logs shop_web --stack school` shows its whole log.",
        "Fix the cause, and run `cloudlet up --stack school` again.",
        "--verbose shows each of Pulumi's steps.",
    ]


@pytest.mark.parametrize("options", [{}, {"verbose": True, "live": True}], ids=["piped", "verbose"])
def test_pulumis_own_output_also_ends_with_the_advice_to_refresh(up, capsys, options):
    assert up(failing("update", MISSING), **options) == (1, [False])
    advice = "If somebody removed the service by hand, run `cloudlet refresh up --stack school`."
    assert advice in capsys.readouterr().err.splitlines()


@pytest.mark.parametrize(
    "outcomes",
    [
        [failing("update", "shop_web: sh: serve: not found")],
        [(failing("update", MISSING)[0], 130, "")],
        [failing("refresh", MISSING), SUCCEEDS],
    ],
    ids=["another error", "interrupted", "repaired by the second pass"],
)
def test_piped_output_advises_no_refresh_that_would_not_help(up, capsys, outcomes):
    up(*outcomes, refresh_first=len(outcomes) > 1)
    assert "by hand" not in "".join(capsys.readouterr())


@pytest.mark.parametrize(("answer", "result"), [("yes", (0, [True, False])), ("no", (1, [True]))])
def test_a_question_is_no_failure(up, monkeypatch, capsys, answer, result):
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    held = [error("`up` has not deployed shop"), error("update failed")], 1, "An older version?"
    assert up(held, SUCCEEDS, live=True, refresh_first=True) == result
    printed = "".join(capsys.readouterr())
    assert "An older version?" in printed
    assert not any(word in printed for word in ("failed", "error", "cause"))


@pytest.mark.parametrize(("verbose", "reads"), [(False, "reads ''"), (True, "reads a terminal")])
def test_pulumi_has_the_keyboard_only_with_its_own_display(up, capfd, verbose, reads):
    up(SUCCEEDS, live=True, verbose=verbose)
    assert reads in "".join(capfd.readouterr())
