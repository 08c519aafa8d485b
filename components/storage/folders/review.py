"""Checks the local files to import into volumes, offline, for the commands `add` and `preview`."""

import posixpath
import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from components.base.sizes import format_size
from components.compose import DataFolder, StackSpec
from components.compose.folders.data_folders import RELEASE_SUFFIX, ROLE
from components.compose.model import services_by_name
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config.paths import portable

from . import git_files, releases
from .source import Source, survey

_SERVERS = {"PG_VERSION": "PostgreSQL", "ibdata1": "MySQL or MariaDB", "WiredTiger": "MongoDB"}


@dataclass(kw_only=True)
class Review:
    """The errors and warnings about the local folders to import into volumes."""

    problems: list[str] = field(default_factory=list[str])
    warnings: list[str] = field(default_factory=list[str])


def review(specs: Mapping[str, StackSpec], root: Path) -> Review:
    """Checks each local folder that `up` copies over SSH. ``root`` is the lab's folder."""
    result = Review()
    every = [(name, folder) for name, spec in specs.items() for folder in spec.data_folders]
    mounted = {
        mount.source for _, service in services_by_name(specs).values() for mount in service.mounts
    }
    for stack, folder in every:
        plain = folder.volume.removesuffix(RELEASE_SUFFIX)
        if plain != folder.volume and plain in mounted:
            result.problems.append(
                f"stacks.{stack}: a service mounts {plain} by its name, which only a mirror fills; "
                f"write {ROLE}: mirror at the mount of {one_line(folder.path)}"
            )
        if removed := folder.deleted.keys() - folder.kept:
            result.warnings.append(releases.removal_note(folder, len(removed)))
        if folder.kept:
            result.warnings.append(one_line(f"stacks.{stack}: {releases.kept_warning(folder)}"))
        if not (folder.has_files and folder.needs_transfer):
            continue
        start = f"stacks.{stack}: {folder.path}"
        if root.resolve().is_relative_to(Path(folder.source or folder.place).resolve()):
            result.problems.append(
                f"{start} contains the lab's own files and keys; mount a folder that has only the "
                "service's data"
            )
            continue
        if not folder.source:
            continue
        source = survey(folder)
        if source.unreadable:
            result.problems.append(one_line(f"{start} {_unreadable(folder, source, root)}"))
        result.warnings += (
            one_line(f"{start} {warning}") for warning in _warnings(folder, source, root)
        )
    return result


def _unreadable(folder: DataFolder, source: Source, root: Path) -> str:
    first, *others = source.unreadable
    more = f" and {len(others)} more" if others else ""
    whole = shlex.quote(portable(Path(folder.source), root))
    return (
        f"cannot be copied, because your user cannot read {portable(source.folder / first, root)}"
        f"{more}; `sudo setfacl -R -m u:$USER:rX {whole}` allows that, and keeps the owners"
    )


def _warnings(folder: DataFolder, source: Source, root: Path) -> Iterator[str]:
    names = {posixpath.basename(name) for name in source.files}
    for server in (_SERVERS[name] for name in sorted(names & _SERVERS.keys())):
        yield (
            f"has the files of {server}, which may be unusable on a different kind of processor; "
            "if the old server's differs from the phone's, move the folder away, and import a "
            "dump. If `up` has already copied the folder, also mount one with a new name instead"
        )
    if source.special:
        yield f"has sockets, pipes or devices, which are not copied, such as {source.special[0]}"
    yield from _git_warnings(Path(folder.source), format_size(source.size), root)


def _git_warnings(path: Path, size: str, root: Path) -> Iterator[str]:
    # git does not store a symlink's target.
    if path.is_symlink():
        return
    try:
        is_ignored = git_files.is_ignored(path)
    except GitError as error:
        yield f"has {size} of data that git may not ignore; {error}"
        return
    if is_ignored is False:
        beside = portable(path.with_name(".gitignore"), root)
        yield (
            f"has {size} of data that git does not ignore; write /{path.name} into {beside} "
            "before you commit"
        )
