"""Knows databases by their files, and finds those that an upload would replace. Does no I/O.

A database's files must be replaced together: SQLite, for example, applies an old write-ahead log to
a new file, and loses rows. So all old files are removed, and all new ones are uploaded.
"""

import posixpath
import re
from collections.abc import Callable, Collection, Iterable

from components.base.relative_paths import parents

from .entries import FileEntry, Tree

SQLITE_HEADER = b"SQLite format 3\0"
JOURNALS = ("-wal", "-journal")
_OF_SQLITE = (*JOURNALS, "-shm")
# Files that mark a data folder of PostgreSQL, MySQL or MariaDB, MongoDB, or Redis's AOF log.
_FOLDER_MARKS = ("PG_VERSION", "ibdata1", "WiredTiger", "appendonly.aof.manifest")
# Redis overwrites these when it stops.
_OF_REDIS = (".rdb", ".aof")
_OF_SERVER = "|".join([*_FOLDER_MARKS, ".*[.](rdb|aof)"])
# The names of all databases' files, for Python and for awk. The further ones are those of SQLite,
# Bolt, H2, DuckDB, LMDB, LevelDB or RocksDB, and Lucene.
NAMES = f"{_OF_SERVER}|.*[.](db|sqlite3?|bolt|duckdb)|data[.]mdb|MANIFEST-[0-9]+|write[.]lock"


def replaced_paths(
    wanted: Tree, present: Tree, sent: Collection[str], is_sqlite: Callable[[FileEntry], bool]
) -> set[str]:
    """Returns all paths of each database that an upload of the paths in ``sent`` would change."""
    paths: set[str] = set()
    for members in (*_in_folders(wanted, present), *_in_files(wanted, present, sent, is_sqlite)):
        if members & present.keys() and any(path in sent for path in members):
            paths |= members
    return paths


def is_of_server(path: str) -> bool:
    """Returns whether the file belongs to a database server, which shares it with no process."""
    return re.fullmatch(_OF_SERVER, posixpath.basename(path)) is not None


def outermost(paths: Collection[str]) -> list[str]:
    """Returns the paths that are not inside another of the paths."""
    return sorted(path for path in paths if not any(parent in paths for parent in parents(path)))


def _in_folders(wanted: Tree, present: Tree) -> Iterable[set[str]]:
    # If the volume's folder lacks the marker file, it holds unrelated files, which must stay.
    marks = [
        path for path in wanted if path in present and posixpath.basename(path) in _FOLDER_MARKS
    ]
    for folder in {*map(posixpath.dirname, marks)}:
        start = f"{folder}/" if folder else ""
        members = {path for path in (*wanted, *present) if path and path.startswith(start)}
        # The marker file alone is not a database.
        if len(members & wanted.keys()) > 1:
            yield members


def _in_files(
    wanted: Tree, present: Tree, sent: Collection[str], is_sqlite: Callable[[FileEntry], bool]
) -> Iterable[set[str]]:
    journals_of: dict[str, set[str]] = {}
    for name, file in {**present, **wanted}.items():
        if name.endswith(_OF_SQLITE) and file.is_file:
            journals_of.setdefault(name.rpartition("-")[0], set()).add(name)
    for path, entry in wanted.items():
        journals = journals_of.get(path, ())
        # Read a header only for an overwrite. An encrypted database has journals, but no header.
        may_replace = path in present and path in sent
        if entry.is_file and (
            journals or (may_replace and (path.endswith(_OF_REDIS) or is_sqlite(entry)))
        ):
            yield {path, *journals}
