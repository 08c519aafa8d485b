"""Finds the lab's SSH key and passphrase among the files that a stack would send to the phones.

Whoever reads them there, perhaps through a web server, controls the whole lab. Files are compared
by content, so a copy counts, and so does a folder that is mounted through a link.
"""

import hashlib
import stat
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from components.compose import DataFolder, StackSpec
from components.compose.report import one_line
from components.compose.translation.packing import PackError
from components.project import user_files

from .source import survey


def problems(specs: Mapping[str, StackSpec], key_files: Iterable[Path]) -> Iterator[str]:
    """Yields an error for each mounted file that has the content of one of the ``key_files``.
    A Swarm secret is no accident, and so is allowed."""
    keys = _read(key_files)
    if not keys:
        return
    for stack, spec in specs.items():
        places = [
            f"the config {name}" for name, config in spec.configs.items() if config.data in keys
        ]
        for folder in spec.data_folders:
            names = _imported_keys(folder, keys) if folder.source else _listed_keys(folder, keys)
            places += [folder.path if folder.is_file else f"{folder.path}/{name}" for name in names]
        for place in places:
            yield one_line(
                f"stacks.{stack}: {place} has the lab's SSH key or passphrase, which must not "
                "reach a phone; move that file away, or mount only the service's own files. If "
                "the service needs a key, create a separate one"
            )


def _read(key_files: Iterable[Path]) -> set[bytes]:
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
    """Searches a mirror or a release, whose checksums are known."""
    if folder.list_files is None:
        return []
    try:
        files = folder.list_files()
    except (OSError, PackError):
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
