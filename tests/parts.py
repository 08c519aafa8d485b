"""The parts of the long tests, and the files that the result of each part depends on.

A part is a folder tests/lab/SUBJECT/PART, tests/simulation or tests/unit.

The Makefile runs this module to check PART before it installs anything, so it needs only the
standard library of Python 3.9.
"""

from __future__ import annotations

import ast
import hashlib
import os
import re
import subprocess
import sys
from functools import cache
from pathlib import Path

LAB_TESTS = Path("tests/lab")
SIMULATION = Path("tests/simulation")
UNIT_TESTS = Path("tests/unit")
UNIT = "unit"
LAST_PASSES = Path("tests/last_passes.txt")
# For `git ls-files`. Some parts write a lab here while others run. No test sees a lab that it has
# not written.
OF_LABS = ("--exclude=/Pulumi.*.yaml", "--exclude=/stacks", "--exclude=/apps")
# Series and campaigns.
SOAK = (
    "campaign",
    "database_drops",
    "drops",
    "edit_series",
    "no_symptoms",
    "owner",
    "shop",
    "simulation",
    "slow_phones",
    "slow_starts",
    "standby_drops",
    "standby_kills",
)
# The unit tests use all cores, and emulated phones answer too late on a busy computer.
ALONE = (UNIT, "arm", "mesh", "standby_mesh", "stranger_mesh", "virtual", "zram")
# The schema is among the docs, but the product copies it into each project.
_DOC = re.compile(
    r"docs(/(?!Pulumi\.schema\.json).*)?|(.*/)?(README|CHANGELOG|CONTRIBUTING|RESULTS|campaign)\.md"
)


def folders() -> dict[str, Path]:
    """The folder of each part but the unit tests."""
    files = [*LAB_TESTS.glob("*/*/test_*.py"), *SIMULATION.glob("test_*.py")]
    found = sorted({file.parent for file in files})
    return {folder.name: folder for folder in found}


def parts() -> list[str]:
    return [UNIT, *folders()]


def selected(name: str) -> list[str]:
    """The part with this name, or else the parts of the subject. `swarm/` is always a subject."""
    if name in parts():
        return [name]
    return [part for part, folder in folders().items() if folder.parent == LAB_TESTS / name]


def reads_docs(part: str) -> bool:
    """Whether the part's files, or the modules of tests/lab that they import, name a page."""
    if part == UNIT:
        return True
    waiting = [*folders()[part].glob("*.py"), LAB_TESTS / "conftest.py"]
    seen: set[Path] = set()
    while waiting:
        file = waiting.pop()
        if file in seen or not file.is_file():
            continue
        seen.add(file)
        names_page, imports = _scan(file.read_bytes())
        if names_page:
            return True
        waiting += [Path(f"{name.replace('.', '/')}.py") for name in imports]
    return False


@cache
def _scan(code: bytes) -> tuple[bool, list[str]]:
    """Whether the code has the path of a page, and what it may import from tests/lab."""
    names_page = False
    imports: list[str] = []
    try:
        tree = ast.parse(code)
    except SyntaxError:
        # pytest reports it.
        return True, []
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            names_page = names_page or _DOC.fullmatch(node.value) is not None
        elif isinstance(node, ast.Import):
            imports += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            imports += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    return names_page, [
        name for name in imports if name.startswith(("tests.lab.", "tests.support.lab"))
    ]


def _owner(file: Path) -> str | None:
    """The only part that uses the file. Stack files and the like in a part's folder have no owner,
    because the test support hands them to other parts."""
    if file.is_relative_to(UNIT_TESTS):
        return UNIT
    is_in_part = file.parent == SIMULATION or file.parent.parent.parent == LAB_TESTS
    if is_in_part and (file.match("test_*.py") or file.name == "conftest.py"):
        return file.parent.name
    return None


def sources() -> dict[str, str]:
    """For each part, a digest of the files that it depends on, also of uncommitted ones."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *OF_LABS]
    names = os.fsdecode(subprocess.check_output(command)).split("\0")
    digests = {part: hashlib.sha256() for part in parts()}
    readers = [part for part in digests if reads_docs(part)]
    for name in sorted(set(names)):
        file = Path(name)
        if file == LAST_PASSES or not file.is_file():
            continue
        content = hashlib.sha256(file.read_bytes()).hexdigest()
        line = os.fsencode(f"{name} {file.stat().st_mode & 0o100} {content}\n")
        owner = _owner(file)
        for part in readers if _DOC.fullmatch(name) else digests:
            if owner in (None, part):
                digests[part].update(line)
    return {part: digest.hexdigest() for part, digest in digests.items()}


if __name__ == "__main__":
    for given in sys.argv[1:]:
        if not selected(given):
            sys.exit(
                f"PART: there is no part or subject {given}; "
                f"write one of these, or several with spaces in quotes: {' '.join(parts())}"
            )
