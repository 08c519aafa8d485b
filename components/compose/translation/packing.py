"""Packs the files of a folder into one archive that fits into a config of Swarm."""

import gzip
import io
import posixpath
import re
import tarfile
from collections.abc import Collection, Mapping

from components.compose.files import LARGEST

from .disk import Disk, Entry

_MOST_FILES = 2000
_MOST_BYTES = 20 * 1024**2
_NEVER_SENT = {
    ".git",
    ".gitkeep",
    ".gitignore",
    ".keep",
    ".DS_Store",
    ".cloudlet",
    ".cloudlet-set-aside",
}
# The names of files that show a database's folder. One such file from a different copy would
# destroy a running database.
_OF_DATABASE = re.compile(
    r"PG_VERSION|ibdata1|WiredTiger|.*\.(aof|rdb)|.*\.(db|sqlite3?)-(wal|journal)"
)
_TOO_LARGE = (
    f"is too large: cloudlet sends at most {_MOST_FILES} files with {_MOST_BYTES // 1024**2} MiB, "
    f"and {LARGEST['config'] // 1024} KiB after compression; copy the files into an image with "
    "build:, or move them away to start with an empty volume"
)


class PackError(Exception):
    """Files that cannot be sent. The text continues a sentence that begins with their path."""


class TooLargeError(PackError):
    """More files or bytes than a config takes."""


def content(disk: Disk, folder: str, hidden: Collection[str]) -> dict[str, Entry]:
    """What the folder has, by its path inside it, without the ``hidden`` paths."""
    found: dict[str, Entry] = {}
    for entry in disk.walk(
        folder, lambda it: it in hidden or posixpath.basename(it) in _NEVER_SENT
    ):
        name = entry.path.removeprefix(f"{folder}/")
        if _OF_DATABASE.fullmatch(posixpath.basename(name)):
            raise PackError(
                f"contains a database ({name}), and cloudlet does not mix its files with those on "
                "the phone; move the folder away, and import a dump into the running service"
            )
        if not name.isprintable():
            raise PackError(f"contains {name}, whose name cannot be printed; rename that file")
        found[name] = entry
        if len(found) > _MOST_FILES:
            raise TooLargeError(_TOO_LARGE)
    return found


def pack(disk: Disk, files: Mapping[str, Entry]) -> bytes:
    """The archive has no times and no owners, so that only an edit changes it."""
    if sum(entry.size for entry in files.values()) > _MOST_BYTES:
        raise TooLargeError(_TOO_LARGE)
    kinds = {"file": tarfile.REGTYPE, "folder": tarfile.DIRTYPE, "link": tarfile.SYMTYPE}
    buffer = io.BytesIO()
    with (
        gzip.GzipFile(fileobj=buffer, mode="wb", mtime=0) as zipped,
        tarfile.open(fileobj=zipped, mode="w", format=tarfile.GNU_FORMAT) as archive,
    ):
        for name, entry in sorted(files.items()):
            data = disk.read(entry.path) if entry.size else b""
            member = tarfile.TarInfo(name)
            member.type, member.linkname, member.size = kinds[entry.kind], entry.link, len(data)
            member.mode = entry.sent_mode
            archive.addfile(member, io.BytesIO(data))
    if buffer.tell() > LARGEST["config"]:
        raise TooLargeError(_TOO_LARGE)
    return buffer.getvalue()
