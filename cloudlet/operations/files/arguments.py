"""Reads the two arguments of `cp`."""

import re
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from components.project.hints import copy_hint

_IN_VOLUME = re.compile(r"([A-Za-z0-9][A-Za-z0-9_.-]*):(.*)", re.DOTALL)
_NOT_UTF8 = re.compile("[\ud800-\udfff]")


@dataclass(frozen=True, kw_only=True)
class CopyRequest:
    """The arguments of `cp`. ``path`` is inside ``volume``, without outer slashes; ``local`` is on
    the user's computer. ``into_folder`` is set if the target ended with a slash."""

    volume: str
    path: str
    local: str
    is_upload: bool
    into_folder: bool
    is_absolute: bool = False
    """Whether the path was written as /a, and so may be meant as a container's, unlike ./a."""
    only: frozenset[str] = frozenset()
    """Limits a download to these paths of the volume."""


def parse(source: str, target: str) -> CopyRequest:
    """Parses `cp`'s arguments. Raises OperationError unless exactly one is ``VOLUME:PATH``."""
    example = f"as in `{copy_hint('~/Music', 'navidrome_music:/')}`"
    if not source or not target:
        raise OperationError(f"name a source and a target, {example}")
    sides = [match for word in (source, target) if (match := _IN_VOLUME.fullmatch(word))]
    if not sides:
        raise OperationError(f"write the source or the target as VOLUME:PATH, {example}")
    if len(sides) > 1:
        raise OperationError(
            "the source and the target are both volumes; copy through a folder of your computer. "
            "Write ./ before a file of your computer that has a colon in its name"
        )
    volume, path = sides[0].groups()
    parts = [part for part in path.split("/") if part not in ("", ".")]
    if ".." in parts:
        raise OperationError(f"the path in {volume} has `..`; write it from the volume's top")
    if _NOT_UTF8.search(path):
        raise OperationError(f"the path in {volume} is not UTF-8; copy the folder above it")
    is_upload = sides[0].string == target
    return CopyRequest(
        volume=volume,
        path="/".join(parts),
        local=source if is_upload else target,
        is_upload=is_upload,
        into_folder=target.endswith("/"),
        is_absolute=path.startswith("/"),
    )
