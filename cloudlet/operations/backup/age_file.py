"""Reads and writes files in the format of `age`, encrypted with a passphrase, as a stream.

The library pyrage can do this only with the whole content in memory. The format is described at
https://c2sp.org/age; every cryptographic step is a function of the library `cryptography`.
"""

import base64
import itertools
import os
from collections.abc import Iterator
from typing import TYPE_CHECKING, BinaryIO, Final

from cryptography.exceptions import InvalidSignature, InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.hmac import HMAC
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from components.base.chunk_reader import ChunkReader
from components.base.errors import CloudletError
from components.run import shared

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

MAGIC: Final = b"age-encryption.org/v1"
_LABEL: Final = b"age-encryption.org/v1/scrypt"
_CHUNK: Final = 64 * 1024
_TAG: Final = 16
# One guess at the passphrase costs 2**18 rounds and 256 MB, as with `age` itself.
_WORK: Final = 18
# `age` has the same limit: a damaged file could otherwise demand any amount of memory.
_MOST_WORK: Final = 22
_LONGEST_LINE: Final = 4096


class AgeError(CloudletError):
    """The passphrase is wrong, or the file is damaged or incomplete."""


class PayloadError(AgeError):
    """The passphrase has opened the header, but the rest is damaged or incomplete."""


class AgeWriter:
    """Encrypts what is written into ``file``. Only :meth:`finish` makes the file complete."""

    def __init__(self, file: BinaryIO, passphrase: str) -> None:
        self._file = file
        self._waiting = b""
        self._count = 0
        file_key, salt, nonce = os.urandom(16), os.urandom(16), os.urandom(16)
        wrapped = ChaCha20Poly1305(_wrap_key(passphrase, salt, _WORK)).encrypt(
            bytes(12), file_key, None
        )
        stanza = b"-> scrypt %s %d\n%s\n" % (_encoded(salt), _WORK, _encoded(wrapped))
        header = MAGIC + b"\n" + stanza + b"---"
        file.write(header + b" " + _encoded(_mac(file_key, header).finalize()) + b"\n" + nonce)
        self._cipher = _payload_cipher(file_key, nonce)

    def write(self, data: ReadableBuffer, /) -> int:
        piece = memoryview(data).cast("B")
        rest = piece
        # age's last chunk must not be empty, so write a full chunk only when more data follows.
        while len(rest) > (missing := _CHUNK - len(self._waiting)):
            self._put(self._waiting + rest[:missing], last=False)
            self._waiting, rest = b"", rest[missing:]
        self._waiting += rest
        return len(piece)

    def flush(self) -> None:
        """Does nothing, because only full chunks are written."""

    def finish(self) -> None:
        self._put(self._waiting, last=True)

    def _put(self, chunk: bytes, *, last: bool) -> None:
        self._file.write(self._cipher.encrypt(_chunk_nonce(self._count, last=last), chunk, None))
        self._count += 1


class AgeReader(ChunkReader):
    """Decrypts ``file``, which :class:`AgeWriter`, `age` or pyrage encrypted.

    Reading raises AgeError if the file is damaged or incomplete.
    """

    def __init__(self, file: BinaryIO, passphrase: str) -> None:
        file_key = _read_header(file, passphrase)
        super().__init__(_decrypted(file, _payload_cipher(file_key, file.read(16))))


def _decrypted(file: BinaryIO, cipher: ChaCha20Poly1305) -> Iterator[bytes]:
    following = file.read(_CHUNK + _TAG)
    for count in itertools.count():
        chunk, following = following, file.read(_CHUNK + _TAG)
        try:
            yield cipher.decrypt(_chunk_nonce(count, last=not following), chunk, None)
        except InvalidTag:
            raise PayloadError from None
        if not following:
            return


def _read_header(file: BinaryIO, passphrase: str) -> bytes:
    lines = [file.readline(_LONGEST_LINE) for _ in range(4)]
    try:
        kind, method, salt, work = lines[1].split()
        if lines[0] != MAGIC + b"\n" or (kind, method) != (b"->", b"scrypt"):
            raise AgeError
        if not 0 < int(work) <= _MOST_WORK:
            raise AgeError
        key = _wrap_key(passphrase, _decoded(salt), int(work))
        file_key = ChaCha20Poly1305(key).decrypt(bytes(12), _decoded(lines[2].strip()), None)
        mark, mac = lines[3].split()
        _mac(file_key, b"".join(lines[:3]) + mark).verify(_decoded(mac))
    except ValueError, InvalidTag, InvalidSignature:
        raise AgeError from None
    return file_key


class _WrapKeys(dict[tuple[str, bytes, int], bytes]):
    """The keys that this run has derived. Each is slow, and a restore reads its file twice."""


def _wrap_key(passphrase: str, salt: bytes, work: int) -> bytes:
    keys = shared(_WrapKeys)
    if (passphrase, salt, work) not in keys:
        derivation = Scrypt(salt=_LABEL + salt, length=32, n=1 << work, r=8, p=1)
        keys[passphrase, salt, work] = derivation.derive(passphrase.encode())
    return keys[passphrase, salt, work]


def _payload_cipher(file_key: bytes, nonce: bytes) -> ChaCha20Poly1305:
    return ChaCha20Poly1305(_derived(file_key, nonce, b"payload"))


def _mac(file_key: bytes, header: bytes) -> HMAC:
    mac = HMAC(_derived(file_key, None, b"header"), SHA256())
    mac.update(header)
    return mac


def _derived(key: bytes, salt: bytes | None, purpose: bytes) -> bytes:
    return HKDF(algorithm=SHA256(), length=32, salt=salt, info=purpose).derive(key)


def _chunk_nonce(count: int, *, last: bool) -> bytes:
    return count.to_bytes(11, "big") + bytes([last])


def _encoded(data: bytes) -> bytes:
    return base64.b64encode(data).rstrip(b"=")


def _decoded(text: bytes) -> bytes:
    return base64.b64decode(text + b"=" * (-len(text) % 4), validate=True)
