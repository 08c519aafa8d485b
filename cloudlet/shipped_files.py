"""Tells a project's unedited copies of cloudlet's files from edited ones."""

import hashlib
from collections import defaultdict
from pathlib import Path
from typing import Final

from cloudlet import shipped_programs
from components.base import user_files
from components.project.folder import SOURCE, is_clone
from components.project.hints import hint

_HERE: Final = Path(__file__).resolve().parent
TEMPLATE: Final = next(
    (folder for folder in (_HERE / "lab_template", SOURCE / "lab_template") if folder.is_dir()),
    SOURCE,
)
# A line has the path and the checksum of a file that an earlier cloudlet wrote into projects.
# tests/clone/examples.py adds the lines. A lab's file has none, because it is always the user's.
EARLIER: Final = _HERE / "shipped_files.txt"


def checksum(content: bytes) -> str:
    """Identifies a version of a file, even if git has given it the line ends of Windows."""
    return hashlib.sha256(content.replace(b"\r\n", b"\n")).hexdigest()[:16]


def read(name: str) -> bytes:
    """Returns a file of the template as shipped, even if a clone's user has edited it."""
    if program := shipped_programs.listed().get(name):
        return program.read(TEMPLATE)
    return (TEMPLATE / name).read_bytes()


def compare(folder: Path) -> tuple[list[str], list[str]]:
    """Returns the project's outdated files, and the edited ones that may lack a newer version's
    changes. Git does this work in a clone, so there both lists are empty."""
    outdated: list[str] = []
    edited: list[str] = []
    if is_clone(folder):
        return outdated, edited
    for name, earlier in _earlier_versions().items():
        try:
            current = checksum(user_files.read_bytes(folder / name))
            shipped = checksum(read(name))
        except OSError:
            continue
        if current != shipped and current in earlier:
            outdated.append(name)
        # A project's top files may never have come from cloudlet.
        elif current != shipped and "/" in name:
            edited.append(name)
    return outdated, edited


def is_edited(folder: Path, name: str) -> bool:
    """Returns whether the project has this file in a version that cloudlet has never shipped."""
    try:
        current = checksum(user_files.read_bytes(folder / name))
        shipped = checksum(read(name))
    except OSError:
        return (folder / name).exists()
    return current != shipped and current not in _earlier_versions()[name]


def warnings(folder: Path) -> list[str]:
    """Returns a warning that names the project's outdated files, if it has any."""
    outdated, _ = compare(folder)
    if not outdated:
        return []
    return [
        f"cloudlet has newer versions of {', '.join(outdated)}; `{hint('init', upgrade=True)}` "
        "renews them. To keep a file as it is, add a comment to it"
    ]


def _earlier_versions() -> dict[str, set[str]]:
    versions: dict[str, set[str]] = defaultdict(set)
    for line in EARLIER.read_text("utf-8").splitlines():
        name, version = line.rsplit(maxsplit=1)
        versions[name].add(version)
    return versions
