"""Reads a stream of byte chunks like a file, for ``tarfile`` and ``gzip``, or in equal blocks."""

import io
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer


class ChunkReader(io.RawIOBase):
    """A file with the content of ``chunks``. An empty chunk counts as the end."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks, self._rest = chunks, memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer, /) -> int:
        view = memoryview(buffer).cast("B")
        waiting = self._rest or memoryview(next(self._chunks, b""))
        count = min(len(view), len(waiting))
        view[:count], self._rest = waiting[:count], waiting[count:]
        return count


def in_groups(chunks: Iterable[bytes], size: int) -> Iterator[list[bytes]]:
    """Yields ``chunks`` in lists of at least ``size`` bytes, but for the last. Copies nothing."""
    group: list[bytes] = []
    length = 0
    for chunk in chunks:
        group.append(chunk)
        length += len(chunk)
        if length >= size:
            yield group
            group, length = [], 0
    if length:
        yield group


def in_blocks(chunks: Iterable[bytes], size: int) -> Iterator[bytes]:
    """Yields the content of ``chunks`` in blocks of ``size`` bytes. The last one may be shorter."""
    waiting = bytearray()
    for chunk in chunks:
        waiting += chunk
        while len(waiting) >= size:
            yield bytes(memoryview(waiting)[:size])
            del waiting[:size]
    if waiting:
        yield bytes(waiting)
