"""Lists the files of a mirrored folder with the checksums and owners that they get on a phone."""

import hashlib
from collections.abc import Callable, Mapping
from itertools import chain
from pathlib import PurePosixPath

from components.compose.translation.disk import Disk, DiskEntry
from components.compose.translation.draft import Draft

from .data_folders import DataFolder, FileContent, MirroredFile
from .filler import give_to_root
from .packing import PackError

_FOR_WRITERS = (
    "writable mounts whose files belong to root on your computer, and to the user 1000 on the "
    "phones"
)
_EMPTY = FileContent(checksum=hashlib.sha256().hexdigest(), data=b"")


def of_root(files: Mapping[str, DiskEntry], *, is_for_root: bool) -> list[str]:
    """Returns the names of the files that stay root's on the phone.

    If root itself runs cloudlet, as in CI, every checked-out file is root's. Such a file counts
    only with ``is_for_root``: no service writes it, or names a different user.
    """
    return [
        name for name, file in files.items() if file.is_roots and (is_for_root or not file.is_own)
    ]


def keep_roots(draft: Draft, folder: DataFolder, files: Mapping[str, DiskEntry]) -> str:
    """Returns the end of a filler's script that leaves root's ``files`` to root."""
    roots = of_root(files, is_for_root=_is_for_root(folder))
    if not roots and not folder.user and any(file.is_roots for file in files.values()):
        draft.note(_FOR_WRITERS, folder.path)
    end = give_to_root(roots, files)
    if any(files[name].is_own for name in roots):
        # The plan must not depend on who runs cloudlet.
        draft.filler_ends[folder.volume] = end
        return ""
    return end


def _is_for_root(folder: DataFolder) -> bool:
    return not folder.is_written and not folder.user


def describe(
    disk: Disk, folder: DataFolder, entries: Callable[[], Mapping[str, DiskEntry]], owner: str
) -> dict[str, MirroredFile]:
    """Describes the folder's ``entries``. Raises PackError or OSError."""
    files = entries()
    roots = {*of_root(files, is_for_root=_is_for_root(folder))}
    # A mount point may lack its folders.
    above = (PurePosixPath(name).parents for name, file in files.items() if not file.path)
    folders = dict.fromkeys([".", *map(str, chain(*above))], DiskEntry(path="", kind="folder"))
    if broken := [name for name in files if "\n" in name]:
        raise PackError(f"contains {broken[0]!r}, whose name has a line break; rename that file")
    owner = owner if ":" in owner else f"{owner}:0"
    contents = disk.contents(folder.volume, [file for file in files.values() if file.size])
    return {
        "" if name == "." else name: MirroredFile(
            kind=file.kind,
            mode=file.sent_mode,
            owner="0:0" if name in roots else owner,
            link=file.link,
            content=contents.get(file.path, _EMPTY),
        )
        for name, file in sorted({**folders, **files}.items())
    }


def fingerprint(files: Mapping[str, MirroredFile]) -> bytes:
    """Returns bytes that only an edit changes: times and owners differ between checkouts."""
    return ascii(
        [(name, file.kind, file.mode, file.checksum) for name, file in files.items()]
    ).encode()
