"""Computes the checksums of local files, and caches them so that an unchanged file is not read."""

import hashlib
import json
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from components.base import atomic_file
from components.compose.folders.data_folders import FileContent
from components.storage.files.databases import SQLITE_HEADER

# A second edit within one tick of the file system's clock would leave the times unchanged.
SETTLED_NANOSECONDS = 2 * 10**9
_Cache = dict[str, tuple[str, bool]]


def contents(files: Mapping[str, Path], cache: Path) -> dict[str, FileContent]:
    """Describes the content of each file. Raises OSError, but not for the file ``cache``."""
    before, after, now = _read(cache), _Cache(), time.time_ns()
    content_by_name: dict[str, FileContent] = {}
    for name, file in files.items():
        status = file.stat()
        stamp = f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns} {name}"
        checksum, is_sqlite = before.get(stamp) or _inspect(file)
        if now - status.st_ctime_ns >= SETTLED_NANOSECONDS:
            after[stamp] = checksum, is_sqlite
        content_by_name[name] = FileContent(
            origin=str(file), checksum=checksum, size=status.st_size, is_sqlite=is_sqlite
        )
    if after != before:
        with suppress(OSError):
            cache.parent.mkdir(exist_ok=True)
            atomic_file.write(cache, json.dumps(after), mode=0o600)
    return content_by_name


def _inspect(file: Path) -> tuple[str, bool]:
    with file.open("rb") as stream:
        is_sqlite = stream.read(len(SQLITE_HEADER)) == SQLITE_HEADER
        stream.seek(0)
        return hashlib.file_digest(stream, "sha256").hexdigest(), is_sqlite


def _read(cache: Path) -> _Cache:
    try:
        stored = json.loads(cache.read_bytes()).items()
        return {stamp: (checksum, is_sqlite) for stamp, (checksum, is_sqlite) in stored}
    except AttributeError, OSError, RecursionError, TypeError, ValueError:
        return {}
