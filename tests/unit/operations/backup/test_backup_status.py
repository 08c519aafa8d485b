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
    copied = newest(reports, {"phone-1", *reports})
    wrong = [problem.message for problem in problems(every * HOUR, copied, NOW)]
    return [*report(copied, NOW).splitlines(), *wrong, *shrink_warnings(copied, NOW)]


def test_each_volume_is_shown_by_the_phone_that_copied_it_last() -> None:
    former = made("shop_data", 90, used="no") + kept("shop_data", 3)
    assert shown(phone_1=made("shop_data", 3), phone_2=former) == [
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


def test_a_replaced_phone_is_not_listed_and_its_missing_backup_is_a_problem() -> None:
    assert shown(phone_1=made("a", 1, on="phone-2"), phone_2="")[1:] == [
        "a       phone-1   never      -",
        "a: phone-2 no longer has a backup of it; phone-1 makes a new one within minutes of "
        "`make up`, and otherwise when the next one is due",
    ]
    _, row, problem = shown(phone_1=made("a", 1), phone_2="", phone_3=kept("a", 1))
    assert row.endswith("1 h ago    phone-3")
    assert problem.startswith("a: phone-2 no longer has")


def test_the_age_is_that_of_the_newest_backup_that_is_left() -> None:
    lines = shown(phone_1=made("a", 1, on="phone-2"), phone_2="", phone_3=kept("a", 7))
    assert lines[1].endswith("7 h ago    phone-3")


@pytest.mark.parametrize(("needed", "count"), [("needed\ta\n", 1), ("", 0)])
def test_an_idle_volumes_missing_backup_is_a_problem_while_the_lab_has_it(needed, count) -> None:
    idle = made("a", 50, on="phone-2", used="no") + needed
    assert len(shown(phone_1=idle, phone_2="")[2:]) == count


def test_a_destination_that_cannot_be_asked_stays_listed() -> None:
    (_, row) = shown(phone_1=made("a", 1, on="nas phone-2"))
    assert row.endswith("nas, phone-2")


def test_a_phone_with_older_backups_is_listed_although_the_last_try_failed() -> None:
    failed = made("a", 1, on="", failed="phone-2: it is read-only")
    assert shown(phone_1=failed, phone_2=kept("a", 7))[1].endswith("phone-2")
    assert shown(phone_1=failed + kept("a", 7))[1].endswith("ago    phone-1")


def test_old_backups_on_the_own_disk_are_not_listed_beside_a_second_phone() -> None:
    own = made("a", 1, on="phone-2") + kept("a", 70)
    assert shown(phone_1=own, phone_2=kept("a", 1))[1].endswith("ago    phone-2")


def test_a_volume_without_a_backup_is_listed_unless_its_phone_is_silent() -> None:
    needed = "needed\ta\nneeded\tnew\nneeded\tnew\nneeded\tsilent\n"
    reports = {"phone-1": parse("phone-1", needed), "phone-2": parse("phone-2", needed)}
    homes = {"a": ["phone-1"], "new": ["phone-2"], "silent": ["phone-3"]}
    waiting = backup_status.without_backup(reports, parse("phone-1", made("a", 1)).copied, homes)
    assert report(waiting, NOW).splitlines()[1:] == [
        "new     phone-2   never      -",
        backup_status.NOTHING_YET,
    ]
    assert not [*problems(HOUR, waiting, NOW)]
