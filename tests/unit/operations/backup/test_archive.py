"""A backup opens with its passphrase only, with `age` too, and never takes another's place."""

from __future__ import annotations

import errno
import gzip
import io
import os
import random
import stat
import tarfile
import tracemalloc
import zlib
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import Mock

import pyrage
import pytest

from cloudlet.operations.backup import age_file, archive
from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.errors import OperationError
from components.run import begin_run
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
        newer.setattr(archive, "FORMAT", archive.FORMAT + 1)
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


@pytest.mark.parametrize("missing", [1, 70_000, 2_000_000])
def test_a_cut_inside_the_labs_own_data_is_explained_too(tmp_path: Path, missing: int) -> None:
    file = tmp_path / "backup"
    with archive.reserve_file(file), archive.open_writer(file, "x") as writer:
        writer.add_lab(replace(a_backup(), swarm=random.Random(1).randbytes(4_000_000)))
    file.write_bytes(file.read_bytes()[:-missing])
    with pytest.raises(OperationError, match="passphrase is right, but the file is damaged"):
        archive.read(file, lambda: "x")


def test_a_full_disk_leaves_no_part_of_a_backup(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with pytest.raises(OperationError, match="cannot be written: No space left on device"):
        with archive.reserve_file(file), archive.open_writer(file, "x"):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
    assert list(tmp_path.iterdir()) == []


def with_files(file: Path, pieces) -> None:
    with archive.open_writer(file, "x") as writer:
        writer.add_files(DATABASE, pieces)
        writer.add_lab(replace(a_backup(), volumes=(DATABASE,)))


def files_of(file: Path) -> bytes:
    return b"".join(b"".join(pieces) for _, pieces in archive.contents(file, "x", [DATABASE]))


def repack(file: Path, change) -> None:
    """Changes the gzip inside the encryption."""
    packed = change(pyrage.passphrase.decrypt(file.read_bytes(), "x"))
    with file.open("wb") as raw:
        writer = age_file.AgeWriter(raw, "x")
        writer.write(packed)
        writer.finish()


def test_a_backup_passes_between_this_release_and_those_that_use_zlib(tmp_path: Path) -> None:
    file, content = tmp_path / "backup", os.urandom(3_000_000) + b"row\n" * 2_000_000
    with_files(file, [content])
    repack(file, lambda packed: gzip.compress(gzip.decompress(packed), 1))
    assert files_of(file) == content


def test_a_backup_of_text_is_at_most_a_tenth_larger_than_zlibs(tmp_path: Path) -> None:
    file, modules = tmp_path / "backup", sorted(Path(tarfile.__file__).parent.glob("*.py"))
    text = b"".join(module.read_bytes() for module in modules)
    with_files(file, [text])
    assert file.stat().st_size < 1.1 * len(zlib.compress(text, 1))


def test_one_changed_bit_anywhere_is_found_before_anything_is_restored(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with_files(file, [os.urandom(10_000_000)])
    whole = file.read_bytes()
    for place in (500, len(whole) // 2, len(whole) - 1):
        file.write_bytes(whole[:place] + bytes([whole[place] ^ 1]) + whole[place + 1 :])
        with pytest.raises(OperationError, match="the file is damaged"):
            archive.read(file, lambda: "x")


def test_a_backup_that_lacks_its_last_chunk_is_refused_even_if_its_tar_is_whole(tmp_path) -> None:
    file = tmp_path / "backup"
    with_files(file, [b"data"])
    repack(file, lambda packed: gzip.compress(gzip.decompress(packed) + bytes(20_000_000), 0))
    file.write_bytes(file.read_bytes()[:-100_000])
    with pytest.raises(OperationError, match="the file is damaged"):
        archive.read(file, lambda: "x")


@pytest.mark.parametrize(
    "change",
    [
        lambda packed: packed[:-8],
        lambda packed: packed[:-8] + bytes(4) + packed[-4:],
        lambda packed: packed[:10] + b"\xff" * 100,
    ],
    ids=["cut", "wrong checksum", "no deflate"],
)
def test_a_gzip_that_was_damaged_before_its_encryption_is_refused(tmp_path: Path, change) -> None:
    file = tmp_path / "backup"
    with_files(file, [b"data"])
    repack(file, change)
    with pytest.raises(OperationError, match="not a backup that this version"):
        archive.read(file, lambda: "x")


@pytest.mark.parametrize("size", [10, 30_000_000])
def test_a_disk_that_fills_during_the_backup_leaves_no_file(tmp_path, monkeypatch, size) -> None:
    write_piece = age_file.AgeWriter.write

    def only_the_header(writer, data):
        if len(data) > 10:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return write_piece(writer, data)

    monkeypatch.setattr(age_file.AgeWriter, "write", only_the_header)
    with pytest.raises(OperationError, match="cannot be written: No space left on device"):
        with archive.reserve_file(tmp_path / "backup"):
            with_files(tmp_path / "backup", [bytes(size)])
    assert list(tmp_path.iterdir()) == []


def test_a_large_volume_is_never_whole_in_memory(tmp_path: Path) -> None:
    file, piece = tmp_path / "backup", os.urandom(1_000_000)
    tracemalloc.start()
    try:
        with_files(file, [piece] * 100)
        volumes = archive.contents(file, "x", [DATABASE])
        size = sum(len(part) for _, parts in volumes for part in parts)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert size == 100 * len(piece)
    assert peak < size / 2


def test_a_restore_derives_its_key_once_and_no_other_passphrase_gets_it(tmp_path, monkeypatch):
    file = tmp_path / "backup"
    with_files(file, [b"data"])
    begin_run()
    monkeypatch.setattr(age_file, "Scrypt", scrypt := Mock(wraps=age_file.Scrypt))
    archive.read(file, lambda: "x")
    assert files_of(file) == b"data"
    assert scrypt.call_count == 1
    with pytest.raises(OperationError, match="the passphrase is wrong"):
        archive.read(file, lambda: "y")


def test_a_truncated_file_does_not_cast_doubt_on_the_right_passphrase(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with_files(file, [b"data"])
    file.write_bytes(file.read_bytes()[:-20])
    with pytest.raises(OperationError, match="passphrase is right, but the file is damaged"):
        archive.read(file, lambda: "x")
