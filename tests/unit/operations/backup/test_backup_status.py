"""`make status` says how old each volume's copy is, and names what went wrong."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from cloudlet.operations.backup import backup_status
from cloudlet.operations.backup.backup_status import (
    newest,
    parse,
    problems,
    report,
    shrink_warnings,
)
from cloudlet.operations.errors import OperationError

HOUR = 3600
NOW = 100 * HOUR


def made(
    name: str, hours: int, *, on: str = "phone-2 phone-3", failed: str = "", used: str = "yes"
) -> str:
    then = NOW - hours * HOUR
    return f"made\t{name}\t{then}\t{then}\t{on}\t{failed}\t{used}\n"


def kept(name: str, hours: int) -> str:
    return f"kept\t{name}\t{NOW - hours * HOUR}\n"


def shown(every: int = 6, **phones: str) -> list[str]:
    reports = {
        name.replace("_", "-"): parse(name.replace("_", "-"), text) for name, text in phones.items()
    }
    copied = newest(reports, ["phone-1", *reports])
    wrong = [problem.message for problem in problems(every * HOUR, copied, NOW)]
    return [*report(copied, NOW).splitlines(), *wrong, *shrink_warnings(copied, NOW)]


def test_each_volume_is_shown_by_the_phone_that_copied_it_last() -> None:
    assert shown(phone_1=made("shop_data", 3), phone_2=made("shop_data", 90, used="no")) == [
        "volume     of phone  last copy  copies on",
        "shop_data  phone-1   3 h ago    phone-2, phone-3",
    ]


def test_an_overdue_copy_and_a_failed_one_are_named() -> None:
    full = "phone-2: its disk is full"
    lines = shown(
        phone_1=made("a", 13) + made("b", 1, on="", failed=full) + made("c", 2, failed=full)
    )
    retry = "remove the cause, and the phone retries automatically"
    assert lines[4:] == [
        "a: a new backup is late (cloudlet makes one every 6 h); unless phone-1 is still backing "
        "up, `make drill-reboot PHONE=phone-1` restarts it with its backup program",
        f"b: the backup from 1 h ago failed: phone-2: its disk is full; {retry}",
        f"c: the backup from 2 h ago is missing on phone-2: its disk is full; {retry}",
    ]


def test_a_volume_that_nothing_uses_needs_no_new_copy() -> None:
    assert len(shown(phone_1=made("a", 50, used="no"))) == 2


@pytest.mark.parametrize("on", ["", "phone-3"], ids=["failed", "missing on one phone"])
def test_a_failed_copy_is_no_problem_once_nothing_uses_the_volume(on: str) -> None:
    """The phone never retries such a copy, so the user could not end the problem."""
    failed = made("a", 50, on=on, failed="phone-2: its disk is full", used="no")
    assert shown(phone_1=failed)[2:] == []


def test_copies_of_a_phone_that_is_off_are_known_by_the_others() -> None:
    assert shown(phone_2=kept("shop_data", 14), phone_3=kept("shop_data", 13)) == [
        "volume     of phone  last copy  copies on",
        "shop_data  -         13 h ago   phone-2, phone-3",
        "shop_data: a new backup is late (cloudlet makes one every 6 h); its phone reports no "
        "backup, so start that phone, or reboot it if it is on",
    ]


def test_status_says_that_there_is_no_copy_yet() -> None:
    assert shown(phone_1="") == [
        "These phones have made no backup yet; they begin within five minutes of `up`."
    ]


def test_a_volume_that_shrank_is_named_for_a_week_with_the_copy_to_restore() -> None:
    shrank = made("a", 1, used="no") + "shrank\ta\t1970-01-04T08:00:00.5Z\t1970-01-04T14:00:00Z\n"
    assert "`make restore VOLUMES=a AT=1970-01-04T08:00:00Z`" in shown(phone_1=shrank)[2]
    assert not list(shrink_warnings(parse("phone-1", shrank).copied, NOW + 7 * 24 * HOUR))


def test_the_backups_of_a_phone_that_does_not_answer_are_unknown_and_not_missing(monkeypatch):
    lab = SimpleNamespace(hosts=["phone-1"], configured=SimpleNamespace(backup=True))
    monkeypatch.setattr(backup_status, "collect_reports", lambda _: {})
    with pytest.raises(OperationError, match="on phone-1 are unknown"):
        backup_status.check(lab, print)
    assert "on phone-1 are unknown" in report([], NOW, backup_status.unknown_on(lab, {}))


def test_a_first_backup_that_is_under_way_is_not_blamed_on_a_silent_phone(monkeypatch):
    reports = {
        "phone-1": parse("phone-1", "needed\ta\n"),
        "phone-2": parse("phone-2", kept("a", 0)),
    }
    lab = SimpleNamespace(hosts=[*reports], configured=SimpleNamespace(backup=True))
    monkeypatch.setattr(backup_status, "collect_reports", lambda _: reports)
    with pytest.raises(OperationError, match="a: not tested, because its phone has not finished"):
        backup_status.check(lab, print)
    del reports["phone-1"]
    with pytest.raises(OperationError, match="the phone that has this volume does not answer"):
        backup_status.check(lab, print)
