"""Finds folders that two stacks would share under Compose, and do not share on the phones."""

from collections.abc import Iterator, Mapping
from itertools import combinations
from pathlib import PurePosixPath

from components.compose.model import StackSpec
from components.compose.report import one_line

from .data_folders import is_release


def unshared_folders(stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Yields warnings for a folder that two stacks bind-mount, as each gets a separate volume.
    Both stacks get a warning, so that `cloudlet add` prints one for the stack that it adds."""
    folders = [
        (name, folder)
        for name, spec in stacks.items()
        for folder in spec.data_folders
        if folder.place
    ]
    for pair in combinations(folders, 2):
        ordered = sorted(
            pair,
            key=lambda use: (len(use[1].place), is_release(use[1].volume), not use[1].is_written),
        )
        (first, outer), (second, inner) = ordered
        is_nested = PurePosixPath(inner.place).is_relative_to(outer.place)
        is_written = any(
            folder.is_written and not is_release(folder.volume) for folder in (outer, inner)
        )
        if first == second or not is_nested or not is_written:
            continue
        for stack, folder, other in ((first, outer, second), (second, inner, first)):
            yield one_line(
                f"stacks.{stack}: {folder.path} is also mounted by the stack {other}, but each "
                f"stack gets its own volume, and never sees the other's files. To share them, "
                f"mount a volume with `name: {outer.volume}` and `external: true` in {second}"
            )
