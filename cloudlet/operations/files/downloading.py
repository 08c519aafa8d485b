"""Copies files out of a volume, or out of a folder of the phone that has its backup."""

import math
import os
import posixpath
import shutil
import stat
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.terminal import progress
from cloudlet.terminal.progress import ByteCounter
from components.base.batching import batches
from components.base.relative_paths import parents
from components.compose.folders.data_folders import KEEP_FILE
from components.storage.files import databases, on_phone
from components.storage.files.entries import FileEntry, Tree, shown
from components.storage.volumes import capture

from . import on_computer
from .container_paths import NoSuchPathError
from .local_folders import LocalFolders
from .plan import CopyPlan, compare
from .transfer import Transfer, check_room, keeping_rights

# A download keeps each file as it arrives. This only limits the list of names in the phone's shell.
_BATCH_FILES = 10_000
_LOCAL_BLOCK = 4096
_NO_ACL = "this disk takes no ACL, so only you have access; to keep the ACL, copy to a Linux disk"


@dataclass(frozen=True, kw_only=True)
class _Pass:
    """A copy of ``wanted`` from the phone's folder ``source`` into ``folder``, which has
    ``present``."""

    source: str
    folder: Path
    wanted: Tree
    present: Tree
    plan: CopyPlan


@dataclass(frozen=True, kw_only=True)
class Download(Transfer):
    """One run of `cp` towards the computer."""

    _folders: LocalFolders = field(default_factory=LocalFolders, init=False)

    def run(self, source: str) -> None:
        """Copies from a volume or a folder of the phone that nothing writes."""
        only = self._first_pass(source)
        with self._receiving(only) as bar:
            self._receive(only, bar)

    def run_in_use(self) -> None:
        """Copies while the volume's services run, and then copies what they changed meanwhile."""
        volume = self.request.volume
        with capture.capturing(self.session, [volume], self.request.path) as running:
            first = self._first_pass(volume)
            with self._receiving(first) as bar:
                self._receive(first, bar, is_first_pass=True)
                if not first.plan.sent:
                    return
                capture.take_moment([running])
                with running.differences(volume) as differences:
                    self._remove(first, differences.types)
                    self._receive(self._second_pass(first, differences), bar)

    @contextmanager
    def _receiving(self, first: _Pass) -> Generator[ByteCounter]:
        with self._sending(first.plan, self._where) as bar:
            try:
                yield bar
            finally:
                with on_computer.reporting_errors(self._target):
                    for path in self._folders.finish():
                        self.losses[str(path.relative_to(first.folder))] = _NO_ACL

    def _beside(self, source: str) -> Tree:
        """Lists the folder of the requested file, where a database has its journals."""
        folder = posixpath.dirname(self.request.path)
        return on_phone.listing(self.session, source, folder, 1).tree

    @property
    def _target(self) -> Path:
        return on_computer.resolved(self.request.local)

    @property
    def _where(self) -> str:
        return shown(str(self._target))

    def _first_pass(self, source: str) -> _Pass:
        listing = self._listing(source, on_phone.ALL_LEVELS)
        tree, path, target = listing.tree, self.request.path, self._target
        if path not in self._chosen(tree):
            raise NoSuchPathError(f"{self.request.volume} has no file or folder /{shown(path)}")
        if tree[path].is_folder:
            folder, wanted = target, self._below(tree)
        else:
            if self.request.into_folder or posixpath.isdir(target):
                target /= posixpath.basename(path)
            folder = target.parent
            wanted = self._with_journals({**self._beside(source), path: tree[path]}, target.name)
        first = self._planned(listing.folder, folder, wanted, self._present(folder, wanted))
        for name in first.plan.replaced:
            _refuse_old_journal(name, first.present[name], wanted)
        self._confirm(first.plan, self._where)
        return first

    def _second_pass(self, first: _Pass, differences: capture.Differences) -> _Pass:
        source, path = differences.folder, self.request.path
        if "" in first.wanted:
            found = self._below(self._listing(source, on_phone.ALL_LEVELS).tree)
        else:
            single = next(name for name, one in first.wanted.items() if _path_of(one) == path)
            found = self._with_journals(self._beside(source), single)
        changed = [name for name, one in found.items() if _path_of(one) in differences.changed]
        # With the folders above each file, the plan refuses to write through a link.
        names = {step for name in changed for step in ("", *parents(name), name)}
        wanted = {name: found[name] for name in names & found.keys()}
        # A changed file may have its old size and time.
        present = {
            name: replace(entry, size=-1)
            for name, entry in self._present(first.folder, wanted).items()
        }
        second = self._planned(source, first.folder, wanted, present)
        # A file that the first pass has brought, or has found equal, is only a copy.
        unseen = {*second.plan.replaced} - first.wanted.keys()
        left_out = [line for line in second.plan.left_out if line not in first.plan.left_out]
        with progress.paused():
            self._confirm(replace(second.plan, replaced=unseen, left_out=left_out), self._where)
        return second

    def _remove(self, first: _Pass, types: Mapping[str, int]) -> None:
        """Deletes what the first pass has brought, but was gone at the moment. A database would
        apply an outdated journal, so that goes even if it was here before."""
        for name, entry in sorted(first.wanted.items(), reverse=True):
            is_copied = name in first.plan.sent or name.endswith(databases.JOURNALS)
            if name and is_copied and types.get(_path_of(entry)) != stat.S_IFMT(entry.mode):
                remove = self._folders.remove if entry.is_folder else os.unlink
                with on_computer.reporting_errors(self._target), suppress(FileNotFoundError):
                    remove(first.folder / name)

    def _chosen(self, tree: Tree) -> Tree:
        only = self.request.only
        # With the volume's KEEP_FILE, the local folder would count as missing.
        return {
            name: tree[name] for name in tree if name != KEEP_FILE and (name in only or not only)
        }

    def _below(self, tree: Tree) -> Tree:
        """Returns the requested folder and its content, by their paths in that folder."""
        path = self.request.path
        start = f"{path}/" if path else ""
        return {
            "" if name == path else name.removeprefix(start): entry
            for name, entry in self._chosen(tree).items()
            if name == path or name.startswith(start)
        }

    def _with_journals(self, beside: Tree, name: str) -> Tree:
        """Returns the requested file as ``name``, and the journals of a database."""
        path = self.request.path
        return {
            name + end: beside[path + end]
            for end in ("", *databases.JOURNALS)
            if path + end in beside and (not end or beside[path + end].is_file)
        }

    def _present(self, folder: Path, wanted: Tree) -> Tree:
        with on_computer.reporting_errors(self._target):
            return on_computer.existing(folder, wanted)

    def _planned(self, source: str, folder: Path, wanted: Tree, present: Tree) -> _Pass:
        with on_computer.reporting_errors(self._target):
            nearest = next(ancestor for ancestor in (folder, *folder.parents) if ancestor.exists())
            if not nearest.is_dir():
                raise OperationError(
                    f"{shown(str(nearest))} is a file; name a folder as the target"
                )
            free = shutil.disk_usage(nearest).free
        plan = compare(wanted, present)
        check_room(plan, plan.disk_needed(_LOCAL_BLOCK), free, self._where, "make room")
        return _Pass(source=source, folder=folder, wanted=wanted, present=present, plan=plan)

    def _receive(self, one: _Pass, bar: ByteCounter, *, is_first_pass: bool = False) -> None:
        folder, sent = one.folder, self._with_rights(one)
        self._note_lost_bits(sent)

        def write(path: str, entry: FileEntry, content: Iterable[bytes]) -> None:
            target = posixpath.join(folder, path)
            if not on_computer.write(target, entry, content, replaces=path in one.present):
                self.losses[path] = _NO_ACL

        def read_again(path: str) -> Iterator[bytes]:
            return on_computer.read(on_computer.entry_of(folder / path))

        with on_computer.reporting_errors(self._target):
            (folder.parent if "" in sent else folder).mkdir(parents=True, exist_ok=True)
            for path in {*map(posixpath.dirname, sent)} & one.present.keys():
                if not one.wanted[path].mode & stat.S_IWUSR:
                    self._folders.open(folder / path)
            for path, entry in sent.items():
                if entry.is_folder:
                    self._folders.make(folder / path, entry)
            files = {path: entry for path, entry in sent.items() if entry.is_file}
            for batch in batches(files, math.inf, _BATCH_FILES):
                arriving = on_phone.get(
                    self.session, one.source, batch, read_again, is_first_pass=is_first_pass
                )
                with closing(arriving):
                    for path, entry, content in arriving:
                        write(path, entry, bar.counted(content))
            for path, entry in sent.items():
                if entry.is_link:
                    write(path, entry, ())

    def _with_rights(self, one: _Pass) -> Tree:
        """Returns what the pass sends, with the modes and ACLs that it gets here."""
        sent = on_phone.with_acls(self.session, one.source, one.plan.sent)
        for path in one.plan.replaced:
            sent[path] = keeping_rights(sent[path], on_computer.with_acls(one.present[path]))
        return sent


def _path_of(entry: FileEntry) -> str:
    """Returns the path in its volume of an entry that a phone has listed."""
    return entry.origin.removeprefix("./")


def _refuse_old_journal(path: str, old: FileEntry, wanted: Tree) -> None:
    for end, journal in on_computer.journals_of(old).items():
        if journal.size and path + end not in wanted:
            raise OperationError(
                f"{shown(journal.origin)} belongs to the database that this copy replaces, and "
                "would damage the new one; copy into an empty folder"
            )
