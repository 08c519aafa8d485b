"""Copies a file or folder into or out of a volume, skipping files that are unchanged."""

import math
import posixpath
import shutil
from collections.abc import Callable, Collection, Generator, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.plural import count_of
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import in_place, volume_files
from cloudlet.operations.volumes.delete import NoSuchVolumeError
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.batching import batches
from components.base.errors import CloudletError
from components.base.relative_paths import parents
from components.base.sizes import format_size
from components.compose.folders.data_folders import KEEP_FILE, is_release
from components.project.folder import lab_folder
from components.project.hints import hint
from components.remote.ssh import Session, connect
from components.storage.files import databases, on_phone
from components.storage.files.entries import FileEntry, Tree, listed, shown
from components.storage.folders import kept_files
from components.storage.folders.receipts import Receipts
from components.storage.volumes import on_phones, replacing
from components.storage.volumes.replacing import SPARE_MB, STORE_SPARE_MB, VolumeReplacement
from components.storage.volumes.scan_model import Copy

from . import on_computer, place
from .arguments import CopyRequest
from .container_paths import NoSuchPathError, explained
from .plan import ROOT_USER, CopyPlan, compare, owner_for

_MB = 1024 * 1024
# The size of one transfer command. A broken connection loses at most two batches.
BATCH_BYTES = 64 * _MB
BATCH_FILES = 2000
# A download keeps each file as it arrives. This only limits the list of names in the phone's shell.
_DOWNLOAD_FILES = 10_000
_LOCAL_BLOCK = 4096
# A pause may last a second for each megabyte, as in a backup, and one for so many files.
_FILES_PER_SECOND = 50


def copy_files(
    lab: DeployedLab, request: CopyRequest, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Runs `cp`. Raises OperationError or PhoneError; no file is left half written."""
    if request.is_upload:
        # An error about a phone or a volume would hide a mistyped source.
        with on_computer.reporting_errors(request.local):
            on_computer.resolved(request.local).stat()
    elif request.volume.endswith(kept_files.SUFFIX):
        request, phone = only_kept(Receipts(lab_folder(), lab.stack.name), request, phone)
    with explained(lab, request, NoSuchVolumeError):
        location = place.find(lab, request, phone)

    def replace_volume(size: int, stage: Callable[[], None]) -> None:
        stack = on_phones.stack_of(location.host, request.volume)
        target = VolumeReplacement(
            volume=request.volume, stack=stack, host=location.host, size=size
        )
        in_place.replace_contents(lab, [target], stage, echo, stops_first=True, yes=yes)

    with explained(lab, request, NoSuchPathError), connect(location.host) as session:
        FileCopy(
            session=session,
            request=request,
            copy=location.copy,
            user=location.user,
            is_interrupted=location.is_interrupted,
            replace_volume=replace_volume,
            echo=echo,
            yes=yes,
        ).run()
    if request.is_upload:
        receipts, source = (
            Receipts(lab_folder(), lab.stack.name),
            on_computer.resolved(request.local),
        )
        # The copy has succeeded. At worst, `up` repeats its warning.
        with suppress(OSError):
            receipts.note_upload(request.volume, location.copy.phone, source, request.path)


def only_kept(receipts: Receipts, request: CopyRequest, phone: str) -> tuple[CopyRequest, str]:
    """Turns a download of ``VOLUME.kept`` into one of the files that the last `up` has named, and
    returns it with their phone. A volume that really has such a name stays as it is."""
    volume = request.volume.removesuffix(kept_files.SUFFIX)
    if not (phones := receipts.phones(volume)):
        return request, phone
    for holder in (holder for holder in phones if not phone or holder in ("", phone)):
        if kept := receipts.of_volume(volume, holder).kept:
            paths = frozenset(step for path in kept for step in ("", path, *parents(path)))
            return replace(request, volume=volume, only=paths), phone or holder
    raise OperationError(f"the last `{hint('up')}` on this computer kept no file in {volume}")


@dataclass(frozen=True, kw_only=True)
class _Download:
    """A copy from the phone's folder ``source`` into ``folder``, which has ``present``."""

    source: str
    folder: Path
    present: Tree
    plan: CopyPlan


@dataclass(frozen=True, kw_only=True)
class FileCopy:
    """One run of `cp`. ``user`` is the ``user:group`` of the volume's services, if known.
    ``is_interrupted`` is set if an earlier command left them stopped. ``replace_volume`` is called
    with the size of the volume's new contents, and a function that writes them to a staging folder
    on the phone."""

    session: Session
    request: CopyRequest
    copy: Copy
    user: str | None
    is_interrupted: bool
    replace_volume: Callable[[int, Callable[[], None]], None]
    echo: Callable[[str], None]
    yes: bool

    def run(self) -> None:
        local = on_computer.resolved(self.request.local)
        if self.request.is_upload:
            self._upload(local)
        else:
            self._download(local)

    def _upload(self, source: Path) -> None:
        with on_computer.reporting_errors(source):
            top = on_computer.entry_of(source)
            below = on_computer.walk(source) if top.is_folder else {}
            journals = on_computer.journals_of(top)
        listing = self._listing(on_phone.ALL_LEVELS if top.is_folder else 1)
        path = self.request.path
        is_folder = path in listing.tree and listing.tree[path].is_folder
        if not top.is_folder and (is_folder or self.request.into_folder):
            path = posixpath.join(path, posixpath.basename(posixpath.abspath(self.request.local)))
        elif not top.is_folder:
            listing = replace(listing, tree={**self._beside(), **listing.tree})
        wanted = {**dict.fromkeys(parents(path), FileEntry()), path: top}
        wanted |= {posixpath.join(path, name): entry for name, entry in below.items()}
        wanted |= {path + end: entry for end, entry in journals.items()}
        plan = compare(wanted, listing.tree)
        owner = owner_for(path, listing.tree, self.user or ROOT_USER)
        if self.user is None and owner == ROOT_USER:
            self.echo(
                "warning: no manager answers, so the user of the volume's services is unknown, and "
                "new files belong to root. A service with a different user cannot change them"
            )
        # After an interruption, the files may be equal although the services are still stopped.
        sent = wanted if self.is_interrupted else plan.sent
        if database := databases.replaced_paths(wanted, listing.tree, sent, on_computer.is_sqlite):
            self._replace_database(database, wanted, listing, owner)
            return
        spare = (STORE_SPARE_MB if self.copy.stack else SPARE_MB) * _MB
        enlarge = f"raise stacks.{self.copy.stack}.failoverSize and run `{hint('up')}`"
        remedy = enlarge if self.copy.stack else "make room"
        where = f"{self.request.volume} on {self.copy.phone}"
        _check_room(plan, plan.disk_needed(listing.block) + spare, listing.free, where, remedy)
        self._confirm(plan, where)
        with self._sending(plan, where) as bar:
            parts = batches(plan.sent, BATCH_BYTES, BATCH_FILES)
            members = (self._members(batch, wanted, listing.tree, bar) for batch in parts)
            on_phone.put(self.session, listing.folder, members, owner)

    def _replace_database(
        self, database: Collection[str], wanted: Tree, listing: on_phone.VolumeListing, owner: str
    ) -> None:
        """Replaces a database's files in a temporary copy, which then replaces the volume."""
        host, volume = self.session.host, self.request.volume
        where = f"{volume} on {self.copy.phone}"
        plan = compare(
            wanted, {key: file for key, file in listing.tree.items() if key not in database}
        )
        removed = databases.outermost(database)
        self._warn_of_left_out(plan)
        confirm(
            f"The copy replaces a database in {where}. So it stops the volume's services, sets a "
            "copy of the whole volume aside, and replaces or removes:\n"
            + listed(
                shown(path) for path in (*removed, *sorted(plan.replaced)) if path in listing.tree
            ),
            yes=self.yes,
        )
        bar = ByteCounter(what=volume, total=plan.size)

        def stage() -> None:
            # A service may have added database files before it stopped.
            now = on_phone.listing(self.session, volume, "").tree
            late = databases.replaced_paths(wanted, now, plan.sent, on_computer.is_sqlite)
            replacing.stage_copy(host, volume, volume)
            on_phone.remove(self.session, listing.staged, databases.outermost({*database, *late}))
            parts = batches(plan.sent, BATCH_BYTES, BATCH_FILES)
            members = (self._members(batch, wanted, now, bar) for batch in parts)
            with reporting(bar):
                on_phone.put(self.session, listing.staged, members, owner)

        self.replace_volume(
            replacing.room(host, volume).used + plan.disk_needed(listing.block), stage
        )
        self._report(plan, bar, where)

    def _members(
        self, batch: Tree, wanted: Tree, present: Tree, bar: ByteCounter
    ) -> Iterator[on_phone.Member]:
        """Yields tar members for files and their folders, with the owners to set in the volume."""

        def describe(path: str) -> tuple[FileEntry, Iterable[bytes]]:
            entry, owner = wanted[path], owner_for(path, present, self.user or ROOT_USER)
            content = bar.counted(on_computer.read(entry)) if entry.is_file else ()
            return replace(_keeping_mode(entry, present.get(path)), owner=owner), content

        return on_phone.members(batch, present, describe)

    def _download(self, target: Path) -> None:
        download, where = self._plan_download(target), shown(str(target))
        self._confirm(download.plan, where)
        with ExitStack() as pause:
            if download.plan.sent and self._may_be_written:
                download = self._pause(pause, download, target)
            plan = download.plan
            with self._sending(plan, where) as bar, on_computer.reporting_errors(target):
                download.folder.mkdir(parents=True, exist_ok=True)
                self._receive(download.source, download.folder, plan.sent, download.present, bar)
                # Only the end of the pause shows whether the files fit together.
                pause.close()

    @property
    def _may_be_written(self) -> bool:
        # Before Linux 5.10, only the pause keeps a container from redirecting a read with a link.
        return bool(self.copy.users) and not is_release(self.request.volume)

    def _pause(self, pause: ExitStack, confirmed: _Download, target: Path) -> _Download:
        """Pauses the volume's services until ``pause`` closes. Returns the plan for the files that
        they have written until then."""
        volume, first = self.request.volume, confirmed.plan
        self.echo(f"pausing {', '.join(sorted(self.copy.users))} during the copy")
        seconds = first.size // _MB + (first.equal + len(first.sent)) // _FILES_PER_SECOND
        pause.enter_context(volume_files.paused(self.session, volume, seconds))
        download = self._plan_download(target)
        # A file that was equal a moment ago needs no consent: it is only a copy.
        if unseen := {*download.plan.replaced} - confirmed.present.keys():
            self._confirm(replace(download.plan, replaced=unseen, left_out=()), shown(str(target)))
        return download

    def _plan_download(self, target: Path) -> _Download:
        listing = self._listing(on_phone.ALL_LEVELS)
        folder, wanted = self._wanted_here(listing.tree, target)
        with on_computer.reporting_errors(target):
            present = on_computer.existing(folder, wanted)
            nearest = next(ancestor for ancestor in (folder, *folder.parents) if ancestor.exists())
            if not nearest.is_dir():
                raise OperationError(
                    f"{shown(str(nearest))} is a file; name a folder as the target"
                )
            free = shutil.disk_usage(nearest).free
        plan = compare(wanted, present)
        for path in plan.replaced:
            _refuse_old_journal(path, present[path], wanted)
        _check_room(plan, plan.disk_needed(_LOCAL_BLOCK), free, shown(str(target)), "make room")
        return _Download(source=listing.folder, folder=folder, present=present, plan=plan)

    def _wanted_here(self, tree: Tree, target: Path) -> tuple[Path, Tree]:
        """Returns the local target folder, and the files to download by their paths in it."""
        path, only = self.request.path, self.request.only
        # With the volume's KEEP_FILE, the local folder would count as missing.
        tree = {
            name: tree[name] for name in tree if name != KEEP_FILE and (name in only or not only)
        }
        if path not in tree:
            raise NoSuchPathError(f"{self.request.volume} has no file or folder /{shown(path)}")
        if tree[path].is_folder:
            start = f"{path}/" if path else ""
            below = (name for name in tree if name and name.startswith(start))
            return target, {name.removeprefix(start): tree[name] for name in below}
        if self.request.into_folder or posixpath.isdir(target):
            target /= posixpath.basename(path)
        beside = self._beside()
        journals = {target.name + end: beside.get(path + end) for end in databases.JOURNALS}
        files = {name: file for name, file in journals.items() if file and file.is_file}
        return target.parent, {target.name: tree[path], **files}

    def _beside(self) -> Tree:
        """Lists the folder of the requested file, where a database has its journals."""
        folder = posixpath.dirname(self.request.path)
        return on_phone.listing(self.session, self.request.volume, folder, 1).tree

    def _receive(
        self, source: str, folder: Path, sent: Tree, present: Tree, bar: ByteCounter
    ) -> None:
        def write(path: str, entry: FileEntry, content: Iterable[bytes]) -> None:
            old, target = present.get(path), posixpath.join(folder, path)
            on_computer.write(target, _keeping_mode(entry, old), content, replaces=bool(old))

        def read_again(path: str) -> Iterator[bytes]:
            return on_computer.read(on_computer.entry_of(folder / path))

        for path, entry in sent.items():
            if entry.is_folder:
                (folder / path).mkdir(entry.permissions)
        files = {path: entry for path, entry in sent.items() if entry.is_file}
        for batch in batches(files, math.inf, _DOWNLOAD_FILES):
            with closing(on_phone.get(self.session, source, batch, read_again)) as arriving:
                for path, entry, content in arriving:
                    write(path, entry, bar.counted(content))
        for path, entry in sent.items():
            if entry.is_link:
                write(path, entry, ())

    def _listing(self, levels: int) -> on_phone.VolumeListing:
        volume, path = self.request.volume, self.request.path
        listing = on_phone.listing(self.session, volume, path, levels)
        for step in (*parents(path), path):
            if step in listing.tree and listing.tree[step].is_link:
                raise OperationError(
                    f"{volume}:/{shown(step)} is a link, and cloudlet follows no link in a volume; "
                    "write the path to which it points"
                )
        return listing

    def _confirm(self, plan: CopyPlan, where: str) -> None:
        self._warn_of_left_out(plan)
        if plan.replaced:
            confirm(
                f"These files in {where} have a different size or time. The copy replaces them "
                f"permanently:\n{listed(map(shown, sorted(plan.replaced)))}",
                yes=self.yes,
            )

    @contextmanager
    def _sending(self, plan: CopyPlan, where: str) -> Generator[ByteCounter]:
        bar = ByteCounter(what=self.request.volume, total=plan.size)
        try:
            with reporting(bar):
                yield bar
        except CloudletError as error:
            raise OperationError(
                f"{error}\nNo file is half written. The same command copies what is still missing"
            ) from None
        self._report(plan, bar, where)

    def _warn_of_left_out(self, plan: CopyPlan) -> None:
        if plan.left_out:
            self.echo(f"warning: the copy leaves out:\n{listed(plan.left_out)}")

    def _report(self, plan: CopyPlan, bar: ByteCounter, where: str) -> None:
        files = count_of(sum(not entry.is_folder for entry in plan.sent.values()), "file")
        equal = f"; {count_of(plan.equal, 'file')} needed no copy" if plan.equal else ""
        self.echo(f"copied {files} with {format_size(bar.done)} to {where}{equal}")


def _refuse_old_journal(path: str, old: FileEntry, wanted: Tree) -> None:
    for end, journal in on_computer.journals_of(old).items():
        if journal.size and path + end not in wanted:
            raise OperationError(
                f"{shown(journal.origin)} belongs to the database that this copy replaces, and "
                "would damage the new one; copy into an empty folder"
            )


def _check_room(plan: CopyPlan, needed: int, free: int, where: str, remedy: str) -> None:
    if plan.sent and needed > free:
        raise OperationError(
            f"{where} has only {format_size(free)} free, but the copy needs {format_size(needed)}; "
            f"{remedy}, or copy fewer files"
        )


def _keeping_mode(entry: FileEntry, old: FileEntry | None) -> FileEntry:
    """Gives the entry the mode of the file that it replaces, so access rights do not change."""
    return replace(entry, mode=old.mode) if old and old.is_file and entry.is_file else entry
