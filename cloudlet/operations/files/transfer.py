"""What both directions of `cp` share: listing, asking and reporting."""

import posixpath
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, replace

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
    """One run of `cp`, in either direction."""

    session: Session
    request: CopyRequest
    echo: Callable[[str], None]
    yes: bool

    def _beside(self, source: str) -> Tree:
        """Lists the folder of the requested file, where a database has its journals."""
        folder = posixpath.dirname(self.request.path)
        return on_phone.listing(self.session, source, folder, 1).tree

    def _listing(self, source: str, levels: int) -> on_phone.VolumeListing:
        """Lists the requested path in ``source``, which is a volume or a folder of the phone."""
        volume, path = self.request.volume, self.request.path
        listing = on_phone.listing(self.session, source, path, levels)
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
                f"{error}\nNo file is half written, but one that was in use may be inconsistent. "
                "The same command copies what is still missing"
            ) from None
        self._report(plan, bar, where)

    def _warn_of_left_out(self, plan: CopyPlan) -> None:
        if plan.left_out:
            self.echo(f"warning: the copy leaves out:\n{listed(plan.left_out)}")

    def _report(self, plan: CopyPlan, bar: ByteCounter, where: str) -> None:
        files = count_of(sum(not entry.is_folder for entry in plan.sent.values()), "file")
        equal = f"; {count_of(plan.equal, 'file')} needed no copy" if plan.equal else ""
        self.echo(f"copied {files} with {format_size(bar.done)} to {where}{equal}")


def check_room(plan: CopyPlan, needed: int, free: int, where: str, remedy: str) -> None:
    """Raises OperationError if the plan sends something, and needs more bytes than are free."""
    if plan.sent and needed > free:
        raise OperationError(
            f"{where} has only {format_size(free)} free, but the copy needs {format_size(needed)}; "
            f"{remedy}, or copy fewer files"
        )


def keeping_mode(entry: FileEntry, old: FileEntry | None) -> FileEntry:
    """Gives the entry the mode of the file that it replaces, so access rights do not change."""
    return replace(entry, mode=old.mode) if old and old.is_file and entry.is_file else entry
