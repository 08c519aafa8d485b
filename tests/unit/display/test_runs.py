"""`up` with a child process in the place of Pulumi: one pass or two, and the last words."""

import json
import sys

import pytest

from cloudlet import lifecycle
from cloudlet.display import running
from cloudlet.lab_file.lab_location import plain_state_file
from cloudlet.operations.lifecycle import after_up
from tests.support import scripted_pulumi

pytestmark = pytest.mark.integration

STACK = "urn:pulumi:school::cloudlet::cloudlet:index:Stack::shop"
ROLLOUT = "pulumi-python:dynamic/cloudlet:Rollout"
MISSING = "Error response from daemon: service sm1jpqpdqdtul6vtkmovhwc3v not found"
PULUMI = """
import json, os, sys
if sys.argv[1] not in ("up", "refresh"):
    sys.exit(1)
with open("runs", "a") as runs:
    print(*sys.argv, file=runs)
events, status, question = json.load(open("outcomes"))[len([*open("runs")]) - 1]
with open(sys.argv[-1].partition("--event-log=")[2], "w") as log:
    log.writelines(json.dumps(event) + "\\n" for event in events)
options = json.loads(os.environ["CLOUDLET_RUN_OPTIONS"])
with open("renewed", "a") as renewed, open(options["renewal_log"], "a") as log:
    print(options["renewed"], file=renewed)
    print(f"shop_{sys.argv[1]}", file=log)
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


def failed_deletion(kind, text):
    """Returns the object's URN, and the outcome of the run."""
    urn = f"urn:pulumi:school::cloudlet::cloudlet:index:Stack$docker:index/x:{kind}::shop-one"
    old = {"custom": True, "parent": STACK}
    about = {"metadata": {"op": "delete", "urn": urn, "type": f"docker:index/x:{kind}", "old": old}}
    return urn, ([{"resourcePreEvent": about}, error(text), {"resOpFailedEvent": about}], 1, "")


GONE = failed_deletion("Service", MISSING)[1]
SUCCEEDS = [step("resourcePreEvent", "update"), step("resOutputsEvent", "update")], 0, ""


@pytest.fixture
def up(tmp_path, monkeypatch):
    scripted_pulumi.install(tmp_path, monkeypatch, f"#!{sys.executable}{PULUMI}")
    monkeypatch.setattr(after_up, "show", lambda *_: 0)
    monkeypatch.setattr(lifecycle.PulumiStack, "resources", lambda _: [])

    def run(*outcomes, live=False, **options):
        """Returns the exit code, and whether each run of Pulumi has refreshed."""
        (tmp_path / "outcomes").write_text(json.dumps(outcomes))
        monkeypatch.setattr(running.printing, "is_live", lambda _: live)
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


@pytest.mark.parametrize("live", [False, True])
@pytest.mark.parametrize(
    ("kind", "word"), [("Service", "service"), ("Secret", "secret"), ("ServiceConfig", "config")]
)
def test_up_records_that_an_object_is_already_deleted_and_goes_on(
    up, tmp_path, capsys, kind, word, live
):
    urn, gone = failed_deletion(kind, MISSING.replace("service", word))
    assert up(gone, ([], 0, ""), SUCCEEDS, live=live) == (0, [False] * 3)
    runs = [line.split() for line in (tmp_path / "runs").read_text().splitlines()]
    assert [words[1] for words in runs] == ["up", "refresh", "up"]
    assert [word for word in runs[1] if word.startswith("--target")] == [f"--target={urn}"]
    printed = "".join(capsys.readouterr())
    assert not any(word in printed for word in ("failed", "error", "by hand"))


@pytest.mark.parametrize(
    ("outcomes", "status"),
    [
        ([GONE, ([], 0, ""), GONE], 1),
        ([GONE, failing("refresh", "no manager answers")], 1),
        ([(GONE[0], 130, "")], 130),
        ([failed_deletion("Secret", "secret 'key' is in use by the following service: a")[1]], 1),
        ([([*GONE[0], *failing("update", "shop_web fails")[0]], 1, "")], 1),
    ],
    ids=["twice", "failed refresh", "interrupted", "real error", "another step fails, too"],
)
def test_up_goes_on_only_once_and_after_no_other_failure(up, outcomes, status):
    assert up(*outcomes) == (status, [False] * len(outcomes))


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_up_gives_the_true_reason_for_a_refresh_of_its_own(up, tmp_path, capsys, is_interrupted):
    kind = "docker:index/service:Service"
    service = {"urn": f"urn:pulumi:school::cloudlet::{kind}::web", "type": kind}
    latest = {"resources": [service | {"initErrors": ["timeout"]}]}
    if is_interrupted:
        latest = {"pending_operations": [{"resource": service, "type": "updating"}]}
    state = plain_state_file(tmp_path / "state", "cloudlet", "school")
    state.write_text(json.dumps({"checkpoint": {"latest": latest}}))
    assert up(SUCCEEDS, SUCCEEDS)[0] == 0
    printed = capsys.readouterr().out
    assert " web: reading the phones again." in printed
    assert ("interrupted" in printed) == is_interrupted


def test_each_run_of_a_command_learns_what_the_earlier_ones_have_renewed(up, tmp_path):
    assert up(GONE, ([], 0, ""), SUCCEEDS)[0] == 0
    assert (tmp_path / "renewed").read_text() == "\nshop_up\nshop_up shop_refresh\n"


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
