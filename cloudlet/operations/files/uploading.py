"""Copies files into a volume. Whatever writes to the volume stops before a file is replaced."""

import posixpath
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.prompts import confirm
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.batching import batches
from components.base.relative_paths import parents
from components.project.hints import hint
from components.storage.files import databases, on_phone
from components.storage.files.entries import ROOT_USER, FileEntry, Tree, listed, shown
from components.storage.files.on_phone import VolumeListing
from components.storage.volumes import replacing
from components.storage.volumes.replacing import SPARE_MB, STORE_SPARE_MB

from . import container_paths, on_computer, redis_files
from .place import CopyTarget
from .plan import CopyPlan, compare, owner_for
from .transfer import Transfer, check_room, keeping_rights, resumable

_MB = 1024 * 1024
# The size of one transfer command. A broken connection loses at most two batches.
BATCH_BYTES = 64 * _MB
BATCH_FILES = 2000


@dataclass(frozen=True, kw_only=True)
class Upload(Transfer):
    """One run of `cp` towards a volume. ``while_stopped`` calls a function while the volume's
    services are stopped. ``replace_volume`` is called with the size of the volume's new contents,
    and a function that writes them to a staging folder on the phone."""

    target: CopyTarget
    while_stopped: Callable[[Callable[[], None]], None]
    replace_volume: Callable[[int, Callable[[], None]], None]

    def run(self) -> None:
        source = on_computer.resolved(self.request.local)
        with on_computer.reporting_errors(source):
            top = on_computer.entry_of(source)
        path, listing = self._look(top)
        if note := container_paths.check_upload(self.request, self.target.services, listing.tree):
            self.echo(note)
        wanted = _wanted(source, top, path)
        plan = compare(wanted, listing.tree)
        owner = owner_for(path, listing.tree, self._user)
        if self.target.user is None and owner == ROOT_USER:
            self.echo(
                "warning: no manager answers, so the user of the volume's services is unknown, and "
                "new files belong to root. A service with a different user cannot change them"
            )
        # After an interruption, the files may be equal although the services are still stopped.
        is_interrupted = self.target.is_interrupted
        wanted, database = self._database(
            wanted, listing.tree, wanted if is_interrupted else plan.sent
        )
        if database:
            self._replace_database(database, wanted, listing, owner)
            return
        if plan.replaced:
            listing = replace(listing, free=on_phone.drop_overwrites(self.session, listing.folder))
        self._check_room(plan, listing)
        if (plan.replaced and self.target.has_writer) or (
            is_interrupted and (plan.replaced or plan.equal)
        ):
            self._replace_files(plan, wanted, listing, owner, lambda: self._look(top)[1])
            return
        self._confirm(plan, self._where)
        with self._sending(plan, self._where) as bar:
            if self.target.is_only_read:
                # Such files need not fit together, so an interrupted copy keeps what it has sent.
                self._put(listing.folder, plan.sent, wanted, listing, owner, bar)
            else:
                self._put_together(plan.sent, wanted, listing, owner, bar)

    @property
    def _user(self) -> str:
        return self.target.user or ROOT_USER

    @property
    def _where(self) -> str:
        return f"{self.request.volume} on {self.target.copy.phone}"

    def _look(self, top: FileEntry) -> tuple[str, VolumeListing]:
        """Returns the source's path in the volume, and what the volume has around it."""
        volume, path = self.request.volume, self.request.path
        listing = self._listing(volume, on_phone.ALL_LEVELS if top.is_folder else 1)
        if top.is_folder:
            return path, listing
        is_folder = path in listing.tree and listing.tree[path].is_folder
        if keeps_name := is_folder or self.request.into_folder:
            path = posixpath.join(path, posixpath.basename(posixpath.abspath(self.request.local)))
        folder, is_of_redis = posixpath.dirname(path), path.endswith(redis_files.SUFFIXES)
        if is_of_redis or not keeps_name:
            levels = redis_files.LEVELS if is_of_redis else 1
            beside = on_phone.listing(self.session, volume, folder, levels).tree
            listing = replace(listing, tree={**beside, **listing.tree})
        if keeps_name and redis_files.is_ignored(path, listing.tree):
            loaded = posixpath.join(folder, redis_files.SNAPSHOT)
            raise OperationError(
                f"Redis would not load {shown(path)}. To replace its keys, write "
                f"{volume}:/{shown(loaded)} as the target; to only store the file, write "
                f"{volume}:/{shown(path)}"
            )
        return path, listing

    def _database(
        self, wanted: Tree, present: Tree, sent: Collection[str]
    ) -> tuple[Tree, set[str]]:
        """Returns all that is to be written, and the paths of the databases that it replaces."""
        paths = databases.replaced_paths(wanted, present, sent, on_computer.is_sqlite)
        wanted, of_redis = redis_files.with_logs(wanted, present, sent)
        # A server that has not saved yet has no file.
        if self.target.has_writer or of_redis & present.keys():
            paths |= of_redis
        return wanted, paths

    def _check_room(self, plan: CopyPlan, listing: VolumeListing) -> None:
        stack = self.target.copy.stack
        spare = (STORE_SPARE_MB if stack else SPARE_MB) * _MB
        remedy = (
            f"raise stacks.{stack}.failoverSize and run `{hint('up')}`" if stack else "make room"
        )
        check_room(plan, plan.disk_needed(listing.block) + spare, listing.free, self._where, remedy)

    def _replace_files(
        self,
        plan: CopyPlan,
        wanted: Tree,
        listing: VolumeListing,
        owner: str,
        look_again: Callable[[], VolumeListing],
    ) -> None:
        """Replaces files while the services are stopped, as any file may be a part of a database.
        The new files go first, so that a large copy causes only a short stop."""
        self._warn(plan)
        if plan.replaced:
            confirm(
                f"These files in {self._where} have a different size or time. The copy stops the "
                "volume's services, and permanently replaces these and any other of its files that "
                f"differs by then:\n{listed(map(shown, sorted(plan.replaced)))}",
                yes=self.yes,
            )
        bar, sent = ByteCounter(what=self.request.volume, total=plan.size), dict(plan.sent)
        if new := {path: entry for path, entry in sent.items() if path not in plan.replaced}:
            with resumable(), reporting(bar):
                self._put(listing.folder, new, wanted, listing, owner, bar)

        def replace_the_rest() -> None:
            # A service may have written to any file until it stopped.
            now = look_again()
            rest = compare(wanted, now.tree).sent
            sent.update(rest)
            with reporting(bar):
                self._put_together(rest, wanted, now, owner, bar)

        self.while_stopped(replace_the_rest)
        equal = plan.equal - sum(
            not sent[path].is_folder for path in sent.keys() - plan.sent.keys()
        )
        self._report(replace(plan, sent=sent, equal=equal), bar, self._where)

    def _replace_database(
        self, database: Collection[str], wanted: Tree, listing: VolumeListing, owner: str
    ) -> None:
        """Replaces a database's files in a temporary copy, which then replaces the volume."""
        host, volume = self.session.host, self.request.volume
        plan = compare(
            wanted, {key: file for key, file in listing.tree.items() if key not in database}
        )
        removed = databases.outermost(database)
        old = [path for path in removed if path in listing.tree] or removed
        self._warn(plan)
        confirm(
            f"The copy replaces a database in {self._where}. So it stops the volume's services, "
            "sets a copy of the whole volume aside, and replaces or removes:\n"
            + listed(map(shown, (*old, *sorted(plan.replaced)))),
            yes=self.yes,
        )
        bar = ByteCounter(what=volume, total=plan.size)

        def stage() -> None:
            # A service may have added database files before it stopped.
            now = on_phone.listing(self.session, volume, "")
            late = databases.replaced_paths(wanted, now.tree, plan.sent, on_computer.is_sqlite)
            replacing.stage_copy(host, volume, volume)
            on_phone.remove(self.session, listing.staged, databases.outermost({*database, *late}))
            with reporting(bar):
                self._put(listing.staged, plan.sent, wanted, now, owner, bar)

        self.replace_volume(
            replacing.room(host, volume).used + plan.disk_needed(listing.block), stage
        )
        self._report(plan, bar, self._where)

    def _put_together(
        self, sent: Tree, wanted: Tree, old: VolumeListing, owner: str, bar: ByteCounter
    ) -> None:
        """Writes the new files, and then replaces the others in one step."""
        replaced = {path: entry for path, entry in sent.items() if path in old.tree}
        new = {path: entry for path, entry in sent.items() if path not in replaced}
        self._put(old.folder, new, wanted, old, owner, bar)
        if replaced:
            on_phone.overwrite(
                self.session,
                old.folder,
                lambda staged: self._put(staged, replaced, wanted, old, owner, bar),
            )

    def _put(
        self,
        folder: str,
        sent: Tree,
        wanted: Tree,
        old: VolumeListing,
        owner: str,
        bar: ByteCounter,
    ) -> None:
        """Writes ``sent`` into the phone's ``folder``. Overwritten files have the rights of those
        in ``old``. ``owner`` gets the links."""
        overwritten = {
            path: old.tree[path] for path in sent if path in old.tree and old.tree[path].is_file
        }
        overwritten = on_phone.with_acls(self.session, old.folder, overwritten)
        sent = {
            path: keeping_rights(on_computer.with_acls(entry), overwritten.get(path))
            for path, entry in sent.items()
        }
        self._note_lost_bits(sent)

        def describe(path: str) -> tuple[FileEntry, Iterable[bytes]]:
            content = bar.counted(on_computer.read(wanted[path])) if wanted[path].is_file else ()
            entry = sent.get(path) or wanted[path]
            return replace(entry, owner=owner_for(path, old.tree, self._user)), content

        parts = [*batches(sent, BATCH_BYTES, BATCH_FILES)]
        members = (on_phone.members(batch, old.tree, describe) for batch in parts)
        on_phone.put(self.session, folder, members, owner)
        # A later batch has changed the time of such a new folder.
        refilled = {
            above for batch in parts for above in {*map(posixpath.dirname, batch)} - batch.keys()
        }
        if times := {path: sent[path].modified for path in refilled & sent.keys()}:
            on_phone.set_times(self.session, folder, times)


def _wanted(source: Path, top: FileEntry, path: str) -> Tree:
    """Returns the source's files by their paths in the volume, with the folders above them."""
    with on_computer.reporting_errors(source):
        below = on_computer.walk(source) if top.is_folder else {}
        journals = on_computer.journals_of(top)
    return {
        **dict.fromkeys(parents(path), FileEntry(modified=int(time.time()))),
        path: top,
        **{posixpath.join(path, name): entry for name, entry in below.items()},
        **{path + end: entry for end, entry in journals.items()},
    }
