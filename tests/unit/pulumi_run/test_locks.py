"""Locks that a run leaves behind, and what they mean for the next."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.errors import SetupError
from cloudlet.pulumi_run import locks, recovery
from cloudlet.pulumi_run.locks import Lock, LockStatus, lock_status, read


def _lock(pid: int = 7, host: str = socket.gethostname()) -> Lock:
    return Lock(path=Path("x.json"), pid=pid, user="me", host=host, since="now")


def test_a_lock_of_a_dead_process_of_this_host_was_left_behind(monkeypatch) -> None:
    monkeypatch.setattr(locks, "is_pulumi", lambda _pid: False)
    assert lock_status(_lock()) is LockStatus.STALE


def test_a_lock_of_a_living_pulumi_is_held(monkeypatch) -> None:
    monkeypatch.setattr(locks, "is_pulumi", lambda pid: pid == 7)
    assert lock_status(_lock()) is LockStatus.HELD


def test_a_lock_of_another_host_is_never_taken_for_dead(monkeypatch) -> None:
    monkeypatch.setattr(locks, "is_pulumi", lambda _pid: False)
    assert lock_status(_lock(host="there")) is LockStatus.ELSEWHERE


def test_a_process_id_that_another_program_has_now_holds_nothing() -> None:
    assert lock_status(_lock(pid=os.getpid())) is LockStatus.STALE


@pytest.mark.integration
def test_a_process_that_ended_and_was_not_waited_for_holds_nothing() -> None:
    process = subprocess.Popen([sys.executable, "-c", ""])
    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
    assert lock_status(_lock(pid=process.pid)) is LockStatus.STALE
    process.wait()


def test_locks_are_read_where_the_file_backend_writes_them(tmp_path: Path) -> None:
    directory = tmp_path / ".pulumi" / "locks" / "organization" / "cloudlet" / "dev"
    directory.mkdir(parents=True)
    content = {"pid": 12, "username": "me", "hostname": "here", "timestamp": "2026-01-01"}
    (directory / "a.json").write_text(json.dumps(content))
    (lock,) = read(tmp_path, "cloudlet", "dev")
    assert (lock.pid, lock.user, lock.host) == (12, "me", "here")
    assert read(tmp_path, "cloudlet", "other") == []


def test_a_lock_that_was_written_only_in_part_was_left_behind(tmp_path: Path) -> None:
    directory = tmp_path / ".pulumi" / "locks" / "organization" / "cloudlet" / "dev"
    directory.mkdir(parents=True)
    for name, text in (("a", ""), ("b", '{"pid": 1')):
        (directory / f"{name}.json").write_text(text)
    found = read(tmp_path, "cloudlet", "dev")
    assert [lock_status(lock) for lock in found] == [LockStatus.STALE] * 2


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("2026-01-01T09:30:00.123456789+09:00", "2026-01-01T09:30:00+09:00"),
        ("2026-01-01T09:30:00Z", "2026-01-01T09:30:00Z"),
    ],
)
def test_the_lock_of_another_computer_is_shown_with_its_time_zone(tmp_path, written, shown):
    directory = tmp_path / ".pulumi" / "locks" / "organization" / "cloudlet" / "dev"
    directory.mkdir(parents=True)
    (directory / "a.json").write_text(json.dumps({"hostname": "there", "timestamp": written}))
    about = SimpleNamespace(project="cloudlet")
    with pytest.raises(SetupError) as raised:
        recovery.unlock(SimpleNamespace(state_folder=tmp_path, about=about, stack="dev"))
    assert f"@there, since {shown}). Wait" in str(raised.value)
