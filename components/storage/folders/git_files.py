"""Asks git about a mounted path. Outside a repository, git has no files. Inside one, each function
raises GitError if git is missing, fails or takes too long."""

import os
import shutil
import subprocess
from pathlib import Path
from typing import Literal

from components.compose.translation.disk import GitError

# git lists each file of an ignored folder, which may have a million.
_TIMEOUT_SECONDS = 60
# The exit status with which `check-ignore` and `rev-parse --quiet` answer no.
_NO = 1


def tracked(path: Path) -> frozenset[str]:
    """Returns the files in git's index, relative to the folder; for a file, its own name."""
    return _listed(path, "--recurse-submodules")


def ignored(path: Path) -> frozenset[str]:
    """Returns the files that git ignores and does not track, in the form of :func:`tracked`.
    For an ignored folder that is a repository itself, git names only the folder."""
    return _listed(path, "--others", "--ignored", "--exclude-standard")


def untracked(path: Path) -> frozenset[str]:
    """Returns the new files that `git add` would take, in the form of :func:`tracked`."""
    return _listed(path, "--others", "--exclude-standard")


def is_ignored(path: Path) -> bool | None:
    """Returns whether git ignores the path; ``None`` outside a repository."""
    folder = _existing_parent(path)
    if not _is_in_repository(folder):
        return None
    inner = f"./{path.relative_to(folder)}"
    return _is_true(folder, "check-ignore", "--quiet", "--no-index", "--", inner)


def deciding_patterns(folder: Path, *names: str) -> dict[str, bytes]:
    """Returns the pattern that decides about each of the folder's files that has one."""
    if not _is_in_repository(folder):
        return {}
    words = ("check-ignore", "--verbose", "--no-index", "--stdin", "-z")
    paths = b"".join(os.fsencode(f"./{name}\0") for name in names)
    fields = _git(folder, words, may_answer_no=True, given=paths).stdout.split(b"\0")
    found = zip(fields[3::4], fields[2::4], strict=True)
    return {os.fsdecode(path).removeprefix("./"): pattern for path, pattern in found}


def committed(folder: Path) -> set[tuple[str, str]]:
    """Returns the relative path and the object id of each file in the history of HEAD."""
    has_commit = ("rev-parse", "--quiet", "--verify", "HEAD")
    if not (_is_in_repository(folder) and _is_true(folder, *has_commit)):
        return set()
    form = ("--format=", "--raw", "-z", "--no-abbrev", "--no-renames", "--no-show-signature")
    # By default, git lists nothing for a merge, and skips a branch whose edits the merge dropped.
    log = ("-c", "log.diffMerges=separate", "log", "-m", "--full-history", "--root")
    words = _words(folder, *log, "HEAD", "--relative", *form, "--", ".")
    return {(path, raw.split()[3]) for raw, path in zip(words[::2], words[1::2], strict=False)}


def change_of(file: Path) -> Literal["added", "changed", ""]:
    """Returns how a tracked file, in the index or on disk, differs from HEAD; "" if it does not."""
    status = ("--literal-pathspecs", "status", "--porcelain", "--no-renames", "-z", "--", file.name)
    if not tracked(file) or not (lines := _words(file.parent, *status)):
        return ""
    return "added" if "A" in lines[0][:2] else "changed"


def untrack(file: Path) -> None:
    """Removes a file from git's index, and leaves it on disk."""
    if tracked(file):
        _words(file.parent, "--literal-pathspecs", "rm", "--cached", "--force", "--", file.name)


def _listed(path: Path, *options: str) -> frozenset[str]:
    folder = path if path.is_dir() else _existing_parent(path)
    if not _is_in_repository(folder):
        return frozenset()
    inner = str(path.relative_to(folder))
    names = _words(folder, "--literal-pathspecs", "ls-files", "-z", *options, "--", inner)
    return frozenset(name.removesuffix("/") for name in names)


def _existing_parent(path: Path) -> Path:
    # A clone lacks a folder that has only ignored files.
    return next((above for above in path.parents if os.path.isdir(above)), path.parent)  # noqa: PTH112  never raises


def _is_in_repository(folder: Path) -> bool:
    """Searches for ``.git`` as far as git does. git itself has the same words and status for a
    damaged repository as for none."""
    if "GIT_DIR" in os.environ:
        return True
    ceilings = os.environ.get("GIT_CEILING_DIRECTORIES", "").split(os.pathsep)
    crosses_mounts = "GIT_DISCOVERY_ACROSS_FILESYSTEM" in os.environ
    start = Path(os.path.realpath(folder))
    for above in (start, *start.parents):
        if above != start and str(above) in ceilings:
            break
        # In a submodule or a worktree, it is a file. These functions never raise.
        if os.path.isfile(above / ".git") or os.path.isdir(above / ".git/objects"):  # noqa: PTH112, PTH113
            return True
        if os.path.ismount(above) and not crosses_mounts:
            break
    return False


def _words(folder: Path, *words: str) -> list[str]:
    return os.fsdecode(_git(folder, words).stdout).split("\0")[:-1]


def _is_true(folder: Path, *words: str) -> bool:
    return _git(folder, words, may_answer_no=True).returncode == 0


def _git(
    folder: Path, words: tuple[str, ...], *, may_answer_no: bool = False, given: bytes = b""
) -> subprocess.CompletedProcess[bytes]:
    # A repository's own settings may name a program to run as its monitor.
    command = ["git", "-c", "core.fsmonitor=false", *words]
    try:
        done = subprocess.run(
            command,
            cwd=folder,
            input=given,
            capture_output=True,
            timeout=_TIMEOUT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise GitError(f"git has not answered within {_TIMEOUT_SECONDS} s") from None
    except OSError as error:
        if shutil.which("git") is None:
            raise GitError("git is not installed") from None
        raise GitError(f"git cannot be started in {folder} ({error.strerror})") from None
    if done.returncode == 0 or (may_answer_no and done.returncode == _NO):
        return done
    reason = " ".join(done.stderr.decode(errors="replace").removeprefix("fatal: ").split())
    raise GitError(f"git says: {reason}" if reason else f"git has failed ({done.returncode})")
