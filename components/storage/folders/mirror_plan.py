"""Decides which files a mirrored folder's volume gets, loses and keeps. Does no I/O.

The volume has the same list as for ``fill_volume.sh``, which then finds nothing left to do. So a
folder may grow beyond a Swarm config, and shrink again.
"""

import os
import posixpath
import stat
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, StrEnum, auto
from functools import cached_property

from components.base.relative_paths import parents
from components.compose.folders.data_folders import FileContent, MirroredFile
from components.compose.folders.packing import is_of_database
from components.storage.files import databases
from components.storage.files.entries import FileEntry, Tree

LIST = ".cloudlet-files"
_TYPES = {"file": stat.S_IFREG, "folder": stat.S_IFDIR, "link": stat.S_IFLNK}
# No file has this checksum. In the list, it makes the next run look at the file again.
UNFINISHED = "unfinished"
# The checksums with which cloudlet has written each path: two during a transfer.
FileList = Mapping[str, set[str]]


class Obstacle(StrEnum):
    """Why a path stays as it is in the volume. The values follow "because" in messages."""

    CHANGED = "the service has changed it"
    HAS_FILES = "it has files"
    DATABASE = "it is a database, which only the cp command of cloudlet replaces"
    BESIDE_DATABASE = "the database in this volume may refer to it"


class _Action(Enum):
    """What a transfer does with a path that has no obstacle."""

    NOTHING = auto()
    SEND = auto()
    REMOVE = auto()
    REMOVE_AND_SEND = auto()  # a file becomes a folder, or the reverse
    SPARE = auto()  # the caller forbids the change
    WAIT = auto()  # a file that stays is in the place of its folder


_Verdict = _Action | Obstacle


@dataclass(frozen=True, kw_only=True)
class MirrorPlan:
    """The paths to change. ``blocking`` must be removed first, because a file replaces a folder or
    the reverse. ``kept`` has a reason for each path. ``spared`` would have changed, had the caller
    not forbidden it. ``new_list`` is the volume's list after the transfer."""

    sent: Sequence[str]
    removed: Sequence[str]
    blocking: Sequence[str]
    set_aside: Sequence[str]
    kept: Mapping[str, Obstacle]
    spared: Collection[str]
    new_list: FileList


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """A folder and its volume. With ``adopts``, files that cloudlet has not written give way."""

    wanted: Mapping[str, MirroredFile]
    present: Tree
    old_list: FileList
    """What cloudlet has sent to the volume so far."""
    is_writable: bool
    """Whether a service mounts the volume without ``:ro``."""
    adopts: bool = False
    has_filler: bool = False
    resets_rights: bool = False
    """Whether files get their mode and owner even if a service may have chosen others."""

    def dropped(self) -> list[str]:
        """Returns the volume's mirrored files and links that the folder lacks."""
        return [
            path
            for path, file in self.present.items()
            if not file.is_folder and self._is_dropped(path)
        ]

    def suspects(self) -> list[str]:
        """Returns the volume's files and links whose content decides whether they change."""
        due = (
            path
            for path, file in self.present.items()
            if not file.is_folder and self.may_differ(path)
        )
        return sorted({*due, *(self.dropped() if self.is_writable else ())})

    def plan(
        self, actual: Mapping[str, FileContent], spared: Collection[str], forced: Collection[str]
    ) -> MirrorPlan:
        """Plans the transfer. ``actual`` has the contents of the :meth:`suspects`. The paths in
        ``spared`` stay as they are, and ``forced`` ones give way even if a service wrote them."""
        return _Planner(self, actual, spared, forced).plan()

    def may_differ(self, path: str) -> bool:
        """Returns whether the volume may need the folder's version, judging without contents."""
        file, old = self.wanted.get(path), self.present.get(path)
        if file is None:
            return False
        if file.kind == "folder":
            return not (old and old.is_folder)
        if self.adopts or self.old_list.get(path) != {file.checksum} or (old and old.is_folder):
            return True
        # A filler lists a new database without having replaced the old one.
        if self.has_filler and file.content.is_sqlite and not self.is_writable:
            return True
        # A service may remove a file of which the folder has no newer version.
        return self.has_other_rights(path) if old else not self.is_writable

    def has_other_rights(self, path: str) -> bool:
        file, old = self.wanted[path], self.present[path]
        if file.kind != "file":
            return file.kind == "folder"
        if self.is_writable and not self.resets_rights:
            return bool(file.mode & ~old.mode & stat.S_IXUSR)
        return (file.mode, file.owner) != (old.permissions, old.owner)

    def _is_dropped(self, path: str) -> bool:
        if path in self.wanted and self.wanted[path].kind != "folder":
            return False
        takes_all = self.adopts and not self.is_writable and not path.startswith(".cloudlet-")
        return takes_all or path in self.old_list


class _Planner:
    """Gives each path of a comparison one verdict, and makes the plan from the verdicts."""

    def __init__(
        self,
        comparison: Comparison,
        actual: Mapping[str, FileContent],
        spared: Collection[str],
        forced: Collection[str],
    ) -> None:
        self._comparison, self._actual = comparison, actual
        self._wanted, self._present = comparison.wanted, comparison.present
        self._spared, self._forced = set(spared), set(forced)
        self._dropped = set(comparison.dropped())
        self._outdated = {path for path in self._wanted if self._is_outdated(path)}

    def plan(self) -> MirrorPlan:
        verdicts = {path: self._verdict(path) for path in sorted({*self._wanted, *self._present})}

        def paths_to(*actions: _Action) -> list[str]:
            return [path for path, verdict in verdicts.items() if verdict in actions]

        changed = paths_to(_Action.SEND, _Action.REMOVE, _Action.REMOVE_AND_SEND)
        # A folder goes with all its content.
        outermost = databases.outermost(set(paths_to(_Action.REMOVE, _Action.REMOVE_AND_SEND)))
        return MirrorPlan(
            sent=paths_to(_Action.SEND, _Action.REMOVE_AND_SEND),
            removed=[path for path in outermost if verdicts[path] is _Action.REMOVE],
            blocking=paths_to(_Action.REMOVE_AND_SEND),
            # Also a file that only gets other rights: an undo would take it for a new one.
            set_aside=[path for path in changed if path in self._actual or path in self._dropped],
            kept={path: why for path, why in verdicts.items() if isinstance(why, Obstacle)},
            spared=set(paths_to(_Action.SPARE)),
            new_list=self._new_list(verdicts),
        )

    def _verdict(self, path: str) -> _Verdict:
        if path in self._dropped:
            return self._verdict_on_dropped(path)
        if path in self._outdated:
            return self._verdict_on_outdated(path)
        # In a writable volume, a service may be about to write into an empty folder.
        if not self._comparison.is_writable and self._is_emptied_folder(path):
            return _Action.REMOVE
        return _Action.NOTHING

    def _verdict_on_dropped(self, path: str) -> _Verdict:
        """Decides about a mirrored file that the user's folder lacks, or has as a subfolder."""
        becomes_folder = path in self._wanted
        if path in self._database_paths:
            return Obstacle.DATABASE
        if self._has_database:
            return Obstacle.BESIDE_DATABASE
        if not self._may_discard(path):
            return Obstacle.CHANGED if becomes_folder else _Action.NOTHING
        if path in self._spared:
            return _Action.SPARE
        return _Action.REMOVE_AND_SEND if becomes_folder else _Action.REMOVE

    def _verdict_on_outdated(self, path: str) -> _Verdict:
        """Decides about a path that is new or edited in the user's folder."""
        if path in self._database_paths:
            return Obstacle.DATABASE
        if path not in self._present:
            return _Action.WAIT if self._is_below_staying_file(path) else _Action.SEND
        if self._has_same_content(path):
            # Only its rights change, so nothing can be lost.
            return _Action.SEND
        if path in self._spared and path in self._actual:
            return _Action.SPARE
        if self._is_emptied_folder(path):
            return _Action.REMOVE_AND_SEND
        if self._may_discard(path):
            return _Action.SEND
        return Obstacle.HAS_FILES if self._present[path].is_folder else Obstacle.CHANGED

    def _is_outdated(self, path: str) -> bool:
        if not self._comparison.may_differ(path):
            return False
        if self._has_same_content(path):
            return self._comparison.has_other_rights(path)
        return not self._was_written_before_ro(path)

    def _was_written_before_ro(self, path: str) -> bool:
        """Returns whether only the volume's file has changed, as when a service wrote it before its
        mount became read-only. Its other rights are then no reason to replace it."""
        comparison, file = self._comparison, self._wanted[path]
        if comparison.is_writable or comparison.adopts or file.content.is_sqlite:
            return False
        return path in self._actual and comparison.old_list.get(path) == {file.checksum}

    def _has_same_content(self, path: str) -> bool:
        return path in self._actual and self._actual[path].checksum == self._wanted[path].checksum

    def _may_discard(self, path: str) -> bool:
        """Returns whether the volume's file may go. What a service has written may not."""
        comparison, content = self._comparison, self._actual.get(path)
        if comparison.adopts or not comparison.is_writable:
            return content is not None or path in self._dropped
        if path in self._forced:
            return True
        return content is not None and content.checksum in comparison.old_list.get(path, ())

    def _is_below_staying_file(self, path: str) -> bool:
        folder = posixpath.dirname(path)
        if not path or folder not in self._outdated:
            return False
        return self._verdict(folder) not in (_Action.SEND, _Action.REMOVE_AND_SEND)

    def _is_emptied_folder(self, path: str) -> bool:
        entry = self._present.get(path)
        return entry is not None and entry.is_folder and path not in self._needed_folders

    @cached_property
    def _needed_folders(self) -> set[str]:
        """The user's folders, and those with a file that stays."""
        needed = {path for path, file in self._wanted.items() if file.kind == "folder"}
        for path, entry in self._present.items():
            is_removed = path in self._dropped and self._verdict_on_dropped(path) is _Action.REMOVE
            if not entry.is_folder and not is_removed:
                needed.update(parents(path))
        return needed

    @cached_property
    def _database_paths(self) -> set[str]:
        """The paths whose change would damage a database that a service may be writing."""
        if not self._comparison.is_writable:
            return set()
        sqlite = {path for path, content in self._actual.items() if content.is_sqlite}
        tree = {path: replace(entry_of(file), origin=path) for path, file in self._wanted.items()}
        replaced = databases.replaced_paths(
            tree, self._present, self._outdated, lambda entry: entry.origin in sqlite
        )
        dropped = [path for path in self._dropped if is_of_database(posixpath.basename(path))]
        return {*sqlite, *replaced, *dropped}

    @cached_property
    def _has_database(self) -> bool:
        """Whether a service writes a database, whose rows may name any file, such as an upload."""
        if not self._comparison.is_writable:
            return False
        if self._database_paths:
            return True
        return any(
            file.content.is_sqlite or is_of_database(posixpath.basename(path))
            for path, file in self._wanted.items()
        )

    def _new_list(self, verdicts: Mapping[str, _Verdict]) -> FileList:
        old_list, new_list = self._comparison.old_list, dict[str, set[str]]()
        for path, verdict in verdicts.items():
            is_wanted_file = path in self._wanted and self._wanted[path].kind != "folder"
            if verdict is _Action.SPARE or (verdict is _Action.WAIT and is_wanted_file):
                # The next transfer must look at it again.
                new_list[path] = old_list.get(path, {UNFINISHED})
            elif is_wanted_file:
                # Also after an obstacle, as in the filler's list: each edit is tried once.
                new_list[path] = {self._wanted[path].checksum}
            elif isinstance(verdict, Obstacle) and path in old_list:
                new_list[path] = old_list[path]
        return new_list


def entry_of(file: MirroredFile, modified: int = 0) -> FileEntry:
    """Returns the metadata with which a file is transferred."""
    kind = _TYPES[file.kind]
    return FileEntry(
        mode=kind | FileEntry(mode=kind | file.mode).permissions,
        size=file.content.size,
        modified=modified,
        owner=file.owner,
        link=file.link,
    )


def parse_list(text: bytes) -> dict[str, set[str]]:
    """Parses a volume's list of the files that cloudlet has written."""
    checksums_by_path: dict[str, set[str]] = {}
    for line in os.fsdecode(text).split("\n"):
        checksum, _, path = line.partition(" ./")
        if path:
            checksums_by_path.setdefault(path, set()).add(checksum)
    return checksums_by_path


def dump_list(*lists: Mapping[str, Collection[str]]) -> bytes:
    """Returns the text of a list with the entries of all ``lists``."""
    lines = {
        f"{checksum} ./{path}\n"
        for file_list in lists
        for path, checksums in file_list.items()
        for checksum in checksums
    }
    return b"".join(sorted(map(os.fsencode, lines)))
