"""Decides which files `cp` sends, overwrites and skips. Does no I/O."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import dropwhile

from cloudlet.operations.errors import OperationError
from components.base.relative_paths import parents
from components.storage.files.entries import ROOT_USER, FileEntry, Tree, listed, shown


@dataclass(frozen=True, kw_only=True)
class CopyPlan:
    """What `cp` will do. ``sent`` has the files to transfer, each after its folder. ``replaced``
    has those that exist in the target. ``left_out`` has a message for each skipped path."""

    sent: Tree
    replaced: Collection[str]
    equal: int
    left_out: Sequence[str]

    @property
    def size(self) -> int:
        return sum(entry.size for entry in self.sent.values())

    @property
    def outward_links(self) -> list[str]:
        """A line for each link that is sent, and may point to something that is not."""
        return [
            f"{shown(path)} -> {shown(entry.link)}"
            for path, entry in self.sent.items()
            if entry.is_link and _leads_out(path, entry.link)
        ]

    def disk_needed(self, block: int) -> int:
        """Returns the free bytes that the target disk needs. Overwritten files are not subtracted,
        because each stays until its replacement is complete."""
        return self.size + block * len(self.sent)


def compare(wanted: Tree, present: Tree) -> CopyPlan:
    """Plans the transfer. Raises OperationError if a path is a folder on only one side."""
    sent: dict[str, FileEntry] = {}
    left_out: list[str] = []
    clashes: list[str] = []
    equal = 0
    for path, entry in sorted(wanted.items()):
        old = present.get(path)
        if not (entry.is_file or entry.is_folder or entry.is_link):
            left_out.append(f"{shown(path)}: it is a socket, a pipe or a device")
        elif old and old.is_folder != entry.is_folder:
            clashes.append(shown(path))
        elif not old or not _is_equal(entry, old):
            sent[path] = entry
        elif not entry.is_folder:
            equal += 1
    if clashes:
        raise OperationError(
            "Nothing was copied, because these are folders on one side, and files or links on the "
            f"other. Rename them, or choose a different target:\n{listed(clashes)}"
        )
    return CopyPlan(
        sent=sent, replaced=sent.keys() & present.keys(), equal=equal, left_out=left_out
    )


def _is_equal(entry: FileEntry, old: FileEntry) -> bool:
    if entry.is_file:
        return old.is_file and (entry.size, entry.modified) == (old.size, old.modified)
    return entry.link == old.link


def _leads_out(path: str, link: str) -> bool:
    """Returns whether the symlink at ``path`` may point outside the copied folder. A `..` after a
    name in its target ``link`` counts as outside, because that name may be a symlink, too."""
    parts = [part for part in link.split("/") if part not in ("", ".")]
    names = [*dropwhile(lambda part: part == "..", parts)]
    return link.startswith("/") or ".." in names or len(parts) - len(names) > path.count("/")


def owner_for(path: str, present: Tree, service_user: str) -> str:
    """Returns the owner for an uploaded file: that of the file it overwrites, or else of its
    nearest existing folder. If root owns that folder, returns ``service_user``, because root may be
    only Docker's default owner for a volume whose mount point is missing from the image."""
    if path in present and not present[path].is_folder:
        return present[path].owner
    nearest = next(
        ancestor for ancestor in (path, *reversed(parents(path)), "") if ancestor in present
    )
    owner = present[nearest].owner
    return service_user if owner == ROOT_USER else owner
