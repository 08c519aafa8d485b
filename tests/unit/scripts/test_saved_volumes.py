"""The time of a volume's last backup file lasts exactly as long as the volume."""

import shutil

import pytest

from tests.support.fake_phone import SHELLS, FakePhone

SCRIPT = "saved_volumes.sh"
VOLUME = "var/lib/docker/volumes/data"


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    made.write(f"{VOLUME}/_data/rows", "seven")
    made.succeeds(SCRIPT, "mark", "1800000000", "data")
    return made


def test_the_record_is_not_among_the_files_that_down_removes(phone):
    shutil.rmtree(phone.root / "var/lib/cloudlet", ignore_errors=True)
    assert phone.succeeds(SCRIPT, "list", "data").split() == ["data", "1800000000"]


def test_a_new_volume_with_the_name_of_a_deleted_one_has_no_backup(phone):
    shutil.rmtree(phone.root / VOLUME)
    phone.write(f"{VOLUME}/_data/rows", "eight")
    assert phone.succeeds(SCRIPT, "list", "data").split() == ["data", "0"]
