"""Finds the lab's SSH key and passphrase among the files that a stack would send to the phones.

Whoever reads them there, perhaps through a web server, controls the whole lab. Files are compared
by content, so a copy counts, and so does a folder that is mounted through a link.
"""

import hashlib
import stat
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from components.base import user_files
from components.compose import DataFolder, StackSpec
from components.compose.folders.data_folders import FolderRole
from components.compose.folders.packing import PackError, unpack
from components.compose.report import one_line
from components.project.hints import hint

from .source import survey

_REFUSAL = "has the lab's SSH key or passphrase, which must not reach a phone"
_REPLACE = "replace the lab's key or passphrase"
_MOVE = (
    "move that file away, or mount only the service's own files. If the service needs a key, "
    f"create a separate one. If an earlier `up` has sent the file, also {_REPLACE}"
)


def problems(specs: Mapping[str, StackSpec], key_files: Iterable[Path]) -> Iterator[str]:
    """Yields an error for each mounted file that has the content of one of the ``key_files``.
    A Swarm secret is no accident, and so is allowed."""
    keys = contents(key_files)
    if not keys:
        return
    for stack, spec in specs.items():
        for name, config in spec.configs.items():
            if config.data in keys:
                yield one_line(f"stacks.{stack}: the config {name} {_REFUSAL}; {_MOVE}")
        for folder in spec.data_folders:
            for name in _keys_in(folder, keys):
                place = folder.path if folder.is_file else f"{folder.path}/{name}"
                yield one_line(f"stacks.{stack}: {place} {_REFUSAL}; {_remedy(folder, name)}")


def _remedy(folder: DataFolder, name: str) -> str:
    if name in folder.kept:
        where = "" if folder.has_files else " on a computer that has the folder"
        return (
            "it is in the deployed version, whose files stay if this computer lacks them. "
            f"`{hint('up', prune=folder.volume)}`{where} removes all {len(folder.kept)} of those. "
            f"Since the phones have had the file, also {_REPLACE}"
        )
    return _MOVE


def _keys_in(folder: DataFolder, keys: Collection[bytes]) -> Iterable[str]:
    """Searches what the phones would get."""
    if folder.source:
        return _imported_keys(folder, keys)
    if folder.role is FolderRole.RELEASE:
        return [name for name, file in unpack(folder.archive).items() if file.data in keys]
    return _listed_keys(folder, keys)


def contents(key_files: Iterable[Path]) -> set[bytes]:
    """Returns the content of each key file that is readable and not blank."""
    keys: set[bytes] = set()
    for file in key_files:
        # What this user cannot read cannot be sent either.
        with suppress(OSError):
            # Reading a pipe would take the passphrase away from Pulumi.
            content = user_files.read_bytes(file) if file.is_file() else b""
            if content.strip():
                keys.add(content)
    return keys


def _listed_keys(folder: DataFolder, keys: Collection[bytes]) -> list[str]:
    """Searches a mirror, whose checksums are known."""
    if folder.list_files is None:
        return []
    try:
        files = folder.list_files()
    except OSError, PackError:
        # The transfer fails with the same error, and reports it.
        return []
    checksums = {hashlib.sha256(key).hexdigest() for key in keys}
    return [name for name, file in files.items() if file.checksum in checksums]


def _imported_keys(folder: DataFolder, keys: Collection[bytes]) -> Iterator[str]:
    """Searches an import. It may be huge, so only files with the size of a key are read."""
    sizes, source = {len(key) for key in keys}, survey(folder)
    for name, file in source.files.items():
        if stat.S_ISREG(file.mode) and file.size in sizes:
            with suppress(OSError):
                if (source.folder / name).read_bytes() in keys:
                    yield name
