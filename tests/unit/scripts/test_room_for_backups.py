"""A lab gets backups without asking, so they must not fill the disk of another phone's services."""

import pytest

from tests.support.backup_phone import PHONES, BackupPhone
from tests.support.file_trees import write

VOLUME, MB = "app_data", 1024


@pytest.fixture
def phone(tmp_path):
    made = BackupPhone(tmp_path / "phone", tmp_path / "servers", to=())
    write(made.data(VOLUME), {"film": b"x" * 3 * MB * 1024})
    made.runs(VOLUME)
    return made


def give_room(phone, *megabytes):
    """For phone-2, phone-3 and phone-4."""
    for keeper, free in zip(PHONES[1:], megabytes, strict=True):
        (phone.servers / keeper.address).mkdir(exist_ok=True)
        (phone.servers / f"{keeper.address}.free").write_text(str(free * MB))


def keepers(phone):
    return [it.name for it in PHONES if (phone.servers / it.address / VOLUME).exists()]


def test_a_backup_goes_to_the_phones_that_have_room(phone):
    give_room(phone, 202, 203, 9000)
    phone.round()
    assert keepers(phone) == ["phone-3", "phone-4"]


def test_without_room_no_service_pauses_and_status_says_why(phone):
    give_room(phone, 202, 100, 0)
    phone.round()
    assert not keepers(phone)
    assert not any(call.startswith("docker pause") for call in phone.fake.asked())
    said = {problem.kind: problem.message for problem in phone.problems()}["copy-failed"]
    assert "phone-2: its disk is full, or would be: the backup needs 203 MB" in said
