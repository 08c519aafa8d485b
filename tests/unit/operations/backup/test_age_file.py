"""Our files are those of `age`: another program reads them, and we read those of another one."""

from __future__ import annotations

import io

import pyrage
import pytest

from cloudlet.operations.backup import age_file

CHUNK = 64 * 1024


def encrypted(content: bytes, passphrase: str = "correct horse") -> bytes:
    file = io.BytesIO()
    writer = age_file.AgeWriter(file, passphrase)
    for start in range(0, len(content), 50_000):
        writer.write(content[start : start + 50_000])
    writer.finish()
    return file.getvalue()


def decrypted(data: bytes, passphrase: str = "correct horse") -> bytes:
    return age_file.AgeReader(io.BytesIO(data), passphrase).read()


@pytest.fixture(autouse=True)
def quick_keys(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(age_file, "_WORK", 1)


@pytest.mark.parametrize("length", [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK])
def test_another_program_reads_what_we_write(length: int) -> None:
    content = bytes(range(256)) * (length // 256 + 1)
    content = content[:length]
    data = encrypted(content)
    assert pyrage.passphrase.decrypt(data, "correct horse") == content
    assert decrypted(data) == content


@pytest.mark.slow
def test_we_read_what_another_program_writes() -> None:
    content = bytes(200_000)
    assert decrypted(pyrage.passphrase.encrypt(content, "correct horse")) == content


def test_a_wrong_passphrase_opens_nothing() -> None:
    with pytest.raises(age_file.AgeError):
        decrypted(encrypted(b"data"), "battery staple")


@pytest.mark.parametrize("place", [30, 60, 120, 200, -1])
def test_one_changed_byte_is_found(place: int) -> None:
    data = bytearray(encrypted(b"data" * 100))
    data[place] ^= 1
    with pytest.raises(age_file.AgeError):
        decrypted(bytes(data))


def test_a_file_that_ends_between_two_chunks_is_found_to_be_cut() -> None:
    data = encrypted(bytes(2 * CHUNK))
    with pytest.raises(age_file.AgeError):
        decrypted(data[: -(CHUNK + 16)])


def test_a_file_cannot_ask_for_all_memory() -> None:
    data = encrypted(b"data").replace(b" 1\n", b" 40\n", 1)
    with pytest.raises(age_file.AgeError):
        decrypted(data)
