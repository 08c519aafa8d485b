"""`make test-long`: runs the parts that have no result for the present source, and prints a table.

A part is a folder tests/lab/SUBJECT/PART, or tests/simulation. A part that is named runs even if
it has a result.
"""

from __future__ import annotations

import argparse
import ast
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path

from cloudlet.toolchain.tables import table

RECORD = Path(".cloudlet/test-long.json")
LAB_TESTS = Path("tests/lab")
SIMULATION = Path("tests/simulation")
UNIT = "unit"
# The schema is among the docs, but the product copies it into each project.
_DOC = re.compile(r"docs(/(?!Pulumi\.schema\.json).*)?|(.*/)?(README|CONTRIBUTING)\.md")


@dataclass(frozen=True, kw_only=True)
class Result:
    """``failures`` counts all failed runs on this ``source``, so that a repeat hides none."""

    source: str
    passed: bool
    failures: int
    seconds: float
    variables: list[str]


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
    return names_page, [name for name in imports if name.startswith("tests.lab.")]


def sources() -> dict[str, str]:
    """For each part, a digest of the files that it depends on, also of uncommitted ones."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = os.fsdecode(subprocess.check_output(command)).split("\0")
    everything, code = hashlib.sha256(), hashlib.sha256()
    for name in sorted(set(names)):
        if (file := Path(name)).is_file():
            content = hashlib.sha256(file.read_bytes()).hexdigest()
            line = os.fsencode(f"{name} {file.stat().st_mode & 0o100} {content}\n")
            everything.update(line)
            if not _DOC.fullmatch(name):
                code.update(line)
    return {part: (everything if reads_docs(part) else code).hexdigest() for part in parts()}


def recorded() -> dict[str, Result]:
    """The newest result of each part, for whichever source. A damaged record has none."""
    try:
        return {part: Result(**it) for part, it in json.loads(RECORD.read_bytes()).items()}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}


def current() -> dict[str, Result]:
    """The results for the present source."""
    now = sources()
    return {part: it for part, it in recorded().items() if it.source == now.get(part)}


def run(part: str, unit_command: str) -> bool:
    """Runs the part, records its result, and returns whether it passed."""
    source, began = sources()[part], time.monotonic()
    environment = dict(os.environ)
    if part == UNIT:
        command = shlex.split(unit_command)
        environment["CLOUDLET_FUZZ"] = environment.get("CLOUDLET_FUZZ") or "1000"
    else:
        command = [sys.executable, "-m", "pytest", "-v", str(folders()[part])]
    process = subprocess.Popen(command, env=environment)
    try:
        passed = process.wait() == 0
    except KeyboardInterrupt:
        # pytest got the signal, too, and removes its lab.
        process.wait()
        raise
    if sources().get(part) != source:
        print(f"{part}: the source changed while it ran, so its result is not recorded", flush=True)
        return passed
    before = current().get(part)
    result = Result(
        source=source,
        passed=passed,
        failures=(before.failures if before else 0) + (not passed),
        seconds=time.monotonic() - began,
        variables=sorted(name for name in os.environ if name.startswith("CLOUDLET_")),
    )
    results = {name: asdict(it) for name, it in (recorded() | {part: result}).items()}
    RECORD.parent.mkdir(exist_ok=True)
    fresh = RECORD.with_suffix(".new")
    fresh.write_text(json.dumps(results, indent=1), encoding="utf-8")
    fresh.replace(RECORD)
    return passed


def summary(results: Mapping[str, Result]) -> Iterator[str]:
    rows = [(part, *_cells(results.get(part))) for part in parts()]
    yield from table([("PART", "RESULT", "MINUTES", "NOTE"), *rows])
    counts = Counter(row[1] for row in rows)
    yield ", ".join(f"{counts[word]} {word}" for word in ("passed", "failed", "not run"))
    yield f"`make test-long PART=NAME` runs a part again. To run all again, remove {RECORD}."


def _cells(result: Result | None) -> tuple[str, str, str]:
    if result is None:
        return "not run", "-", ""
    notes: list[str] = []
    if earlier := result.failures - (not result.passed):
        notes.append(f"earlier failures on this source: {earlier}")
    if result.variables:
        notes.append(f"with {' '.join(result.variables)}")
    return "passed" if result.passed else "failed", f"{result.seconds / 60:.0f}", "; ".join(notes)


def main(arguments: Sequence[str]) -> int:
    """Fails if a named part failed. Without names, fails unless every part has passed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--unit", required=True, help="the command that runs the unit tests")
    parser.add_argument("parts", nargs="*")
    given = parser.parse_args(arguments)
    if unknown := [name for name in given.parts if not selected(name)]:
        parser.error(f"there is no part or subject {unknown[0]}")
    named = [part for name in given.parts for part in selected(name)]
    known = current()
    try:
        chosen = named or [part for part in parts() if part not in known]
        passed = [run(part, given.unit) for part in chosen]
    except KeyboardInterrupt:
        return 130
    finally:
        known = current()
        print("", *summary(known), sep="\n")
    if not given.parts:
        passed = [part in known and known[part].passed for part in parts()]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
