"""Copies a file or folder into or out of a volume, skipping files that are unchanged."""

import posixpath
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import in_place, open_updates
from cloudlet.operations.volumes.delete import NoSuchVolumeError
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.batching import batches
from components.base.relative_paths import parents
from components.compose.folders.data_folders import is_release
from components.project.folder import lab_folder
from components.project.hints import hint
from components.remote.ssh import connect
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
from .downloading import Download
from .plan import ROOT_USER, compare, owner_for
from .transfer import Transfer, check_room, keeping_mode

_MB = 1024 * 1024
# The size of one transfer command. A broken connection loses at most two batches.
BATCH_BYTES = 64 * _MB
BATCH_FILES = 2000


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
    # Without a manager, `cp` works all the same.
    if request.is_upload and location.user is not None:
        open_updates.end(lab, [request.volume], echo, insists=False)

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
class FileCopy(Transfer):
    """One run of `cp`. ``user`` is the ``user:group`` of the volume's services, if known.
    ``is_interrupted`` is set if an earlier command left them stopped. ``replace_volume`` is called
    with the size of the volume's new contents, and a function that writes them to a staging folder
    on the phone."""

    copy: Copy
    user: str | None
    is_interrupted: bool
    replace_volume: Callable[[int, Callable[[], None]], None]

    def run(self) -> None:
        if self.request.is_upload:
            self._upload(on_computer.resolved(self.request.local))
            return
        download = Download(
            session=self.session, request=self.request, echo=self.echo, yes=self.yes
        )
        if self.copy.users and not is_release(self.request.volume):
            download.run_in_use()
        else:
            download.run(self.request.volume)

    def _upload(self, source: Path) -> None:
        with on_computer.reporting_errors(source):
            top = on_computer.entry_of(source)
            below = on_computer.walk(source) if top.is_folder else {}
            journals = on_computer.journals_of(top)
        listing = self._listing(self.request.volume, on_phone.ALL_LEVELS if top.is_folder else 1)
        path = self.request.path
        is_folder = path in listing.tree and listing.tree[path].is_folder
        if not top.is_folder and (is_folder or self.request.into_folder):
            path = posixpath.join(path, posixpath.basename(posixpath.abspath(self.request.local)))
        elif not top.is_folder:
            listing = replace(listing, tree={**self._beside(self.request.volume), **listing.tree})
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
        check_room(plan, plan.disk_needed(listing.block) + spare, listing.free, where, remedy)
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
            return replace(keeping_mode(entry, present.get(path)), owner=owner), content

        return on_phone.members(batch, present, describe)
