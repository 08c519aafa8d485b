"""Sends the edits of a mirrored folder to its volume, with the transfer that `cp` uses."""

import hashlib
import stat
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TypedDict

from components.base.batching import batches
from components.base.errors import CloudletError
from components.base.relative_paths import parents
from components.base.sizes import format_size
from components.compose.folders.data_folders import (
    DataFolder,
    FileContent,
    MirroredFile,
    link_checksum,
)
from components.compose.folders.folder_kinds import media
from components.project.hints import hint
from components.remote.ssh import Session
from components.storage.files import on_phone, set_aside
from components.storage.files.entries import PIECE, FileEntry, Tree, first_names, shown
from components.storage.volumes import replacing

from .mirror_plan import (
    LIST,
    UNFINISHED,
    Comparison,
    MirrorPlan,
    Obstacle,
    dump_list,
    entry_of,
    parse_list,
)
from .source import disk_needed
from .staging import BATCH_BYTES, BATCH_FILES

# A rollback holds the old files in memory.
_MAX_CODE_BYTES = 100 * 1024**2
Files = Mapping[str, MirroredFile]
Counter = Callable[[int], None]


def fingerprint(files: Files, listed_checksum: str) -> str:
    """Identifies a finished transfer of ``files``. It includes the checksum of the volume's list,
    which a filler, a restore or an interrupted transfer changes."""
    facts = [
        (path, file.kind, file.mode, file.owner, file.checksum) for path, file in files.items()
    ]
    return hashlib.sha256(ascii([listed_checksum, facts]).encode()).hexdigest()[:20]


class MirrorEdit(TypedDict):
    """The code and settings that a transfer has changed, and the folder with their old content."""

    paths: list[str]
    set_aside: str


class MirrorTransfer:
    """One transfer into a volume, whose services may run. Raises CloudletError."""

    def __init__(
        self,
        session: Session,
        folder: DataFolder,
        files: Files,
        *,
        adopts: bool,
        resets_rights: bool = False,
    ) -> None:
        self._session, self._folder, self._files = session, folder, files
        self.edit = MirrorEdit(paths=[], set_aside="")
        self._listing = on_phone.listing(session, folder.volume, "")
        self._present = dict(self._listing.tree)
        list_tree = (
            {LIST: list_file}
            if (list_file := self._present.get(LIST)) and list_file.is_file
            else {}
        )
        arriving = (
            on_phone.get(session, self._listing.folder, list_tree, lambda _: ())
            if list_tree
            else ()
        )
        old_list = parse_list(b"".join(piece for *_, content in arriving for piece in content))
        self._list = dump_list(old_list) if list_tree else None
        self.comparison = Comparison(
            wanted=files,
            present=self._listing.tree,
            old_list=old_list,
            is_writable=folder.is_written,
            adopts=adopts,
            has_filler=folder.has_filler,
            resets_rights=resets_rights,
        )
        self._actual = self._contents(self.comparison.suspects())

    def plan(self, spared: Collection[str], forced: Collection[str] = ()) -> MirrorPlan:
        return self.comparison.plan(self._actual, spared, forced)

    def obstacles(self, plan: MirrorPlan) -> dict[str, Obstacle]:
        """Returns why the plan leaves an edit or a deletion out, except for the spared paths."""
        handled = {*plan.set_aside, *plan.spared}
        # Such a file leaves the volume's list, and belongs to the service from now on.
        rewritten = [path for path in self.comparison.dropped() if path not in handled]
        return {**dict.fromkeys(rewritten, Obstacle.CHANGED), **plan.kept}

    def run(
        self,
        plan: MirrorPlan,
        echo: Callable[[str], object],
        progress: Callable[[int], Counter],
        phone: str = "",
    ) -> str:
        """Returns the transfer's fingerprint. ``progress`` gets the number of bytes to send.
        ``phone`` is set if each phone has its own volume; any other volume may change its phone."""
        volume = self._folder.volume
        # Web servers and caches notice an edit by the file's time.
        sent = {path: entry_of(self._files[path], int(time.time())) for path in plan.sent}
        taken = self._make_room([*sent.values()], echo) if sent or plan.set_aside else ()
        self._set_folder_rights()
        changed = sent | {path: self._present[path] for path in plan.set_aside}
        small = {
            path
            for path, file in changed.items()
            if not file.is_folder and file.size <= _MAX_CODE_BYTES
        }
        self.edit["paths"] = sorted(small - media(small))
        if plan.set_aside:
            name = set_aside.keep(self._session, self._listing.folder, plan.set_aside, taken)
            self.edit["set_aside"] = name
            back = hint("restore", volumes=volume + set_aside.INFIX + name, phone=phone)
            echo(
                f"{volume}: set {first_names(plan.set_aside)} aside for up to {set_aside.DAYS} "
                f"days; `{back}` puts them back"
            )
        unfinished = {
            path: {UNFINISHED, *plan.new_list[path]} for path in sent if path in plan.new_list
        }
        self._write_list(dump_list(self.comparison.old_list, unfinished))
        self._remove(plan.blocking)
        size = sum(file.size for file in sent.values())
        if sent:
            count = progress(size)
            self._put(sent, lambda path: _read(self._files[path].content, count))
        self._remove(plan.removed)
        self._write_list(text := dump_list(plan.new_list))
        for line in self._report(plan, size):
            echo(line)
        return fingerprint(self._files, hashlib.sha256(text).hexdigest())

    def _contents(self, paths: Sequence[str]) -> dict[str, FileContent]:
        entries = {path: self._present[path] for path in paths}
        files = [path for path, file in entries.items() if file.is_file]
        sums = on_phone.checksums(self._session, self._listing.folder, files) if files else {}
        sums |= {
            path: (link_checksum(file.link), False)
            for path, file in entries.items()
            if file.is_link
        }
        return {
            path: FileContent(checksum=file_sum[0], is_sqlite=file_sum[1])
            for path, file_sum in sums.items()
        }

    def _make_room(self, files: Sequence[FileEntry], echo: Callable[[str], object]) -> list[str]:
        """Lets set-aside files expire, and returns the names that their folders had."""
        volume = self._folder.volume
        needed, free = disk_needed(files) + replacing.STORE_SPARE_MB * 1024**2, self._listing.free
        # A transfer that does not fit must not cost the set-aside files.
        if files and needed > free:
            raise replacing.NoRoomError(
                f"{self._session.host.name} has only {format_size(free)} free for it, but the "
                f"files need {format_size(needed)}; make room, or raise the stack's failoverSize "
                f"if it has failover. `{hint('volumes')}` lists set-aside files to delete"
            )
        folders = set_aside.expire(self._session, self._listing.folder, disk_needed(files))
        for name in (name for name, stays in folders.items() if not stays):
            echo(f"deleted the set-aside files {volume}{set_aside.INFIX}{name}, by age or for room")
        return [*folders]

    def _set_folder_rights(self) -> None:
        """Corrects existing folders, which a transfer leaves alone. A service's choice stays."""
        if self._folder.is_written and len(self._present) > 1:
            return
        wrong: dict[tuple[str, int], list[str]] = {}
        for path, file in self._files.items():
            old, rights = self._present.get(path), (file.owner, entry_of(file).permissions)
            is_folder = file.kind == "folder" and old and old.is_folder
            if old and is_folder and (old.owner, old.permissions) != rights:
                wrong.setdefault(rights, []).append(path)
        for (owner, mode), paths in wrong.items():
            on_phone.set_rights(self._session, self._listing.folder, paths, owner, mode)

    def _write_list(self, text: bytes) -> None:
        if text == self._list:
            return
        self._list = text
        # Only root may read it, because a web server would hand out the names of all files.
        entry = FileEntry(mode=stat.S_IFREG | 0o600, size=len(text), modified=int(time.time()))
        self._put({LIST: entry}, lambda _: [text])

    def _put(self, entries: Tree, read: Callable[[str], Iterable[bytes]]) -> None:
        top = entry_of(self._files[""], int(time.time()))

        def describe(path: str) -> tuple[FileEntry, Iterable[bytes]]:
            if path in entries:
                return entries[path], read(path) if entries[path].size else ()
            # This folder exists, and so keeps its rights.
            return top, ()

        parts = batches(entries, BATCH_BYTES, BATCH_FILES)
        members = (on_phone.members(batch, self._present, describe) for batch in parts)
        on_phone.put(self._session, self._listing.folder, members, top.owner)
        self._present |= entries

    def _remove(self, paths: Sequence[str]) -> None:
        if paths:
            on_phone.remove(self._session, self._listing.folder, paths)
        for path in paths:
            del self._present[path]

    def _report(self, plan: MirrorPlan, size: int) -> Iterator[str]:
        volume, gone = self._folder.volume, {*plan.removed, *plan.blocking}
        files = (path for path, file in self._listing.tree.items() if not file.is_folder)
        removed = sum(not gone.isdisjoint((path, *parents(path))) for path in files)
        if plan.sent or removed:
            sent = sum(self._files[path].kind != "folder" for path in plan.sent)
            yield (
                f"mirrored {shown(self._folder.path)} to {volume} on {self._session.host.name}: "
                f"{sent} sent ({format_size(size)}), {removed} removed"
            )


def _read(content: FileContent, count: Counter) -> Iterator[bytes]:
    if content.data is not None:
        yield content.data
        return
    digest, left = hashlib.sha256(), content.size
    try:
        with Path(content.origin).open("rb", buffering=0) as file:
            while left and (piece := file.read(min(left, PIECE))):
                left -= len(piece)
                digest.update(piece)
                yield piece
                count(len(piece))
    except OSError as error:
        raise CloudletError(f"{content.origin!r} cannot be read: {error.strerror}") from None
    if digest.hexdigest() != content.checksum:
        raise CloudletError(f"{content.origin!r} changed while `up` was running")
