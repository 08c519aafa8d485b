"""Packs the files of a folder into one archive that fits into a Swarm config."""

import gzip
import io
import re
import tarfile
from collections.abc import Mapping

from components.base.errors import CloudletError
from components.compose.keys.files import LARGEST
from components.compose.translation.disk import Disk, DiskEntry

MAX_FILES = 2000
# Each manager keeps all configs in memory, and Pulumi rewrites them with each step of `up`.
RELEASE_CONFIGS = 8
_MAX_BYTES = 20 * 1024**2
# An archive's bytes name its config, so a different level would restart each lab's fillers.
_COMPRESSION = 9
# The names of files that show a database's folder. One such file from a different copy would
# destroy a running database.
_OF_DATABASE = re.compile(
    r"PG_VERSION|ibdata1|WiredTiger|.*\.(aof|rdb)|.*\.(db|sqlite3?)-(wal|journal)"
)
_HEADER_BYTES = 1024
SQLITE_HEADER = b"SQLite format 3\0"


class PackError(CloudletError):
    """Files that cannot be packed into a Swarm config. The message is printed after the path."""


class UnfitError(PackError):
    """The files are too large for a Swarm config."""

    def __init__(self) -> None:
        super().__init__("does not fit into a config; move a file away")


def is_of_database(name: str) -> bool:
    """Returns whether a file's name shows a database server's folder, or a SQLite journal."""
    return _OF_DATABASE.fullmatch(name) is not None


def fits(disk: Disk, files: Mapping[str, DiskEntry]) -> bool:
    """Returns whether ``files`` fit into a Swarm config when they are compressed."""
    if len(files) > MAX_FILES:
        return False
    try:
        if sum(entry.size + _HEADER_BYTES for entry in files.values()) > LARGEST["config"]:
            pack(disk, files)
    except UnfitError:
        return False
    return True


def pack(disk: Disk, files: Mapping[str, DiskEntry], configs: int = 1) -> bytes:
    """Returns a tar.gz of the files, without times and owners, so only an edit changes it.
    Raises UnfitError if it is too large for this number of ``configs``."""
    if sum(entry.size for entry in files.values()) > _MAX_BYTES:
        raise UnfitError
    kinds = {"file": tarfile.REGTYPE, "folder": tarfile.DIRTYPE, "link": tarfile.SYMTYPE}
    buffer = io.BytesIO()
    with (
        gzip.GzipFile(fileobj=buffer, mode="wb", compresslevel=_COMPRESSION, mtime=0) as zipped,
        tarfile.open(fileobj=zipped, mode="w", format=tarfile.GNU_FORMAT) as archive,
    ):
        for name, entry in sorted(files.items()):
            data = entry.data or (disk.read_mounted(entry.path) if entry.size else b"")
            member = tarfile.TarInfo(name)
            member.type, member.linkname, member.size = kinds[entry.kind], entry.link, len(data)
            member.mode = entry.sent_mode
            archive.addfile(member, io.BytesIO(data))
            if buffer.tell() > configs * LARGEST["config"]:
                break
    if buffer.tell() > configs * LARGEST["config"]:
        raise UnfitError
    for name in files:
        if not name.isprintable():
            raise PackError(f"contains {name}, whose name cannot be printed; rename that file")
    return buffer.getvalue()


def unpack(packed: bytes) -> dict[str, DiskEntry]:
    """Returns the entries from which :func:`pack` makes the same archive again."""
    if not packed:
        return {}
    files: dict[str, DiskEntry] = {}
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        for member in archive:
            stream = archive.extractfile(member) if member.isfile() else None
            files[member.name] = DiskEntry(
                path="",
                kind="link" if member.issym() else "folder" if member.isdir() else "file",
                size=member.size,
                executable=bool(member.mode & 0o100),
                link=member.linkname,
                mode=member.mode,
                data=stream.read() if stream else b"",
            )
    return files
