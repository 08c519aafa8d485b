"""Decides which files a mirrored folder's volume gets, loses and keeps. Does no I/O.

The volume has the same list as for ``fill_volume.sh``, which then finds nothing left to do. So a
folder may grow beyond a Swarm config, and shrink again.
"""

import os
import posixpath
import stat
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose.data_folders import FileContent, MirroredFile
from components.compose.translation.packing import is_of_database
from components.project.relative_paths import parents
from components.transfer import databases
from components.transfer.entries import FileEntry, Tree

LIST = ".cloudlet-files"
_TYPES = {"file": stat.S_IFREG, "folder": stat.S_IFDIR, "link": stat.S_IFLNK}
_DATABASE = "it is a database, which only the cp command of cloudlet replaces"
# No file has this checksum. In the list, it makes the next run look at the file again.
UNFINISHED = "unfinished"
# The checksums with which cloudlet has written each path: two during a transfer.
Written = Mapping[str, set[str]]


@dataclass(frozen=True, kw_only=True)
class MirrorPlan:
    """The paths to change. ``blocking`` must be removed first, because a file replaces a folder or
    the reverse. ``kept`` has a reason for each path, and ``written`` is the new list.
    ``spared`` would have changed, had the caller not forbidden it."""

    sent: Sequence[str]
    removed: Sequence[str]
    blocking: Sequence[str]
    set_aside: Sequence[str]
    kept: Mapping[str, str]
    spared: Collection[str]
    written: Written


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """A folder and its volume. With ``adopts``, files that cloudlet has not written give way."""

    wanted: Mapping[str, MirroredFile]
    present: Tree
    written: Written
    is_written: bool
    adopts: bool = False
    has_filler: bool = False

    def dropped(self) -> list[str]:
        """Returns the volume's mirrored files and links that the folder lacks."""
        return [
            path for path, it in self.present.items() if not it.is_folder and self._is_dropped(path)
        ]

    def suspects(self) -> list[str]:
        """Returns the volume's files and links whose content decides whether they change."""
        due = (path for path, it in self.present.items() if not it.is_folder and self._is_due(path))
        return sorted({*due, *(self.dropped() if self.is_written else ())})

    def plan(
        self, actual: Mapping[str, FileContent], spared: Collection[str], forced: Collection[str]
    ) -> MirrorPlan:
        """Plans the transfer. ``actual`` has the contents of the :meth:`suspects`. The paths in
        ``spared`` stay as they are, and ``forced`` ones give way even if a service wrote them."""
        dropped = self.dropped()
        own = {path for path, it in actual.items() if it.checksum in self.written.get(path, ())}
        free = {*actual, *dropped} if self.adopts or not self.is_written else {*own, *forced}
        same = {
            path
            for path, it in actual.items()
            if path in self.wanted and it.checksum == self.wanted[path].checksum
        }
        due = [
            path
            for path in sorted(self.wanted)
            if self._is_due(path) and (path not in same or self._has_other_rights(path))
        ]
        kept = self._of_databases(due, dropped, actual) if self.is_written else {}
        at_risk = {*actual, *dropped} - same
        left = at_risk.intersection(spared) - kept.keys() - ({*dropped} - free)
        removed = (free.intersection(dropped) - kept.keys()) - left
        removed |= self._emptied(removed)
        for path in {*due}.intersection(self.present) - free - same - removed - left:
            is_folder = self.present[path].is_folder
            kept.setdefault(path, "it has files" if is_folder else "the service has changed it")
        staying = {*kept, *left}
        sent = [path for path in due if staying.isdisjoint((path, *parents(path)))]
        written = {path: self.written[path] for path in kept if path in self.written}
        written |= {path: {it.checksum} for path, it in self.wanted.items() if it.kind != "folder"}
        waiting = left | ({*due}.intersection(written) - {*sent} - actual.keys() - kept.keys())
        return MirrorPlan(
            sent=sent,
            removed=[it for it in databases.outermost(removed) if it not in self.wanted],
            blocking=sorted(removed.intersection(sent)),
            set_aside=sorted({*sent, *removed} & (at_risk | same)),
            kept=dict(sorted(kept.items())),
            spared=left,
            written=written | {path: self.written.get(path, {UNFINISHED}) for path in waiting},
        )

    def _is_due(self, path: str) -> bool:
        file, old = self.wanted.get(path), self.present.get(path)
        if file is None:
            return False
        if file.kind == "folder":
            return not (old and old.is_folder)
        if self.adopts or self.written.get(path) != {file.checksum} or (old and old.is_folder):
            return True
        # A filler lists a new database without having replaced the old one.
        if self.has_filler and file.content.is_sqlite and not self.is_written:
            return True
        # A service may remove a file of which the folder has no newer version.
        return self._has_other_rights(path) if old else not self.is_written

    def _has_other_rights(self, path: str) -> bool:
        file, old = self.wanted[path], self.present[path]
        if file.kind != "file":
            return file.kind == "folder"
        if self.is_written:
            return bool(file.mode & ~old.mode & stat.S_IXUSR)
        return (file.mode, file.owner) != (old.permissions, old.owner)

    def _is_dropped(self, path: str) -> bool:
        if path in self.wanted and self.wanted[path].kind != "folder":
            return False
        takes_all = self.adopts and not self.is_written and not path.startswith(".cloudlet-")
        return takes_all or path in self.written

    def _emptied(self, removed: Collection[str]) -> set[str]:
        staying = [
            path for path, it in self.present.items() if not it.is_folder and path not in removed
        ]
        needed = {folder for path in staying for folder in parents(path)}
        needed |= {path for path, it in self.wanted.items() if it.kind == "folder"}
        idle = {path for path, it in self.present.items() if it.is_folder} - needed
        # A service may be about to write into an empty folder.
        return idle & self.wanted.keys() if self.is_written else idle

    def _of_databases(
        self, due: Collection[str], dropped: Collection[str], actual: Mapping[str, FileContent]
    ) -> dict[str, str]:
        tree = {path: replace(entry_of(it), origin=path) for path, it in self.wanted.items()}
        found = {path for path, it in actual.items() if it.is_sqlite}
        found |= databases.replaced_paths(tree, self.present, {*due}, lambda it: it.origin in found)
        found |= {path for path in dropped if is_of_database(posixpath.basename(path))}
        kept = {path: _DATABASE for path in (*due, *dropped) if path in found}
        if found or any(
            it.content.is_sqlite or is_of_database(posixpath.basename(path))
            for path, it in self.wanted.items()
        ):
            return dict.fromkeys(dropped, "the database in this volume may refer to it") | kept
        return kept


def entry_of(file: MirroredFile, modified: int = 0) -> FileEntry:
    """Returns the metadata with which a file is transferred."""
    return FileEntry(
        mode=_TYPES[file.kind] | file.mode,
        size=file.content.size,
        modified=modified,
        owner=file.owner,
        link=file.link,
    )


def parse_list(text: bytes) -> dict[str, set[str]]:
    """Parses a volume's list of the files that cloudlet has written."""
    found: dict[str, set[str]] = {}
    for line in os.fsdecode(text).split("\n"):
        checksum, _, path = line.partition(" ./")
        if path:
            found.setdefault(path, set()).add(checksum)
    return found


def dump_list(*lists: Mapping[str, Collection[str]]) -> bytes:
    """Returns the text of a list with the entries of all ``lists``."""
    lines = {f"{it} ./{path}\n" for each in lists for path, own in each.items() for it in own}
    return b"".join(sorted(map(os.fsencode, lines)))
