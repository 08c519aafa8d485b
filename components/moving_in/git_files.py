"""Asks git about a mounted path. Without git or a repository, git knows nothing."""

import os
import subprocess
from pathlib import Path

_TIMEOUT_SECONDS = 10


def tracked(path: Path) -> frozenset[str]:
    """Returns the files in git's index, relative to the folder; for a file, its own name."""
    return _listed(path, "--recurse-submodules")


def ignored(path: Path) -> frozenset[str]:
    """Returns the files that git ignores and does not track, in the form of :func:`tracked`."""
    return _listed(path, "--others", "--ignored", "--exclude-standard")


def is_ignored(path: Path) -> bool | None:
    """Returns whether git ignores the path; ``None`` if git cannot tell."""
    # A clone lacks a folder that has only ignored files.
    folder = next((above for above in path.parents if os.path.isdir(above)), path.parent)  # noqa: PTH112  never raises
    inner = f"./{path.relative_to(folder)}"
    status, _ = _git(folder, "check-ignore", "--quiet", "--no-index", "--", inner)
    return {0: True, 1: False}.get(status)


def committed(folder: Path) -> set[tuple[str, str]]:
    """Returns the relative path and the object id of each file in the history of HEAD."""
    form = ("--format=", "--raw", "-z", "--no-abbrev", "--no-renames", "--no-show-signature")
    _, words = _git(folder, "log", "HEAD", "--relative", *form, "--", ".")
    return {(path, it.split()[3]) for it, path in zip(words[::2], words[1::2], strict=False)}


def _listed(path: Path, *options: str) -> frozenset[str]:
    folder, inner = (path, ".") if path.is_dir() else (path.parent, path.name)
    _, names = _git(folder, "--literal-pathspecs", "ls-files", "-z", *options, "--", inner)
    return frozenset(names)


def _git(folder: Path, *words: str) -> tuple[int, list[str]]:
    # A repository's own settings may name a program to run as its monitor.
    command = ["git", "-c", "core.fsmonitor=false", *words]
    try:
        done = subprocess.run(
            command, cwd=folder, capture_output=True, timeout=_TIMEOUT_SECONDS, check=False
        )
    except (OSError, subprocess.TimeoutExpired):
        return -1, []
    return done.returncode, os.fsdecode(done.stdout).split("\0")[:-1]
