"""Collects the facts from which ``folder_roles.py`` chooses a mounted path's role."""

import posixpath
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import islice

from components.compose.data_folders import ROLE, FolderRole, KnownFolder
from components.compose.node import YamlNode

from . import folder_kinds
from .disk import Disk, DiskEntry
from .folder_roles import FolderFacts
from .imports import has_live_data, shown
from .nodes import Keys, entries, items, text
from .packing import MAX_FILES, content, fits, is_of_database


@dataclass(frozen=True, kw_only=True)
class PathUse:
    """One bind mount of a path by a service. ``writable`` means an explicit ``rw``."""

    service: Keys
    target: str
    place: YamlNode
    read_only: bool
    writable: bool = False
    role: FolderRole | None = None
    is_awaited: bool = False
    """Another service waits until this one has ended."""


def of_mounts(path: str, uses: Sequence[PathUse], known: KnownFolder) -> FolderFacts:
    """Returns what the compose file says about a path."""
    chosen = {use.role for use in uses if use.role}
    if len(chosen) > 1:
        uses[0].place.problem(f"the mounts of {shown(path)} differ in {ROLE}; write one role")
    builds = (entries(use.service, "build") for use in uses if "build" in use.service)
    return FolderFacts(
        chosen=min(chosen, default=None),
        known=known,
        has_files=False,
        is_written=not all(use.read_only for use in uses),
        is_code=any((text(it, "context") or ".") == path for it in builds),
        is_named_data=folder_kinds.is_named_data(path, *(use.target for use in uses)),
        invites_writes=any(map(_seems_to_write, uses)),
        has_setup=any(_runs_once(it) for it in uses if not it.read_only),
        tasks=sum({id(use.service): _replicas(use.service) for use in uses}.values()),
    )


def _seems_to_write(use: PathUse) -> bool:
    words = (it.scalar() for key in ("entrypoint", "command") for it in items(use.service, key))
    redirects = re.search(rf">\s*{re.escape(use.target)}/", " ".join(words))
    return use.writable or bool(redirects)


def _runs_once(use: PathUse) -> bool:
    policy = entries(entries(use.service, "deploy"), "restart_policy")
    return use.is_awaited or text(policy, "condition") == "none"


def _replicas(service: Keys) -> int:
    written = text(entries(service, "deploy"), "replicas")
    # `int` fails on thousands of digits. The parser of `deploy` refuses such a number later.
    return int(written) if written.isdecimal() and len(written) < 20 else 1


def with_content(
    facts: FolderFacts, disk: Disk, entry: DiskEntry, hidden: Collection[str]
) -> FolderFacts:
    """Adds what the path holds, without the ``hidden`` paths. Raises OSError or PackError."""
    facts = replace(
        facts,
        tracked=cache(partial(disk.tracked, entry.path)),
        is_ignored=partial(disk.is_ignored, entry.path),
    )
    if entry.kind == "file":
        # An empty file takes the place of an imported one.
        has_files = bool(entry.size) or (facts.chosen or facts.known.role) is not FolderRole.IMPORT
        own = {posixpath.basename(entry.path): entry}
        is_small = fits(disk, own)
        is_live = not is_small and has_live_data(disk, own)
        return replace(
            facts, has_files=has_files, fits=is_small, has_live_data=is_live, files=frozenset(own)
        )
    files: dict[str, DiskEntry] = {}
    for name, inner in islice(content(disk, entry.path, hidden), MAX_FILES + 1):
        if is_of_database(posixpath.basename(name)):
            return replace(facts, has_files=True, fits=False, has_database=True)
        files[name] = inner
    folders = {name for name, it in files.items() if it.kind == "folder"}
    names = frozenset(files.keys() - folders)
    is_guessed = not (facts.chosen or facts.known.role)
    return replace(
        facts,
        has_files=bool(files),
        fits=fits(disk, files),
        has_live_data=is_guessed and facts.is_written and has_live_data(disk, files),
        files=names,
        invites_writes=facts.invites_writes or folder_kinds.invites_writes(names, folders),
    )
