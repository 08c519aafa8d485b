"""Keeps the CRLF line ends of a user's file, so that an edit changes only its own lines in git."""

from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from . import atomic_file, user_files


@contextmanager
def kept(file: Path) -> Generator[None]:
    """If most lines of ``file`` end with CRLF, gives it LF during the block, and CRLF afterwards.

    Pulumi needs LF, because it adds a blank line after each comment that ends with CRLF.
    """
    try:
        before = user_files.read_bytes(file)
        plain = before.replace(b"\r\n", b"\n")
        if has_crlf := 2 * before.count(b"\r\n") > before.count(b"\n"):
            atomic_file.edit(file, plain)
    except OSError:
        # The block creates the file, or reports the error.
        before, plain, has_crlf = b"", b"", False
    try:
        yield
    finally:
        if has_crlf:
            after = file.read_bytes()
            atomic_file.edit(file, before if after == plain else after.replace(b"\n", b"\r\n"))
