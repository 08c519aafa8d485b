"""Finds the databases that an upload would replace. Pure.

The files of a database fit only each other: SQLite applies an old write-ahead log to a new file,
and loses its rows. So all of them go, and all of the new ones come.
"""

import posixpath
from collections.abc import Callable, Collection, Iterable

from .plan import FileEntry, Tree, parents

SQLITE_HEADER = b"SQLite format 3\0"
JOURNALS = ("-wal", "-journal")
_OF_SQLITE = (*JOURNALS, "-shm")
# One of these is in the folder of PostgreSQL, MySQL or MariaDB, MongoDB, or Redis's log.
_FOLDER_MARKS = ("PG_VERSION", "ibdata1", "WiredTiger", "appendonly.aof.manifest")
# Redis overwrites these when it stops.
_OF_REDIS = (".rdb", ".aof")


def replaced_paths(
    wanted: Tree, present: Tree, sent: Collection[str], is_sqlite: Callable[[FileEntry], bool]
) -> set[str]:
    """The paths, on either side, of each database that the volume has and ``sent`` would change."""
    found: set[str] = set()
    for members in (*_in_folders(wanted, present), *_in_files(wanted, present, sent, is_sqlite)):
        if members & present.keys() and any(path in sent for path in members):
            found |= members
    return found


def outermost(paths: Collection[str]) -> list[str]:
    """Those of the paths that are not inside a different one."""
    return sorted(path for path in paths if not any(it in paths for it in parents(path)))


def _in_folders(wanted: Tree, present: Tree) -> Iterable[set[str]]:
    # Without its mark, a folder of the volume has other files, which must stay.
    marks = [it for it in wanted if it in present and posixpath.basename(it) in _FOLDER_MARKS]
    for folder in {*map(posixpath.dirname, marks)}:
        start = f"{folder}/" if folder else ""
        members = {path for path in (*wanted, *present) if path and path.startswith(start)}
        # The mark alone is no database.
        if len(members & wanted.keys()) > 1:
            yield members


def _in_files(
    wanted: Tree, present: Tree, sent: Collection[str], is_sqlite: Callable[[FileEntry], bool]
) -> Iterable[set[str]]:
    for path, entry in wanted.items():
        beside = {it: wanted.get(it) or present.get(it) for it in (path + e for e in _OF_SQLITE)}
        journals = {name for name, found in beside.items() if found and found.is_file}
        # Only a file that replaces one is read. An encrypted database has no header, but journals.
        may_replace = path in present and path in sent
        if entry.is_file and (
            journals or (may_replace and (path.endswith(_OF_REDIS) or is_sqlite(entry)))
        ):
            yield {path, *journals}
