"""Makes an upload of Redis's files take effect. Does no I/O.

Redis reads its snapshot only at its start, and overwrites it when it stops. With `appendonly yes`,
it reads only its log. But a log may consist of a snapshot, and Redis 7 converts a log that is a
single file. So the snapshot also takes the place of the old log.
"""

import posixpath
from collections.abc import Collection

from components.base.relative_paths import parents
from components.storage.files.entries import Tree

SNAPSHOT = "dump.rdb"
SUFFIXES = (".rdb", ".aof")
# The levels below its data folder at which Redis has files.
LEVELS = 2
_LOG = "appendonly.aof"
_LOG_FOLDER = "appendonlydir"
_MANIFEST = ".manifest"


def with_logs(wanted: Tree, present: Tree, sent: Collection[str]) -> tuple[Tree, set[str]]:
    """Returns ``wanted`` with the logs that its snapshots need, and all paths of Redis that the
    upload of ``sent`` writes or removes."""
    complete, paths = dict(wanted), set[str]()
    for path in (path for path in sent if wanted[path].is_file and _is_loaded(path, present)):
        folder = posixpath.dirname(path)
        old_logs, new_logs = _logs(folder, present), _logs(folder, wanted)
        paths |= {path, *new_logs, *old_logs}
        if not new_logs:
            complete |= dict.fromkeys(old_logs.values(), wanted[path])
            paths |= {*old_logs.values()}
    if paths:
        paths |= {path for path in (*wanted, *present) if not paths.isdisjoint(parents(path))}
    return complete, paths


def is_ignored(path: str, present: Tree) -> bool:
    """Returns whether this looks like a snapshot for Redis's data folder, but has a name under
    which Redis would not load it."""
    folder = posixpath.dirname(path)
    is_data = not folder or posixpath.join(folder, SNAPSHOT) in present or _logs(folder, present)
    return path.endswith(".rdb") and bool(is_data) and not _is_loaded(path, present)


def _is_loaded(path: str, present: Tree) -> bool:
    folder, name = posixpath.split(path)
    if folder not in present or not name.endswith(SUFFIXES):
        return False
    # Without the usual snapshot, a different one is that of the setting `dbfilename`.
    is_renamed = name.endswith(".rdb") and posixpath.join(folder, SNAPSHOT) not in present
    return name in (SNAPSHOT, _LOG) or (is_renamed and path in present)


def _logs(folder: str, tree: Tree) -> dict[str, str]:
    """Maps each log in a data folder, which is a file or a folder, to its path as a single file."""
    single, usual = posixpath.join(folder, _LOG), posixpath.join(folder, _LOG_FOLDER)
    logs: dict[str, str] = {}
    for path in tree:
        if path.endswith(f".aof{_MANIFEST}"):
            inner, name = posixpath.split(path)
            if inner and posixpath.dirname(inner) == folder:
                logs[inner] = posixpath.join(folder, name.removesuffix(_MANIFEST))
    # Beside the usual folder, a second one is somebody's backup.
    if usual in logs:
        logs = {usual: logs[usual]}
    return logs | ({single: single} if single in tree else {})
