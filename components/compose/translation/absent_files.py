"""Decides which deployed files a folder's new version keeps, although this computer lacks them."""

import hashlib
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from components.compose.data_folders import KnownFolder

from .disk import Disk, DiskEntry

Files = Mapping[str, DiskEntry]


@dataclass(frozen=True, kw_only=True)
class Absent:
    """The deployed files that a folder lacks. ``kept`` includes their folders."""

    kept: Files = field(default_factory=dict[str, DiskEntry])
    removed: Collection[str] = ()


def find(disk: Disk, path: str, files: Files, deployed: Files, known: KnownFolder) -> Absent:
    """Keeps a file unless git's history has it, or the user has deleted it on this computer."""
    gone = {name for name, it in deployed.items() if it.kind != "folder" and name not in files}
    if known.is_pruned or not gone:
        return Absent(removed=gone)
    in_git = disk.committed(path)
    kept = {
        name
        for name in gone
        if (name, _git_id(deployed[name])) not in in_git
        if all(files[above].kind == "folder" for above in _parents(name) & files.keys())
    }
    added = {
        disk.read_mounted(it.path) for name, it in files.items() if it.size and name not in deployed
    }
    # A renamed file is no loss.
    kept -= {it for it in kept & known.had if deployed[it].data in added}
    if len(kept & known.had) <= known.most_removed:
        kept -= known.had
    names = kept.union(*map(_parents, kept)) & deployed.keys()
    return Absent(kept={it: deployed[it] for it in names}, removed=gone - kept)


def _parents(name: str) -> set[str]:
    return {*map(str, PurePosixPath(name).parents)} - {"."}


def _git_id(entry: DiskEntry) -> str:
    data = entry.data or entry.link.encode()
    return hashlib.sha1(b"blob %d\0%b" % (len(data), data), usedforsecurity=False).hexdigest()
