"""A phone starts anew if a repository was damaged in its first backup, and only then. A damaged
snapshot costs no other one."""

import pytest

from components.remote import shell
from tests.support.backup_phone import NAS, BackupPhone
from tests.support.fake_phone import calling
from tests.support.file_trees import write

VOLUME = "app_data"
KEY = f"keys/{'1' * 64}"
# What restic 0.18 says about each damage. Without a file `config`, the fake knows the words.
DAMAGES = {
    "no config": None,
    "two phones at once": "config or key 3d56 is damaged: ciphertext verification failed",
    "empty config": "config file has zero size, invalid repository?",
    "cut config": "config cannot be loaded: trying to decrypt invalid data: ciphertext too short",
    "empty key": "LoadRaw(<key/16d2a6216d>): invalid data returned",
}
each_damage = pytest.mark.parametrize("config", DAMAGES.values(), ids=DAMAGES)


@pytest.fixture
def phone(tmp_path):
    made = BackupPhone(tmp_path / "phone", tmp_path / "servers")
    write(made.data(VOLUME), {"photo": b"photo"})
    made.runs(VOLUME)
    return made


def plant(phone, config, password="secret"):
    folder = phone.servers / "nas" / VOLUME
    write(folder, {KEY: f"{password}\n".encode()})
    (folder / "snapshots").mkdir()
    if config:
        write(folder, {"config": f"{config}\n".encode()})
    return folder


def set_aside(phone):
    return [*phone.servers.glob("nas/.*")]


@each_damage
def test_the_backup_succeeds_and_the_damaged_folder_stays_hidden(phone, config):
    plant(phone, config)
    phone.round()
    assert phone.problems() == []
    assert phone.files(VOLUME) == {"photo": b"photo"}
    (folder,) = set_aside(phone)
    assert (folder / KEY).exists()


@each_damage
@pytest.mark.parametrize("file", ["2" * 64, "unreadable"])
def test_a_repository_that_may_have_a_snapshot_stays_and_status_has_advice(phone, config, file):
    write(plant(phone, config), {f"snapshots/{file}": b""})
    phone.round()
    assert not set_aside(phone)
    assert "put a dot before the folder's name" in phone.problems()[0].message


def test_a_repository_with_another_password_stays(phone):
    plant(phone, "sound", password="another")
    phone.round()
    assert not set_aside(phone)
    assert "SET=previousSecrets.backupPassword" in phone.problems()[0].message


def test_a_damaged_snapshot_is_named_and_hides_no_other_from_a_restore(phone):
    phone.round()
    (phone.servers / "nas" / VOLUME / "damaged").touch()
    assert phone.files(VOLUME) == {"photo": b"photo"}
    write(phone.data(VOLUME), {"photo": b"newer"})
    phone.round()
    assert phone.files(VOLUME) == {"photo": b"newer"}
    assert "delete the file snapshots/abababab*" in phone.problems()[0].message


def test_a_damaged_snapshot_keeps_no_backup_from_the_other_places(phone):
    phone.configure((NAS, NAS.replace("nas", "attic")))
    phone.round()
    (phone.servers / "nas" / VOLUME / "damaged").touch()
    write(phone.data(VOLUME), {"photo": b"newer"})
    phone.round()
    phone.off("nas")
    assert phone.files(VOLUME) == {"photo": b"newer"}


def test_a_later_place_with_a_damaged_snapshot_still_gets_backups(phone):
    phone.configure((NAS, NAS.replace("nas", "attic")))
    phone.round()
    (phone.servers / "attic" / VOLUME / "damaged").touch()
    write(phone.data(VOLUME), {"photo": b"newer"})
    phone.round()
    assert "delete the file snapshots/abababab*" in phone.problems()[0].message
    for place in ("nas", "attic"):
        phone.off(place)
        assert phone.files(VOLUME) == {"photo": b"newer"}


def test_a_phone_leaves_the_repository_that_another_has_just_made_anew(phone):
    folder = plant(phone, None)
    other = f"""
    restic_ids() {{
        [ "${{1##*/}}" = snapshots ] || {{ ls {folder}/keys; return; }}
        mv {folder} {folder.parent}/.{VOLUME}.damaged-11111111
        open_or_make "${{1%/*}}"
    }}
    set_aside sftp://me@nas/copies/{VOLUME}"""
    done = phone.fake.sh(calling(phone.fake.text(shell.script("programs/copies.sh")), other))
    assert done.returncode == 1, done.stderr
    assert (folder / "config").exists()
