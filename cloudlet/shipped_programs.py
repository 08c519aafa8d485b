"""Reads the example stacks' programs, such as the shop's Go source, as cloudlet ships them.

In a clone, ``lab_template/`` has only links to these files in ``stacks/``. If the user has edited
or deleted one there, git still has the shipped version, whose id is in ``shipped_programs.txt``.

The build of a wheel loads this module, so it needs only the standard library.
"""

import hashlib
import shutil
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

# tests/clone/examples.py writes it. A line has the fields of a ShippedProgram.
LIST: Final = Path(__file__).with_suffix(".txt")


class ShippedProgram(NamedTuple):
    """One file. ``path`` starts at a project's folder, and ``mode`` is octal."""

    path: str
    mode: str
    git_id: str

    def is_intact(self, folder: Path) -> bool:
        try:
            return git_id((folder / self.path).read_bytes()) == self.git_id
        except OSError:
            return False

    def read(self, folder: Path) -> bytes:
        """Returns the shipped content, from ``folder`` or its git. Raises FileNotFoundError."""
        if self.is_intact(folder):
            return (folder / self.path).read_bytes()
        command = ["git", "cat-file", "blob", self.git_id]
        with suppress(OSError, subprocess.CalledProcessError):
            return subprocess.check_output(command, cwd=folder, stderr=subprocess.DEVNULL)
        raise FileNotFoundError(
            f"cloudlet's {self.path} was edited or deleted, and git does not have the original; "
            "in a shallow clone, run `git fetch --unshallow`; otherwise take this file from a new "
            "download of cloudlet"
        )

    def copy(self, folder: Path, target_folder: Path) -> None:
        """Writes the shipped file below ``target_folder``. Raises OSError."""
        content = self.read(folder)
        target = target_folder / self.path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
        target.chmod(int(self.mode, 8))


def listed(file: Path = LIST) -> dict[str, ShippedProgram]:
    """Returns the programs' files by path."""
    lines = file.read_text("utf-8").splitlines()
    programs = [ShippedProgram(*line.rsplit(maxsplit=2)) for line in lines]
    return {program.path: program for program in programs}


def git_id(content: bytes) -> str:
    """Returns what `git hash-object` prints for a file."""
    return hashlib.sha1(b"blob %d\0%b" % (len(content), content), usedforsecurity=False).hexdigest()


def export_template(template: Path, target: Path) -> None:
    """Copies ``lab_template/`` with the shipped files in the place of links. Raises OSError."""
    programs = listed()
    for file in template.rglob("*"):
        path = file.relative_to(template).as_posix()
        if path not in programs and file.is_file() and file.parent.name != "__pycache__":
            (target / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, target / path)
    for program in programs.values():
        program.copy(template, target)
