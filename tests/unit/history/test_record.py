"""What the record of deployments keeps, and what `history` and `status` conclude from it."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.history import amending, listing, verdict
from components.compose.build_names import BuildName
from components.history import store
from components.history.record import (
    MAX_ENTRIES,
    Deployment,
    History,
    Result,
    ServiceChange,
    Source,
)
from components.remote.ssh import Host, PhoneError
from components.stacks.rollouts.rollout_props import deployed_service

A, B = (Source(commit=letter * 40, subject=f"Edit {letter}") for letter in "ab")
EDITED = replace(B, uncommitted=True)


def run(source, result="deployed", *, changed=True, changes=(), **applications):
    return Deployment(
        id="",
        admin="anna@laptop",
        source=source,
        result=Result(result),
        changed=changed,
        changes=tuple(changes),
        applications={name: Result(word) for name, word in applications.items()},
    )


def history(*runs):
    numbered = [replace(one, id=f"{at:06}", time=at) for at, one in enumerate(runs, 1)]
    return History.parse(History.merged([History(numbered)]).text())


@pytest.mark.parametrize(
    ("later", "running", "kind"),
    [
        ([], A, None),
        ([run(B, changed=False)], B, None),
        ([run(EDITED)], EDITED, None),
        ([run(Source())], Source(), None),
        ([run(B, "refused", changed=False)], A, "deployment-refused"),
        ([run(B, "refused")], None, "deployment-refused"),
        ([run(B, "failed")], None, "deployment-failed"),
        ([run(B, "rolled back")], None, "deployment-failed"),
        ([run(A, "unfinished")], None, "deployment-unfinished"),
        ([run(B, "partial")], None, "deployment-partial"),
        ([run(A, "partial")], A, None),
        # A computer without the secrets records no subject.
        ([run(replace(A, subject=""), "partial")], A, None),
        ([run(EDITED, "partial")], None, None),
        ([run(Source(), "removed")], None, None),
        ([run(Source(), "restored")], None, None),
        ([run(B, "failed"), run(A, changed=False)], A, None),
        ([run(B, "unfinished"), run(EDITED, "partial")], None, "deployment-unfinished"),
        ([run(B, "failed", wiki="failed"), run(EDITED, "partial", wiki="deployed")], None, None),
        (
            [run(B, "refused", changed=False), run(A, "partial", blog="deployed")],
            A,
            "deployment-refused",
        ),
    ],
)
def test_only_a_whole_run_makes_its_commit_the_running_one(later, running, kind):
    record = history(run(A), *later)
    problem = verdict.problem(record)
    assert (record.running, problem and problem.kind) == (running, kind)


def test_each_application_has_its_own_commit_after_a_limited_run():
    record = history(run(A, wiki="deployed", blog="deployed"), run(B, "partial", wiki="deployed"))
    assert verdict.what_runs(record) == (
        "No commit runs wholly. "
        "Last deployed: blog from commit aaaaaaaa; wiki from commit bbbbbbbb."
    )


def test_a_lab_without_a_record_has_no_problem_and_claims_no_commit():
    assert (History().running, verdict.problem(History())) == (None, None)
    assert "no record" in listing.text(History(), "wiki", wide=False)


def test_the_record_is_bounded_and_runs_without_a_change_push_nothing_out():
    assert len(history(*[run(A)] * 500).runs) == MAX_ENTRIES
    idle = [run(Source(commit=str(number)), changed=False) for number in range(200)]
    record = history(run(A), *idle, *[run(B, "refused", changed=False)] * 200)
    assert [one.source for one in listing.entries(record, "")] == [B, A]
    assert record.running == idle[-1].source


@pytest.mark.parametrize("line", ["\0\0", "{", "[]", "7", '{"id": 1}'])
def test_a_damaged_line_loses_no_other(line):
    record = history(run(A))
    assert History.parse(f"{line}\n{record.text()}") == record


def test_an_application_lists_only_its_own_changes():
    wiki = ServiceChange(
        application="wiki", service="wiki_web", old="w:1@sha256:1", new="w:2@sha256:2"
    )
    blog = ServiceChange(application="blog")
    both = {"wiki": "deployed", "blog": "deployed"}
    record = history(run(A, changes=[blog], **both), run(B, changes=[wiki, blog], **both))
    assert [one.changes for one in listing.entries(record, "wiki")] == [[wiki]]
    assert "wiki_web w:1 → w:2" in listing.text(record, "wiki", wide=False)
    assert "wiki has got a different image" in "".join(listing.steps_back(record, "000001"))
    with pytest.raises(OperationError, match="no application 'wki'; it has blog, wiki"):
        listing.entries(record, "wki")


def test_an_application_lists_a_run_that_failed_before_it_reached_any():
    record = history(run(A, wiki="deployed"), run(B, "failed", changed=False))
    assert [one.source for one in listing.entries(record, "wiki")] == [B]


@pytest.mark.parametrize(("entry", "error"), [("000002", "git cannot"), ("0", "not the id")])
def test_no_steps_are_printed_that_would_not_lead_back(entry, error):
    with pytest.raises(OperationError, match=error):
        list(listing.steps_back(history(run(A), run(EDITED)), entry))


def test_the_steps_back_revert_commits_that_the_lab_has_not_seen_yet():
    assert "git revert" in "".join(listing.steps_back(history(run(A)), "000001"))


def test_a_record_that_cannot_be_amended_fails_no_command(monkeypatch):
    monkeypatch.setattr(amending.lock, "load", Mock(side_effect=OperationError("is unreadable")))
    amending.correct_held_back(Mock())


def test_a_manager_that_missed_the_end_of_a_run_does_not_make_it_look_killed():
    begun = history(run(A), run(A, "unfinished"))
    ended = History((begun.runs[0], replace(begun.runs[1], result=Result.DEPLOYED, version=1)))
    assert History.merged([ended, begun]) == History.merged([begun, ended]) == ended
    dropped = history(run(A), run(A, changed=False), run(B))
    assert History.merged([begun, dropped]) == dropped


@pytest.mark.parametrize(("off", "is_certain"), [("", True), ("a", True), ("ab", False)])
def test_a_minority_of_the_managers_is_not_taken_for_the_whole_record(monkeypatch, off, is_certain):
    def read(host):
        if host.name in off:
            raise PhoneError("is off")
        return history(run(A)) if host.name == "b" else History()

    monkeypatch.setattr(store, "_read", read)
    reading = store.read([Host(name=name, host="", port=1, user="", key_file="") for name in "abc"])
    assert (reading.history.running, not reading.doubt) == (A if is_certain else None, is_certain)


def test_a_restored_lab_names_the_backup_and_the_next_step():
    said = verdict.what_runs(history(run(A), run(Source(), "restored")))
    assert said.startswith("The lab runs the swarm of a backup; `make up")


def test_a_commit_in_the_place_of_an_id_gets_its_newest_deployed_entry():
    record = history(run(A), run(B), run(A), run(A, "failed"))
    with pytest.raises(OperationError, match=r"is a commit.*`make history BACK=000003"):
        list(listing.steps_back(record, "aaaaaaaa"))


def test_a_terminal_of_100_columns_shows_the_subject_and_the_builds_commits(monkeypatch):
    def image(letter):
        tag = BuildName(hash=letter * 12, commit=letter * 40).tag
        container = {"Image": f"10.0.0.1:5080/recipes/web:{tag}@sha256:{letter * 64}"}
        spec = {"TaskTemplate": {"ContainerSpec": container}}
        return deployed_service({"service": "recipes_web", "built": True, "spec": spec}).image

    changes = [
        ServiceChange(application="recipes", service=name, old=image("a"), new=image("b"))
        for name in ("recipes_migrate", "recipes_web")
    ]
    record = history(run(replace(B, subject="Add ratings"), changes=changes))
    whole = listing.text(record, "", wide=False)
    assert "recipes_migrate and recipes_web commit aaaaaaaa → commit bbbbbbbb" in whole
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "100")
    table = listing.text(record, "", wide=False).split("\n\n")[1]
    assert "Add ratings" in table
    assert max(map(len, table.splitlines())) <= 100
    assert len(table.splitlines()) <= 5
