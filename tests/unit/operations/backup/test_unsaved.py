"""Without scheduled backups, `status` reports the data that no recent backup file has."""

from dataclasses import replace

import pytest

from cloudlet.operations.backup import unsaved
from tests.support.operations_samples import lab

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
