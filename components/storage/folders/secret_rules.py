"""Writes and reads the lines of a .gitignore with which `add` keeps secret files out of git.

What a user ignores shows whether a folder has data or code. These lines show neither, so they stand
in a block of their own, and the rules for roles leave them out.
"""

import os
import re
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Final

from components.compose import ComposeError, StackSpec
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.project import ignored_folders

from . import git_files

# Users commit these lines, and a new folder's role depends on finding them.
_START: Final = b"# cloudlet: secret files, which decide no mounted folder's role\n"
_END: Final = b"# cloudlet: end of secret files\n"
_BLOCK: Final = re.compile(re.escape(_START) + b"(.*?)" + re.escape(_END), re.DOTALL)
_UNLISTED: Final = ".cloudlet/unlisted-secret-files"


def ignore(file: Path, top: Path) -> bool:
    """Adds the file to the nearest .gitignore, which wins over all others, or to a new one in the
    folder ``top`` above it. Returns whether that was needed. Outside a repository it is, because
    `git init` may follow. Raises OSError or GitError."""
    folder = next(above for above in file.parents if above == top or _has_own_rules(above))
    rules, line = folder / ".gitignore", _line(file, folder)
    text = rules.read_bytes() if rules.exists() else b""
    is_ignored = git_files.is_ignored(file)
    if is_ignored or (is_ignored is None and line in text.splitlines()):
        return False
    if rules.is_symlink():
        raise GitError("git reads no .gitignore that is a link")
    if text.endswith(_END):
        start = text.removesuffix(_END)
    else:
        start = text + b"\n" * (text[-1:] not in (b"", b"\n")) + _START
    rules.write_bytes(start + line + b"\n" + _END)
    return True


@contextmanager
def explaining(shown: str) -> Generator[None]:
    """Turns a failure to keep the file ``shown`` out of git into a ComposeError for the user."""
    try:
        yield
    except (OSError, GitError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        problem = (
            f"{shown} may have secrets, but cannot be kept out of git ({reason}); correct that, "
            "and run the command again"
        )
        raise ComposeError((one_line(problem),)) from None


def pure_imports(spec: StackSpec, compose_file: Path) -> list[Path]:
    """Returns the stack's imported folders that have neither its compose file nor mounted code."""
    mounts = [mount for mount in spec.data_folders if mount.has_files]
    code = [compose_file, *(Path(mount.place) for mount in mounts if not mount.source)]
    return sorted(
        folder
        for folder in (Path(mount.source) for mount in mounts if mount.source)
        if not any(path.resolve().is_relative_to(folder.resolve()) for path in code)
    )


def ignore_import(folder: Path, root: Path) -> bool:
    """Makes git ignore a folder of imported data in the project ``root``, unless the user has given
    some of its files to git. Returns whether that was needed. Raises OSError or GitError."""
    # Git stores a link, and not the content of its target.
    path, root = folder.parent.resolve() / folder.name, root.resolve()
    if path.is_symlink() or not path.parent.is_relative_to(root):
        return False
    if git_files.is_ignored(path) is not False or git_files.tracked(path):
        return False
    return ignore(path, path.parent)


def listed(files: Iterable[Path]) -> dict[Path, bytes]:
    """Returns those of the files, given by real paths, that a block lists, each with its line."""
    lines_in = cache(_lines_in)
    return {
        file: line
        for file in files
        for folder in reversed(file.parents)
        if lines_in(folder) and (line := _line(file, folder)) in lines_in(folder)
    }


def ignored(folder: Path, names: Iterable[str]) -> set[str]:
    """Returns those of the folder's files that git ignores because of a block. Raises GitError."""
    folder = folder.resolve()
    found = listed(folder / name for name in names)
    lines = {str(file.relative_to(folder)): line for file, line in found.items()}
    # The user may since have ignored the whole folder.
    patterns = git_files.deciding_patterns(folder, *lines) if lines else {}
    return {name for name, pattern in patterns.items() if pattern == lines.get(name)}


def note_unlisted(file: Path, root: Path) -> None:
    """Notes an ignored file for the next command, because a Pulumi program cannot add it to
    ``localFiles`` in the lab's file. Raises OSError."""
    ignored_folders.make_generated((note := root / _UNLISTED).parent)
    with note.open("ab") as opened:
        opened.write(os.fsencode(file.relative_to(root)) + b"\0")


def unlisted(root: Path) -> list[Path]:
    """Returns the real paths of the files that :func:`note_unlisted` has noted."""
    note = root / _UNLISTED
    paths = os.fsdecode(note.read_bytes()).split("\0")[:-1] if note.is_file() else []
    return [root.resolve() / path for path in paths]


def forget_unlisted(root: Path) -> None:
    """Empties the note of :func:`note_unlisted`."""
    (root / _UNLISTED).unlink(missing_ok=True)


def _has_own_rules(folder: Path) -> bool:
    # No rule from above reaches into a repository.
    return any(os.path.lexists(folder / name) for name in (".gitignore", ".git"))


def _line(file: Path, folder: Path) -> bytes:
    escaped = re.sub(rb"[*?\[\\ ]", rb"\\\g<0>", os.fsencode(file.relative_to(folder)))
    return b"/" + re.sub(rb"[\r\n]", b"?", escaped)


def _lines_in(folder: Path) -> set[bytes]:
    try:
        text = (folder / ".gitignore").read_bytes().replace(b"\r\n", b"\n")
    except OSError:
        # Git has no rules from such a file, either.
        return set()
    return {line for block in _BLOCK.findall(text) for line in block.splitlines()}
