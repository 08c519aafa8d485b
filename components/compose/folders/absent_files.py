"""Decides which deployed files a mirror or a release keeps, although this computer lacks them."""

import hashlib
from collections.abc import Callable, Collection, Mapping

from components.base.relative_paths import parents
from components.compose.translation.disk import Disk, DiskEntry, GitError

from . import bytecode
from .data_folders import KnownFolder, MirroredFile, Versions, link_checksum

MAX_UNASKED_FILES = 10
MAX_UNASKED_BYTES = 100 * 1024**2
Files = Mapping[str, DiskEntry]


def to_keep(
    sizes: Mapping[str, int],
    deployed: Mapping[str, Collection[str]],
    files: Mapping[str, MirroredFile],
    had: Versions,
) -> tuple[set[str], set[str]]:
    """Returns the absent files whose ``deployed`` checksum this computer never ``had``, and those
    that it has deleted, if they are so many that it needs consent. ``sizes`` has all absent files,
    and ``files`` the folder's own."""
    sizes = {name: size for name, size in sizes.items() if not bytecode.is_bytecode(name)}
    deleted = {name for name in sizes if {*deployed.get(name, ())} & {*had.get(name, ())}}
    added = {file.checksum for name, file in files.items() if name not in deployed}
    # A renamed file is no loss.
    lost = {name for name in deleted if added.isdisjoint(deployed[name])}
    is_large = (
        len(lost) > MAX_UNASKED_FILES or sum(sizes[name] for name in lost) > MAX_UNASKED_BYTES
    )
    return sizes.keys() - deleted, lost if is_large else set()


def of_release(
    disk: Disk,
    path: str,
    files: Mapping[str, MirroredFile],
    deployed: Files,
    known: KnownFolder,
    warn: Callable[[GitError], None],
) -> tuple[Files, Versions]:
    """Returns the entries that a new version takes over, and the files that the user has deleted.
    A file that git's history has counts as deleted on every computer, unless git ignores it.
    If git fails, no file counts as deleted by a commit, and ``warn`` gets the error."""
    listed = {name: [_checksum(file)] for name, file in deployed.items() if file.kind != "folder"}
    gone = {name for name in listed if name not in files and not bytecode.is_bytecode(name)}
    try:
        removed = _removed_in_git(disk, path, {name: deployed[name] for name in gone})
    except GitError as error:
        warn(error)
        removed = set[str]()

    def may_stay(name: str) -> bool:
        if known.is_pruned:
            return False
        if any(files[above].kind != "folder" for above in parents(name) if above in files):
            # A file has taken the place of its folder.
            return False
        return name not in removed

    sizes = {name: deployed[name].size for name in gone if may_stay(name)}
    foreign, many = to_keep(sizes, listed, files, known.had)
    kept = foreign if known.may_remove_many else foreign | many
    names = kept.union(*map(parents, kept)) & deployed.keys()
    return {name: deployed[name] for name in names}, {name: listed[name] for name in gone - foreign}


def _removed_in_git(disk: Disk, path: str, gone: Files) -> set[str]:
    history = disk.committed(path) if gone else ()
    once = (name for name, entry in gone.items() if (name, _git_id(entry)) in history)
    # People take a file with a password out of git, and go on using it.
    return {name for name in once if not disk.is_ignored(f"{path}/{name}")}


def _checksum(entry: DiskEntry) -> str:
    return link_checksum(entry.link) if entry.link else hashlib.sha256(entry.data).hexdigest()


def _git_id(entry: DiskEntry) -> str:
    data = entry.data or entry.link.encode()
    return hashlib.sha1(b"blob %d\0%b" % (len(data), data), usedforsecurity=False).hexdigest()
