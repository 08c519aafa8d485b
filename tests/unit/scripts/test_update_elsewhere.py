"""An update uses a scheduled backup as its copy, and its rollback needs no room.

restic is real if CLOUDLET_RESTIC has its path.
"""

import os
import random
import shutil

import pytest

from components.remote.ssh import PhoneError
from tests.support.backup_phone import PLACE, BackupPhone
from tests.support.captures import change_something, described
from tests.support.file_trees import write

SCRIPT, VOLUME = "update_elsewhere.sh", "app_photos"
OLD, PRESENT = f"{VOLUME}.moved-1", f"{VOLUME}.moved-2"


@pytest.fixture
def phone(tmp_path):
    made = BackupPhone(tmp_path / "phone", tmp_path / "servers", to=("phone-2",), keep=1)
    made.prepare_setup(os.environ.get("CLOUDLET_RESTIC", ""))
    write(made.data(VOLUME), {"photo": b"photo", "index": b"schema 1"})
    return made


def run(phone, script, *words):
    (phone.servers / "clock").write_text(str(phone.now + 5))
    return phone.run(None, script, *words).strip()


def backup_of(phone, name):
    """The phone and the time of the backup with the copy's files."""
    lines = map(str.split, run(phone, "volume_update.sh", "kept").splitlines())
    return next(words[3:] for words in lines if words[0] == name)


def roll_back(phone):
    run(phone, "read_copies.sh", "put_over", VOLUME, *backup_of(phone, OLD), OLD)
    run(phone, "volume_replace.sh", "commit", VOLUME, "app", "0", PRESENT)


def files_of(phone, name):
    return phone.files(VOLUME, backup_of(phone, name)[1])


def fill_destination(phone):
    for server in (entry for entry in phone.servers.iterdir() if entry.is_dir()):
        (phone.servers / f"{server.name}.free").write_text("0")


def test_a_rollback_brings_back_each_file_and_the_image_record(phone):
    chance, folder = random.Random(1), phone.data(VOLUME)
    record = folder.with_name("cloudlet.images")

    def change(count):
        for _ in range(count):
            change_something(chance, folder)

    change(40)
    run(phone, SCRIPT, "prepare", VOLUME)
    change(10)
    record.write_text("old\n")
    run(phone, SCRIPT, "keep", VOLUME, OLD, "app", "before-update")
    expected = described(folder)
    change(30)
    record.write_text("new\n")
    run(phone, SCRIPT, "keep", VOLUME, PRESENT, "app", "undone-update")
    # A killed run repeats the step.
    for _ in range(2):
        roll_back(phone)
        now = described(folder)
        assert now[0] | {".": None} == expected[0] | {".": None}
        assert now[1] == expected[1]
    assert record.read_text() == "old\n"
    assert [*folder.parent.parent.glob("*.moved-*/_data/*")] == []


@pytest.mark.parametrize("has_moved", [False, True])
def test_a_change_that_keeps_size_and_time_is_taken_back(phone, has_moved):
    run(phone, SCRIPT, "keep", VOLUME, OLD, "app", "before-update")
    index = phone.data(VOLUME) / "index"
    before = index.stat()
    index.write_bytes(b"schema 2")
    os.utime(index, ns=(before.st_atime_ns, before.st_mtime_ns))
    run(phone, SCRIPT, "keep", VOLUME, PRESENT, "app", "undone-update")
    if has_moved:
        (index.parents[2] / OLD / "cloudlet.scheduled.state").unlink()
    roll_back(phone)
    assert (index.read_bytes(), files_of(phone, PRESENT)["index"]) == (b"schema 1", b"schema 2")


def test_the_backup_expires_only_after_its_copy_is_deleted(phone):
    # The first backup of a day would stay anyway.
    run(phone, SCRIPT, "prepare", VOLUME)
    run(phone, SCRIPT, "keep", VOLUME, OLD, "app", "before-update")
    words = ("read_copies.sh", "newest", VOLUME, *backup_of(phone, OLD))
    run(phone, SCRIPT, "prepare", VOLUME)
    assert run(phone, *words)
    shutil.rmtree(phone.data(VOLUME).parents[1] / OLD)
    run(phone, SCRIPT, "prepare", VOLUME)
    assert not run(phone, *words)


def test_only_another_machine_that_answers_and_has_room_counts(phone):
    run(phone, SCRIPT, "prepare", VOLUME)
    assert run(phone, SCRIPT, "obstacle", VOLUME) == ""
    fill_destination(phone)
    assert "phone-2: its disk is full" in run(phone, SCRIPT, "obstacle", VOLUME)
    phone.off("phone-2")
    assert run(phone, SCRIPT, "obstacle", VOLUME) == "phone-2: it does not answer"
    phone.fake.write(f"{PLACE}/places", "phone-1 sftp://cloudlet-copies@own:22/volumes\n")
    assert "no other machine" in run(phone, SCRIPT, "obstacle", VOLUME)


@pytest.mark.parametrize("purpose", ["before-update", "failed-update", "undone-update"])
def test_an_earlier_backup_never_stands_in_for_one_that_fails(phone, purpose):
    run(phone, SCRIPT, "prepare", VOLUME)
    phone.off("phone-2")
    with pytest.raises(PhoneError, match="phone-2: it does not answer"):
        run(phone, SCRIPT, "keep", VOLUME, OLD, "app", purpose)
    assert run(phone, "volume_update.sh", "kept") == ""


def test_only_the_files_of_a_failed_version_are_given_up_for_lack_of_room(phone):
    run(phone, SCRIPT, "keep", VOLUME, OLD, "app", "before-update")
    fill_destination(phone)
    with pytest.raises(PhoneError, match="its disk is full"):
        run(phone, SCRIPT, "keep", VOLUME, PRESENT, "app", "undone-update")
    run(phone, SCRIPT, "keep", VOLUME, PRESENT, "app", "failed-update")
    lacking = [run(phone, "volume_update.sh", "lacks", name) for name in (OLD, PRESENT)]
    assert lacking == ["", "yes"]
