"""Copies the files of a commit, or those of the working tree, into a folder."""

import os
import shutil
import subprocess
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from cloudlet.operations.errors import OperationError

_SUBMODULE_MODE = "160000"


@dataclass(frozen=True)
class Repository:
    """A git repository. Copying changes neither its index nor its files."""

    top: Path

    @classmethod
    def around(cls, folder: Path) -> Self:
        """Returns the repository that has ``folder``. Raises OperationError if there is none."""
        return cls(Path(_git(folder, "rev-parse", "--show-toplevel").removesuffix("\n")))

    def commit(self, revision: str, *, is_whole: bool = False) -> str:
        """Returns the hash of a revision. Raises OperationError if git does not know it."""
        words = (
            "--verify",
            *["--short"] * (not is_whole),
            "--end-of-options",
            f"{revision}^{{commit}}",
        )
        try:
            return _git(self.top, "rev-parse", *words).strip()
        except OperationError:
            raise OperationError(
                f"git has no commit {revision}; name a branch or a commit. In a shallow clone, "
                "fetch it first"
            ) from None

    def place_below(self, root: Path) -> Path:
        """Returns the path for a copy in the empty folder ``root``. Links to everything around the
        repository keep paths such as ``../app`` valid."""
        for folder in reversed(self.top.parents):
            (copy := root / folder.relative_to("/")).mkdir(exist_ok=True)
            with suppress(PermissionError):
                for path in folder.iterdir():
                    if not self.top.is_relative_to(path):
                        (copy / path.name).symlink_to(path)
        return root / self.top.relative_to("/")

    def copy(self, target: Path, commit: str | None) -> None:
        """Fills the new folder ``target`` from a commit, or without one from the working tree.

        Ignored files, such as ``.env``, always come from the working tree. A submodule that is not
        checked out stays empty.
        """
        target.mkdir(parents=True, exist_ok=True)
        submodules = self._submodules(commit or "HEAD")
        if commit:
            with tempfile.TemporaryDirectory() as folder:
                index = {"GIT_INDEX_FILE": f"{folder}/index"}
                _git(self.top, "read-tree", commit, **index)
                _git(self.top, "checkout-index", "--all", f"--prefix={target}/", **index)
        for name, revision in submodules.items():
            if (self.top / name / ".git").exists():
                submodule = Repository(self.top / name)
                submodule.copy(target / name, commit and submodule.commit(revision))
        listed = [name for name in self._files("--cached", "--others") if name not in submodules]
        names = [name for name in listed if not commit or (self.top / name / ".git").exists()]
        for name in (*names, *self._files("--others", "--ignored", "--directory")):
            if Path(name).name != "__pycache__":
                _copy(self.top / name, target / name)

    def _submodules(self, commit: str) -> dict[str, str]:
        """Returns the commit of each submodule, by its path."""
        entries = _git(self.top, "ls-tree", "-r", "-z", commit).split("\0")
        links = (entry.partition("\t") for entry in entries if entry.startswith(_SUBMODULE_MODE))
        return {name: details.split()[2] for details, _, name in links}

    def _files(self, *options: str) -> list[str]:
        return _git(self.top, "ls-files", "-z", "--exclude-standard", *options).split("\0")[:-1]


def _git(folder: Path, *words: str, **variables: str) -> str:
    if shutil.which("git") is None:
        raise OperationError("cloudlet needs git to compare with a commit; install it")
    command = ["git", "-C", str(folder), *words]
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, check=False)
    if done.returncode:
        raise OperationError(f"git: {os.fsdecode(done.stderr).strip().removeprefix('fatal: ')}")
    return os.fsdecode(done.stdout)


def _copy(source: Path, target: Path) -> None:
    # Behind a link, a write would leave the copy.
    if os.path.lexists(target) or not os.path.lexists(source) or target.resolve() != target:
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_symlink():
        target.symlink_to(source.readlink())
    elif source.is_file() and os.access(source, os.R_OK):
        # The modes are git's, because they are part of a mounted folder's content.
        target.touch(0o777 if os.access(source, os.X_OK) else 0o666)
        shutil.copyfile(source, target)
    else:
        target.symlink_to(source)
