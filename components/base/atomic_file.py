"""Replaces a file atomically. After a crash or a power cut, it has its old or its new content."""

import errno
import os
import secrets
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from stat import S_IMODE


def write(file: Path, content: str | bytes, *, mode: int = 0o666) -> None:
    """Replaces the content of ``file``, as :func:`replacing` does. Text is encoded as UTF-8."""
    with replacing(file, mode=mode) as temporary:
        temporary.write_bytes(content.encode() if isinstance(content, str) else content)


def edit(file: Path, content: str | bytes) -> None:
    """Works like :func:`write` for a user's file: it follows a link, and keeps the file's mode."""
    with replacing(file.resolve()) as temporary:
        if file.exists():
            temporary.chmod(S_IMODE(file.stat().st_mode))
        temporary.write_bytes(content.encode() if isinstance(content, str) else content)


@contextmanager
def replacing(file: Path, *, mode: int = 0o666) -> Generator[Path]:
    """Yields an empty temporary file; if the block succeeds, syncs it and renames it to ``file``.

    The umask applies to ``mode``. The temporary name is fixed, so that the next write removes the
    leftover of a killed process; concurrent writers of one file need a lock. Raises OSError.
    """
    temporary = file.with_name(f"{file.name}.part")
    temporary.unlink(missing_ok=True)
    temporary.touch(mode=mode, exist_ok=False)
    try:
        yield temporary
        _sync(temporary, os.O_WRONLY)
        temporary.replace(file)
    finally:
        temporary.unlink(missing_ok=True)
    try:
        _sync(file.parent, os.O_RDONLY)
    except OSError as error:
        # Some network file systems cannot sync a folder, and a write-only folder cannot be opened.
        if error.errno not in (errno.EINVAL, errno.ENOTSUP, errno.EACCES):
            raise


def replace_link(link: Path, target: Path) -> None:
    """Makes ``link`` a symbolic link to ``target``, also beside other writers. Raises OSError."""
    if link.is_symlink() and link.readlink() == target:
        return
    temporary = link.with_name(f"{link.name}.{secrets.token_hex(4)}")
    temporary.symlink_to(target)
    temporary.replace(link)


def _sync(path: Path, flags: int) -> None:
    descriptor = os.open(path, flags)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
