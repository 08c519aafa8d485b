"""Finds the folders that git leaves behind when a commit removes, moves or replaces a submodule.
A fresh clone would not have them."""

from collections.abc import Callable, Iterator
from pathlib import Path

# Runs git in a folder, and returns its output.
Git = Callable[..., str]
_SUBMODULE_MODE = "160000"


def ending(git: Git, top: Path, commit: str) -> list[Path]:
    """Returns the checked-out submodules of HEAD that are none in ``commit``."""
    gone = _submodules(git, top, "HEAD") - _submodules(git, top, commit)
    return [folder for folder in sorted(gone) if (folder / ".git").exists()]


def left_behind(git: Git, top: Path) -> Iterator[Path]:
    """Yields the untracked folders that were once submodules, also those inside submodules."""
    modules = Path(git(top, "rev-parse", "--absolute-git-dir"), "modules").resolve()
    # git lists a folder, instead of its files, only if that is a repository.
    for name in git(top, "ls-files", "-z", "--others", "--exclude-standard").split("\0"):
        if name.endswith("/") and (link := top / name / ".git").is_file():
            target = link.read_text(errors="surrogateescape").removeprefix("gitdir:").strip()
            if (link.parent / target).resolve().is_relative_to(modules):
                yield link.parent
    for folder in sorted(_submodules(git, top, "HEAD")):
        if (folder / ".git").exists():
            yield from left_behind(git, folder)


def has_own_content(git: Git, folder: Path) -> bool:
    """Returns whether deleting a submodule's folder would lose an edit, an untracked or ignored
    file, or the repository itself."""
    if not (folder / ".git").exists():
        return folder.is_dir() and any(folder.iterdir())
    # After `git mv`, the repository's own setting names the new folder.
    status = ("--work-tree=.", "status", "--porcelain", "--ignored", "--untracked-files=normal")
    if (folder / ".git").is_dir() or git(folder, *status, "--ignore-submodules=dirty"):
        return True
    # `status` hides the edits of a file with `assume-unchanged` or `skip-worktree`.
    files = git(folder, "--work-tree=.", "ls-files", "-v").splitlines()
    if not all(line.startswith("H ") for line in files):
        return True
    return any(has_own_content(git, inner) for inner in _submodules(git, folder, "HEAD"))


def _submodules(git: Git, top: Path, commit: str) -> set[Path]:
    entries = git(top, "ls-tree", "-r", "-z", "--full-tree", commit).split("\0")
    return {
        top / entry.partition("\t")[2] for entry in entries if entry.startswith(_SUBMODULE_MODE)
    }
