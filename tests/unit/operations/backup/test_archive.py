"""A backup opens with its passphrase only, with `age` too, and never takes another's place."""

from __future__ import annotations

import errno
import io
import os
import stat
import tarfile
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pyrage
import pytest

from cloudlet.operations.backup import age_file, archive
from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.errors import OperationError
from tests.support.operations_samples import a_backup

PASSPHRASE = "correct horse"


def write(backup, file, secret):
    with archive.open_writer(file, secret) as writer:
        writer.add_lab(backup)


@pytest.fixture(autouse=True)
def quick_keys(monkeypatch: pytest.MonkeyPatch) -> None:
    """Making a key of a passphrase takes seconds, as it should."""
    monkeypatch.setattr(age_file, "_WORK", 1)


@pytest.fixture
def written(tmp_path: Path) -> Path:
    """A backup with the passphrase "correct horse"."""
    file = tmp_path / "deep" / "backup"
    with archive.reserve_file(file):
        write(a_backup(), file, PASSPHRASE)
    return file


def test_what_was_written_is_read(written: Path) -> None:
    assert archive.read(written, lambda: "correct horse") == a_backup()


def test_a_backups_file_name_has_the_lab_and_the_time() -> None:
    name = archive.file_name("lab", a_backup().made)
    assert name == "lab-2026-11-23T09-30-00Z.tar.gz.age"
    assert a_backup().day == "2026-11-23 09:30 UTC"


def test_a_backup_is_encrypted_and_readable_only_by_its_owner(written: Path) -> None:
    assert stat.S_IMODE(written.stat().st_mode) == 0o600
    content = written.read_bytes()
    assert content.startswith(b"age-encryption.org/v1")
    for secret in (b"raft-keys", b"phone-1", b"correct horse"):
        assert secret not in content
    assert [each.name for each in written.parent.iterdir()] == ["backup"]


def test_what_age_opens_is_a_tar(tmp_path: Path) -> None:
    write(a_backup(), tmp_path / "backup", "x")
    plain = pyrage.passphrase.decrypt((tmp_path / "backup").read_bytes(), "x")
    with tarfile.open(fileobj=io.BytesIO(plain)) as tar:
        assert tar.getnames() == [
            "backup.json",
            "Pulumi.lab.yaml",
            "state.json",
            "swarm.tar.gz",
        ]


def test_another_backup_is_never_overwritten(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    file.write_text("precious")
    with pytest.raises(OperationError, match="exists already; choose a different FILE"):
        with archive.reserve_file(file):
            raise AssertionError("this file is not free")
    assert file.read_text() == "precious"
    assert [each.name for each in tmp_path.iterdir()] == ["backup"]


def test_a_failed_backup_leaves_no_file(tmp_path: Path) -> None:
    with pytest.raises(KeyboardInterrupt):
        with archive.reserve_file(tmp_path / "backup"):
            raise KeyboardInterrupt
    assert list(tmp_path.iterdir()) == []


def test_a_stick_whose_file_system_knows_no_links_takes_a_backup(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refused(*_: object, **__: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    for call in ("link", "symlink"):
        monkeypatch.setattr(os, call, refused)
    with archive.reserve_file(tmp_path / "backup"):
        write(a_backup(), tmp_path / "backup", "x")
    assert archive.read(tmp_path / "backup", lambda: "x") == a_backup()


def test_a_wrong_passphrase_is_reported(written: Path) -> None:
    with pytest.raises(OperationError, match="the passphrase is wrong, or the file is damaged"):
        archive.read(written, lambda: "battery staple")


def test_what_is_no_backup_is_reported(tmp_path: Path) -> None:
    with pytest.raises(OperationError, match="cannot be read: No such file"):
        archive.read(tmp_path / "none", lambda: pytest.fail("it asks for its passphrase"))
    text = tmp_path / "text"
    text.write_text("hello")
    with pytest.raises(OperationError, match="is not a backup: it is not encrypted with age"):
        archive.read(text, lambda: "x")


def test_something_else_that_age_encrypted_is_reported(tmp_path: Path) -> None:
    other = tmp_path / "other"
    with other.open("wb") as file:
        writer = age_file.AgeWriter(file, "x")
        writer.write(b"a letter")
        writer.finish()
    with pytest.raises(OperationError, match="not a backup that this version"):
        archive.read(other, lambda: "x")


def test_a_backup_of_a_newer_cloudlet_is_not_guessed_at(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as newer:
        newer.setattr(archive, "FORMAT", 3)
        write(a_backup(), tmp_path / "backup", "x")
    with pytest.raises(OperationError, match="not a backup that this version"):
        archive.read(tmp_path / "backup", lambda: "x")


def test_a_backups_time_is_kept_to_the_second(tmp_path: Path) -> None:
    moment = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
    write(replace(a_backup(), made=moment), tmp_path / "backup", "x")
    assert archive.read(tmp_path / "backup", lambda: "x").made == moment


DATABASE = BackupVolume(
    name="shop_data",
    stack="shop",
    phone="phone-1",
    owner="70:70",
    mode="700",
    constraints=("node.labels.storage == true",),
    size=9,
)
PAGE = replace(DATABASE, name="shop_page", phone="phone-2", constraints=(), everywhere=True)


def with_volumes(file: Path) -> None:
    with archive.open_writer(file, "x") as writer:
        assert writer.add_files(DATABASE, [b"some ", b"data"]) == 9
        assert writer.add_files(PAGE, [bytes(20_000_000)]) == 20_000_000
        writer.add_lab(replace(a_backup(), volumes=(DATABASE, PAGE)))


def test_volumes_come_back_as_they_were_saved(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with_volumes(file)
    assert archive.read(file, lambda: "x").volumes == (DATABASE, PAGE)
    found = {
        volume: b"".join(pieces) for volume, pieces in archive.contents(file, "x", [PAGE, DATABASE])
    }
    assert found == {DATABASE: b"some data", PAGE: bytes(20_000_000)}
    assert [volume for volume, _ in archive.contents(file, "x", [PAGE])] == [PAGE]


def test_a_cut_backup_is_refused_before_anything_is_restored(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with_volumes(file)
    whole = file.read_bytes()
    for length in (len(whole) - 1, len(whole) // 2, 200, 60):
        file.write_bytes(whole[:length])
        with pytest.raises(OperationError, match="the file is damaged"):
            archive.read(file, lambda: "x")


def test_a_full_disk_leaves_no_part_of_a_backup(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with pytest.raises(OperationError, match="cannot be written: No space left on device"):
        with archive.reserve_file(file), archive.open_writer(file, "x"):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
    assert list(tmp_path.iterdir()) == []
