"""What both directions of `cp` share: listing, asking and reporting."""

import stat
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.plural import count_of
from cloudlet.operations.prompts import confirm
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.errors import CloudletError
from components.base.relative_paths import parents
from components.base.sizes import format_size
from components.remote.ssh import Session
from components.storage.files import on_phone
from components.storage.files.entries import FileEntry, Tree, listed, shown

from .arguments import CopyRequest
from .plan import CopyPlan


@dataclass(frozen=True, kw_only=True)
class Transfer:
    """One run of `cp`, in either direction. ``losses`` says, by path, which rights a copied file
    lacks; the run then fails at its end."""

    session: Session
    request: CopyRequest
    echo: Callable[[str], None]
    yes: bool
    losses: dict[str, str] = field(default_factory=dict[str, str])

    def _listing(self, source: str, levels: int) -> on_phone.VolumeListing:
        """Lists the requested path in ``source``, which is a volume or a folder of the phone."""
        volume, path = self.request.volume, self.request.path
        listing = on_phone.listing(self.session, source, path, levels)
        for step in (*parents(path), path):
            if step in listing.tree and listing.tree[step].is_link:
                raise OperationError(
                    f"{volume}:/{shown(step)} is a link to {shown(listing.tree[step].link)}, and "
                    "cloudlet follows no link in a volume; write the path to which it points, or "
                    "copy the folder above it"
                )
        return listing

    def _confirm(self, plan: CopyPlan, where: str) -> None:
        self._warn(plan)
        if plan.replaced:
            confirm(
                f"These files in {where} have a different size or time. The copy replaces them "
                f"permanently:\n{listed(map(shown, sorted(plan.replaced)))}",
                yes=self.yes,
            )

    @contextmanager
    def _sending(self, plan: CopyPlan, where: str) -> Generator[ByteCounter]:
        bar = ByteCounter(what=self.request.volume, total=plan.size)
        with resumable(), reporting(bar):
            yield bar
        self._report(plan, bar, where)

    def _warn(self, plan: CopyPlan) -> None:
        if plan.left_out:
            self.echo(f"warning: the copy leaves out:\n{listed(plan.left_out)}")
        if links := plan.outward_links:
            self.echo(
                "note: these links are copied as they are, but may point outside of the copy:\n"
                + listed(links)
            )

    def _note_lost_bits(self, sent: Tree) -> None:
        for path, entry in sent.items():
            if entry.is_file and entry.copied_mode != stat.S_IMODE(entry.mode):
                self.losses[path] = (
                    f"it lacks the setuid or setgid of mode {stat.S_IMODE(entry.mode):o}, which "
                    "would grant the rights of the copy's owner; if you want that, use chmod"
                )

    def _report(self, plan: CopyPlan, bar: ByteCounter, where: str) -> None:
        files = count_of(sum(not entry.is_folder for entry in plan.sent.values()), "file")
        equal = f"; {count_of(plan.equal, 'file')} needed no copy" if plan.equal else ""
        self.echo(f"copied {files} with {format_size(bar.done)} to {where}{equal}")
        if self.losses:
            lines = (f"{shown(path)}: {loss}" for path, loss in sorted(self.losses.items()))
            raise OperationError(
                f"All files have arrived, but not all their rights:\n{listed(lines)}"
            )


@contextmanager
def resumable() -> Generator[None]:
    """Adds to an error of the block that the same command goes on where it has ended."""
    try:
        yield
    except CloudletError as error:
        raise OperationError(
            f"{error}\nNo file is half written, but one that was in use may be inconsistent. "
            "The same command copies what is still missing"
        ) from None


def check_room(plan: CopyPlan, needed: int, free: int, where: str, remedy: str) -> None:
    """Raises OperationError if the plan sends something, and needs more bytes than are free."""
    if plan.sent and needed > free:
        raise OperationError(
            f"{where} has only {format_size(free)} free, but the copy needs {format_size(needed)}; "
            f"{remedy}, or copy fewer files"
        )


def keeping_rights(entry: FileEntry, old: FileEntry | None) -> FileEntry:
    """Gives the entry the mode and the ACL of the file that it replaces."""
    if old and old.is_file and entry.is_file:
        return replace(entry, mode=old.mode, acls=old.acls)
    return entry
