"""Lists a build's files with checksums, so that a plan can name the changed ones. Does no I/O.

Pulumi's state stores the list, so a large folder such as ``node_modules`` is only one line. Its
checksum is the sum of its files', so two lists compare even if only one of them has those files.
"""

import hashlib
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Final

from components.compose.report import one_line

MAX_LINES: Final = 500
MAX_NAMED: Final = 40
_CHECKSUM_BYTES: Final = 4
_MODULUS: Final = 256**_CHECKSUM_BYTES


def dump(contents: Mapping[str, bytes]) -> str:
    """Returns the list of these files, which are given by their path."""
    checksums = {one_line(path): _checksum(path, content) for path, content in contents.items()}
    lines = _merged(checksums, _large_folders(checksums))
    return "\n".join(f"{checksum:x} {path}" for path, checksum in sorted(lines.items()))


def changes(old: str, new: str) -> str:
    """Names the files in which two lists differ, the new ones first. A missing list names none."""
    if not old or not new:
        return ""
    sides = _parse(old), _parse(new)
    folders = {path for side in sides for path in side if path.endswith("/")}
    before, after = (_merged(side, folders) for side in sides)
    names = [
        *(f"{path} (new)" for path in sorted(after.keys() - before.keys())),
        *(path for path in sorted(after.keys() & before.keys()) if before[path] != after[path]),
        *(f"{path} (removed)" for path in sorted(before.keys() - after.keys())),
    ]
    if len(names) > MAX_NAMED:
        names[MAX_NAMED:] = [f"and {len(names) - MAX_NAMED} more"]
    return ", ".join(names)


def _checksum(path: str, content: bytes) -> int:
    digest = hashlib.sha256(f"{path}\0".encode(errors="surrogateescape") + content).digest()
    return int.from_bytes(digest[:_CHECKSUM_BYTES])


def _parse(text: str) -> dict[str, int]:
    checksums: dict[str, int] = {}
    for checksum, _, path in (line.partition(" ") for line in text.split("\n")):
        # Pulumi masks whatever equals a secret.
        with suppress(ValueError):
            checksums[path] = int(checksum, 16)
    return checksums


def _folders_of(path: str) -> Iterator[str]:
    """Yields the folders around a path, the outermost first, each with a slash at its end."""
    return (path[: at + 1] for at, letter in enumerate(path) if letter == "/")


def _merged(checksums: Mapping[str, int], folders: Collection[str]) -> dict[str, int]:
    """Replaces the content of each of the ``folders`` by one entry."""
    sums = Counter[str]()
    for path, checksum in checksums.items():
        sums[next((folder for folder in _folders_of(path) if folder in folders), path)] += checksum
    return {path: total % _MODULUS for path, total in sums.items()}


def _large_folders(paths: Collection[str]) -> set[str]:
    """Returns the folders that stay closed. The smallest are opened first, while there is room."""
    sizes, children = Counter[str](), defaultdict[str, set[str]](set)
    for path in paths:
        folders = [*_folders_of(path)]
        sizes.update(folders)
        for parent, child in zip(["", *folders], [*folders, path], strict=True):
            children[parent].add(child)
    closed, lines = set[str](), len(children[""])
    waiting = children[""] & sizes.keys()
    while waiting:
        waiting.remove(folder := min(waiting, key=lambda name: (sizes[name], name)))
        if lines + len(children[folder]) - 1 > MAX_LINES:
            closed.add(folder)
        else:
            lines += len(children[folder]) - 1
            waiting |= children[folder] & sizes.keys()
    return closed
