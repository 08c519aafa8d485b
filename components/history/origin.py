"""Finds who starts a run, and from which git commit."""

import getpass
import os
import re
import socket
import subprocess
from pathlib import Path
from typing import Final

from .record import Source

# Begins the subject of each commit that `follow` makes, and so tells them from those of people.
FOLLOWER_SUBJECT: Final = "cloudlet follow:"
# `follow` sets this variable. It has refused all edits, and commits what its runs write.
FOLLOWING: Final = "CLOUDLET_FOLLOWING"
_GIT_TIMEOUT_SECONDS: Final = 10


def admin() -> str:
    """Returns ``user@computer``."""
    try:
        user = getpass.getuser()
    except KeyError, OSError:
        user = "somebody"
    return printable(f"{user}@{socket.gethostname()}")


def printable(who: str) -> str:
    """Returns an admin's name as one word without control characters."""
    return re.sub(r"[^\w@.-]", "_", who)


def commit_of(folder: Path) -> Source:
    """Returns the last commit of a person. Those of `follow` only record what it has led to.
    A shallow clone may have no other; then its oldest commit counts."""
    log = ("log", "--topo-order", "--no-show-signature", "--max-count=5000", "--format=%H %s")
    commit = subject = ""
    for line in filter(None, (_git(folder, *log) or "").split("\n")):
        commit, _, subject = line.partition(" ")
        if not subject.startswith(FOLLOWER_SUBJECT):
            break
    return Source(commit=commit, subject=subject)


def has_edits(lab_file: Path) -> bool:
    """Returns whether the files around a lab's file may differ from their commit."""
    if os.environ.get(FOLLOWING):
        return False
    folder = lab_file.parent
    # git's status says nothing of a file that it ignores.
    is_tracked = not lab_file.exists() or _git(folder, "ls-files", "--", lab_file.name)
    return not is_tracked or _git(folder, "status", "--porcelain", "--untracked-files=normal") != ""


def edited_paths(folder: Path, path: str = ".") -> list[str] | None:
    """Returns the files at or below ``path`` that differ from their commit, relative to ``folder``.
    Files that git ignores do not count. Returns None if git fails."""
    commands = (
        ("diff", "--name-only", "--no-renames", "--relative", "-z", "HEAD"),
        ("ls-files", "--others", "--exclude-standard", "-z"),
    )
    paths: list[str] = []
    for words in commands:
        if (output := _git(folder, "--literal-pathspecs", *words, "--", path)) is None:
            return None
        paths += output.split("\0")[:-1]
    return paths


def is_ignored(file: Path) -> bool:
    """Returns whether git ignores the file, so that no commit has it."""
    return bool(_git(file.parent, "check-ignore", "--", file.name))


def _git(folder: Path, *words: str) -> str | None:
    """Returns git's output; None if git is missing or fails, as outside of a repository."""
    try:
        done = subprocess.run(
            ["git", "--no-optional-locks", "-c", "core.fsmonitor=false", "-C", folder, *words],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_GIT_TIMEOUT_SECONDS,
            check=True,
        )
    except OSError, subprocess.SubprocessError:
        return None
    return done.stdout.decode(errors="replace")
