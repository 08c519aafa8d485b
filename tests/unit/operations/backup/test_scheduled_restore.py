"""A user chooses a scheduled copy by its time or its age."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

from cloudlet.operations.backup import scheduled_restore
from cloudlet.operations.backup.scheduled_restore import parse, parse_at
from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes.mounted import MountedVolume, VolumeInventory
from tests.support.operations_samples import lab

NOW = datetime(2026, 12, 9, 12, tzinfo=UTC)
UNREAD = "unread phone-4: it does not answer\n"
LISTED = f"""{UNREAD}\
2026-12-09T08:00:00.5Z phone-1 0:0 755 c sftp://two 2048 0 0 - 0 - 0 - - - - 0
2026-12-05T08:00:00.9Z phone-1 0:0 755 b sftp://two 5000000 7 0 - 0 - 0 - - - - 0
2026-12-05T08:00:00.9Z phone-1 0:0 755 d sftp://three 5000000 7 0 - 0 - 0 - - - - 0
2026-12-01T08:00:00.1Z phone-5 0:0 755 a sftp://two 4000000 - 0 - 0 - - - - 0 - 0
"""


def test_each_copy_is_listed_once_and_a_silent_place_is_named() -> None:
    assert parse("data", LISTED).lines(NOW) == [
        "The backups of data:",
        "time                  age     of phone  size    files  places",
        "2026-12-09T08:00:00Z  4 h     phone-1   2.0 kB  0      1",
        "2026-12-05T08:00:00Z  4 days  phone-1   5.0 MB  7      2",
        "2026-12-01T08:00:00Z  8 days  phone-5   4.0 MB  -      1",
        "cannot read the copies of data on phone-4: it does not answer",
    ]


@pytest.mark.parametrize(
    ("at", "day"),
    [
        ("2026-12-05T08:00:00Z", "05"),
        ("2026-12-05T07:59:59Z", "01"),
        ("2026-12-05 09:00+02:00", "01"),
        ("2026-12-05", "05"),
        ("4h", "09"),
        ("241m", "05"),
        ("8 days", "01"),
    ],
)
def test_a_time_means_the_last_copy_until_then(at: str, day: str) -> None:
    assert parse("data", LISTED).last(parse_at(at, NOW)).time.startswith(f"2026-12-{day}")


@pytest.mark.parametrize(
    ("listed", "error"),
    [(LISTED, "^AT: no backup is that old"), (UNREAD, "^cannot read"), ("", "^there is no backup")],
)
def test_without_a_fitting_copy_the_error_gives_the_reason(listed: str, error: str) -> None:
    with pytest.raises(OperationError, match=error):
        parse("data", listed).last(parse_at("9d", NOW))


@seed(1)
@given(st.text(st.characters()) | st.integers().map("{}d".format) | st.datetimes().map(str))
def test_any_text_is_a_time_or_a_mistake_in_words(text: str) -> None:
    try:
        answer = str(parse_at(text, NOW).tzinfo)
    except OperationError as error:
        answer = str(error)
    assert answer == "UTC" or answer.startswith("AT: ")


def test_copies_are_read_after_the_lab_has_declined_backups(monkeypatch, tmp_path):
    made, said = lab(tmp_path, {"phone-1": "manager"}), []
    made = replace(made, configured=replace(made.configured, backup=None, declines_backup=True))
    used = {"shop_data": MountedVolume(name="shop_data", stack="shop", services=("shop_db",))}
    found = VolumeInventory(held=(), used=used, unreachable={})
    answers = ["2026-12-01T08:00:00Z phone-2 0:0 755 abc sftp://x 2000 3 0 - 0 - 0 - - - - 0\n", ""]
    monkeypatch.setattr(scheduled_restore.mounted, "find", lambda _: found)
    monkeypatch.setattr(scheduled_restore.backup_status, "run", lambda *_, **__: answers.pop(0))
    monkeypatch.setattr(type(made.stack), "read_state", lambda _: {"deployment": {}})
    scheduled_restore.show(made, "shop", "", said.append)
    assert "phone-2" in said[0]
    with pytest.raises(OperationError, match="write cloudlet:backup into the lab's file again"):
        scheduled_restore.show(made, "shop", "", said.append)
