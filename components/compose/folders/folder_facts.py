"""Collects the facts from which ``folder_roles.py`` chooses a mounted path's role."""

import posixpath
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import islice

from components.base.relative_paths import parents
from components.compose.node import YamlNode
from components.compose.translation.disk import Disk, DiskEntry, shown
from components.compose.translation.nodes import Keys, entries, text

from . import folder_kinds, listing
from .data_folders import ROLE, FolderRole, KnownFolder, WrittenMount
from .folder_roles import FolderFacts
from .packing import MAX_FILES, SQLITE_HEADER, fits, is_of_database


@dataclass(frozen=True, kw_only=True)
class PathUse:
    """One bind mount of a path by a service. ``writable`` means an explicit ``rw``."""

    service: Keys
    service_name: str
    target: str
    place: YamlNode
    read_only: bool
    writable: bool = False
    role: FolderRole | None = None
    subpath: str = ""
    """For a mount of only one file in the path: that file, relative to the path."""


def mount_for_role(uses: Sequence[PathUse]) -> WrittenMount:
    """Returns the mount at which the owner should write the folder's role."""
    use = next((use for use in uses if use.role), uses[0])
    return WrittenMount(
        file=use.place.report.source, key=use.place.path, target=use.target, read_only=use.read_only
    )


def of_mounts(path: str, uses: Sequence[PathUse], known: KnownFolder) -> FolderFacts:
    """Returns what the compose file says about a path."""
    chosen = {use.role for use in uses if use.role}
    if len(chosen) > 1:
        uses[0].place.problem(f"the mounts of {shown(path)} differ in {ROLE}; write one role")
    whole = [use for use in uses if not use.subpath]
    builds = (entries(use.service, "build") for use in whole if "build" in use.service)
    return FolderFacts(
        chosen=min(chosen, default=None),
        known=known,
        has_files=False,
        is_written=not all(use.read_only for use in uses),
        is_code=any((text(build, "context") or ".") == path for build in builds),
        is_named_data=folder_kinds.is_named_data(path, *(use.target for use in whole)),
    )


def with_content(
    facts: FolderFacts, disk: Disk, entry: DiskEntry, hidden: Collection[str]
) -> FolderFacts:
    """Adds what the path holds, without the ``hidden`` paths. Raises OSError or PackError."""
    if entry.kind == "file":
        files = {posixpath.basename(entry.path): entry}
        # An empty file takes the place of an imported one.
        has_files = bool(entry.size) or (facts.chosen or facts.known.role) is not FolderRole.IMPORT
        facts = replace(facts, is_file=True, has_files=has_files, fits=fits(disk, files))
    else:
        files, has_database = _first_files(disk, entry.path, hidden)
        is_small = not has_database and fits(disk, files)
        facts = replace(facts, has_files=bool(files), fits=is_small, has_database=has_database)
        if facts.known.is_inferred and is_small:
            compiled = listing.bytecode_of(disk, entry.path, hidden, files)
            facts = replace(facts, has_large_bytecode=not fits(disk, files | compiled))
    names = frozenset(name for name, file in files.items() if file.kind != "folder")
    ignored = cache(lambda: _ignored(disk, entry, names))
    folder = (posixpath.dirname(entry.path) or ".") if entry.kind == "file" else entry.path
    secrets = cache(lambda: {*disk.ignored_as_secret(folder, ignored())})
    facts = replace(
        facts,
        files=names,
        is_code=facts.is_code or (facts.fits and disk.is_template(entry.path)),
        tracked=cache(lambda: _tracked(disk, entry, hidden)),
        ignored=cache(lambda: ignored() - secrets()),
        secrets=secrets,
    )
    if not facts.is_new:
        return facts
    return replace(
        facts,
        has_sqlite=facts.is_written and not facts.has_database and _has_sqlite(disk, files),
        has_foreign_files=_has_foreign_files(disk, files),
    )


def _first_files(
    disk: Disk, path: str, hidden: Collection[str]
) -> tuple[dict[str, DiskEntry], bool]:
    """Returns as many entries as the rules look at, and whether they show a running database."""
    files: dict[str, DiskEntry] = {}
    has_database = False
    try:
        for name, entry in islice(listing.content(disk, path, hidden), MAX_FILES + 1):
            files[name] = entry
            if is_of_database(posixpath.basename(name)):
                has_database = True
    except PermissionError:
        # A database server keeps its folders private. The import says how to open them.
        if not has_database:
            raise
    return files, has_database


def _tracked(disk: Disk, entry: DiskEntry, hidden: Collection[str]) -> set[str]:
    """Returns the files that git tracks, without those of folders that are mounted separately."""
    inner = {path.removeprefix(f"{entry.path}/") for path in hidden if _is_below(path, entry.path)}
    names = disk.tracked(entry.path)
    sent = names if entry.kind == "file" else filter(listing.is_sent, names)
    return {name for name in sent if not _is_among(name, inner)}


def _ignored(disk: Disk, entry: DiskEntry, names: Collection[str]) -> set[str]:
    """Returns those of the listed ``names`` that git ignores."""
    ignored = {*disk.ignored(entry.path)}
    return {name for name in names if _is_among(name, ignored)}


def _is_among(name: str, paths: set[str]) -> bool:
    return not paths.isdisjoint([name, *parents(name)])


def _is_below(path: str, folder: str) -> bool:
    return path != folder and (folder == "." or path.startswith(f"{folder}/"))


def _has_sqlite(disk: Disk, files: Mapping[str, DiskEntry]) -> bool:
    # Another user's file may be unreadable.
    readable = (file for file in files.values() if file.size and not file.foreign_owner)
    return any(disk.read_start(file.path, len(SQLITE_HEADER)) == SQLITE_HEADER for file in readable)


def _has_foreign_files(disk: Disk, files: Mapping[str, DiskEntry]) -> bool:
    if not any(file.foreign_owner for file in files.values()):
        return False
    # In somebody else's checkout, as in CI, the code has a different owner, too.
    project = disk.look(".")
    is_elses_project = project is not None and not (project.is_own or project.is_roots)
    return not (is_elses_project and any(map(folder_kinds.is_source, files)))
