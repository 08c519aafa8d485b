"""`status` and `up` name the data that has no copy outside its phone."""

import time
from dataclasses import replace
from unittest.mock import Mock

import pytest

from cloudlet.operations.backup import backup_status, unsaved
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import after_up
from cloudlet.operations.monitoring import health
from cloudlet.operations.monitoring.status import ClusterStatus
from cloudlet.operations.recorded import RecordedState
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm

NOW = 1_800_000_000
DAY = 86400


@pytest.fixture
def one_phone(tmp_path):
    return lab(tmp_path, {"phone-1": "manager"}).configured


def test_volumes_without_a_recent_backup_are_one_problem_that_names_the_command(one_phone):
    saved = {"a_never": 0, "b_old": NOW - 8 * DAY, "c_recent": NOW - 6 * DAY}
    (problem,) = unsaved.problems(one_phone, saved, NOW)
    assert problem.message.startswith("a_never, b_old: no backup from the last 7 days")
    assert "`make backup" in problem.message


def test_a_recent_backup_file_is_enough(one_phone):
    assert not [*unsaved.problems(one_phone, {"data": NOW - DAY}, NOW)]


def test_only_one_phone_that_has_not_declined_backups_relies_on_files(one_phone, tmp_path):
    two_phones = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"}).configured
    assert unsaved.relies_on_files(one_phone)
    assert not unsaved.relies_on_files(replace(one_phone, backup=None, declines_backup=True))
    assert not unsaved.relies_on_files(two_phones)


@pytest.mark.parametrize("addresses", [(), ("sftp://me@nas/copies",)])
def test_a_written_schedule_replaces_the_file_only_with_an_external_address(one_phone, addresses):
    backup = replace(one_phone.backup, is_default=False, addresses=addresses)
    assert unsaved.relies_on_files(replace(one_phone, backup=backup)) is not bool(addresses)


def seen_in(of, places, failed="", saved=None):
    """Returns the kinds of backup problems, and the notes, after a backup try of just now."""
    now = int(time.time())
    text = f"made\tdata\t{now}\t{now if places else ''}\t{places}\t{failed}\tyes\n"
    text += f"kept\tdata\t{now}\n" * bool(places)
    seen = health.HealthReport(
        lab=of,
        recorded=RecordedState(),
        cluster=ClusterStatus(phones={}, nodes=[], no_nodes=""),
        running=swarm([], []),
        reports={},
        pages={},
        copied=backup_status.newest({"phone-1": backup_status.parse("phone-1", text)}, of.hosts),
        saved=saved or {},
    )
    return [problem.kind for problem in health._copies(seen)], health.notes(seen)


def test_a_backup_on_the_own_disk_does_not_replace_a_copy_elsewhere(tmp_path):
    one = lab(tmp_path, {"phone-1": "manager"})
    two = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    assert seen_in(one, "phone-1", saved={"data": 0})[0] == ["no-backup"]
    assert seen_in(one, "phone-1", saved={"data": time.time()})[0] == []
    assert seen_in(two, "phone-1")[0] == ["no-backup"]
    assert seen_in(two, "phone-2")[0] == []


def test_no_room_on_the_own_disk_is_a_note_and_any_other_failure_a_problem(tmp_path):
    one = lab(tmp_path, {"phone-1": "manager"})
    kinds, (note,) = seen_in(one, "", "phone-1: no room on its own disk: it needs 900 MB")
    assert not kinds
    assert "it needs 900 MB" in note
    assert seen_in(one, "", "phone-1: it is read-only") == (["copy-failed", "copy-late"], [])


@pytest.mark.parametrize(
    ("saved", "is_said"),
    [([{"data": 0}], True), ([{"data": 2**40}], False), (OperationError("no lab"), False)],
    ids=["no file", "a recent file", "unknown"],
)
def test_up_asks_for_a_copy_elsewhere_in_one_line_and_succeeds(
    tmp_path, monkeypatch, capsys, saved, is_said
):
    one = lab(tmp_path, {"phone-1": "manager"})
    monkeypatch.setattr(after_up.checked_lab, "read", lambda *_: one)
    monkeypatch.setattr(after_up, "refuse_replaced_phones", Mock())
    monkeypatch.setattr(after_up.last_check, "run", lambda *_: after_up.last_check.CheckResult())
    monkeypatch.setattr(after_up.stand_ins, "summary", lambda *_: [])
    monkeypatch.setattr(after_up.DeployedCopies, "all", lambda _: [Mock()])
    monkeypatch.setattr("cloudlet.operations.labs.open_without_secrets", lambda *_: one)
    monkeypatch.setattr(unsaved, "collect", Mock(side_effect=saved))
    assert after_up.show(one.stack, RecordedState()) == 0
    last = capsys.readouterr().out.strip().rpartition("\n")[2]
    assert ("no recent copy outside phone-1" in last and "`make backup" in last) is is_said


@pytest.mark.parametrize(
    ("mount", "labels", "is_named"),
    [
        ({}, {}, True),
        ({"ReadOnly": True}, {}, False),
        ({"Source": "/var/run/docker.sock"}, {}, False),
        ({"Type": "volume", "Source": "notes_data"}, {}, False),
        ({}, {"cloudlet.leaves-volume": "true"}, False),
    ],
)
def test_status_names_a_written_bind_mount_unless_backups_are_declined(
    tmp_path, mount, labels, is_named
):
    web = service("notes_web")
    web["Spec"]["Labels"] |= labels
    mounts = [{"Type": "bind", "Source": "/srv/notes", "Target": "/data"} | mount]
    web["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = mounts
    two = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    declined = replace(two, configured=replace(two.configured, backup=None, declines_backup=True))

    def notes(of):
        seen = health.HealthReport(
            lab=of,
            recorded=RecordedState(),
            cluster=ClusterStatus(phones={}, nodes=[], no_nodes=""),
            running=swarm([web], []),
            reports={},
            pages={},
            copied=[],
        )
        return [note.partition(";")[0] for note in health.notes(seen) if "backup" in note]

    assert notes(two) == ["no backup has /srv/notes, a bind mount of notes_web"] * is_named
    assert not notes(declined)
