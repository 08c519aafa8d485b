"""Generates a tar archive as a stream of chunks; ``tarfile`` can only write to a file."""

import stat
import tarfile
from collections.abc import Iterable, Iterator

from components.base.chunk_reader import in_blocks

# Each piece becomes at least one SSH packet, whose cost hardly depends on its size.
_PIECE = 256 * 1024
TYPES = {
    stat.S_IFREG: tarfile.REGTYPE,
    stat.S_IFDIR: tarfile.DIRTYPE,
    stat.S_IFLNK: tarfile.SYMTYPE,
}
# A header, and exactly as many bytes as it declares.
TarMember = tuple[tarfile.TarInfo, Iterable[bytes]]


def tar_pieces(members: Iterable[TarMember]) -> Iterator[bytes]:
    """Yields a tar archive in GNU format, whose long names and large sizes BusyBox can read."""
    return in_blocks(_headers_and_contents(members), _PIECE)


def _headers_and_contents(members: Iterable[TarMember]) -> Iterator[bytes]:
    padding = b""
    for header, pieces in members:
        yield padding + header.tobuf(tarfile.GNU_FORMAT)
        yield from pieces
        padding = bytes(-header.size % tarfile.BLOCKSIZE)
    yield padding + bytes(2 * tarfile.BLOCKSIZE)
