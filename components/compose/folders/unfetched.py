"""Refuses to send what a git clone has in place of a mounted path's content."""

import posixpath
from collections.abc import Collection, Iterator
from contextlib import suppress

from components.base import missing_content
from components.base.relative_paths import parents
from components.compose.node import YamlNode
from components.compose.translation.disk import Disk, DiskEntry, GitError, normalize_path, shown
from components.project import submodules

from . import listing

# SOPS writes its mark at the end, so files of up to this size are read whole.
_SOPS_BYTES = 64 * 1024
_MAX_MESSAGES = 3


def check_content(
    disk: Disk, path: str, place: YamlNode, hidden: Collection[str] = (), *, is_all: bool = False
) -> bool:
    """Reports the empty submodules, LFS pointers and encrypted files of a path, apart from the
    ``hidden`` paths. Returns whether it may be sent. Raises OSError.

    Unless ``is_all``, only those files of a folder are checked that git tracks, because the others
    may be many, or an application's data. Only their start is read.
    """
    empty = (folder for folder in disk.empty_submodules(path) if not _is_hidden(folder, hidden))
    missing = [f"{shown(folder)} {submodules.EMPTY}" for folder in empty]
    encrypted: list[str] = []
    for file in _candidates(disk, path, hidden, is_all=is_all):
        size = _SOPS_BYTES if is_all and file.size <= _SOPS_BYTES else missing_content.START_BYTES
        # The step that sends a file reports it if it is unreadable.
        with suppress(PermissionError):
            start = disk.read_start(file.path, size)
            if why := missing_content.why_missing(start):
                missing.append(f"{shown(file.path)} {why}")
            elif why := missing_content.why_encrypted(start):
                encrypted.append(f"{shown(file.path)} {why}, unless the service decrypts it")
    for line in missing[:_MAX_MESSAGES]:
        place.report.problem(place.path, line)
    for line in encrypted[:_MAX_MESSAGES]:
        place.warn(line)
    return not missing


def _candidates(
    disk: Disk, path: str, hidden: Collection[str], *, is_all: bool
) -> Iterator[DiskEntry]:
    top = disk.look(path)
    if top is None or top.kind == "file":
        yield from [top] if top else []
        return
    tracked = None if is_all else _tracked(disk, path)
    if tracked is None:
        files = listing.content(disk, path, hidden)
    else:
        files = listing.content_among(disk, path, tracked - {*hidden}) if tracked else ()
    with suppress(PermissionError):
        yield from (file for _, file in files if file.size)


def _tracked(disk: Disk, path: str) -> set[str] | None:
    """Returns the files that git tracks in a folder, and their folders; None if git fails."""
    try:
        names = disk.tracked(path)
    except GitError:
        return None
    return {normalize_path(path, f"./{each}") for name in names for each in (name, *parents(name))}


def _is_hidden(path: str, hidden: Collection[str]) -> bool:
    return any(posixpath.normpath(above) in hidden for above in (path, *parents(path)))
