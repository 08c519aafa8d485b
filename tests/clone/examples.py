"""Keeps a second copy of the examples at the top of a clone, because users edit those.

`cloudlet init`, the wheel and the tests of a used clone take the copies. Git cannot serve as the
source, because users commit their labs. Run this module after you change an example.
"""

import argparse
import os
import shutil
import stat
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TEMPLATE = "lab_template"
NOT_IN_TEMPLATE = "tests/clone/not_in_template"
# For each example, the folder with its copy. The first match counts.
PLACES = {
    "Pulumi.yaml": NOT_IN_TEMPLATE,
    "Pulumi.lab.yaml": NOT_IN_TEMPLATE,
    "stacks/hello": NOT_IN_TEMPLATE,
    "stacks/wiki": NOT_IN_TEMPLATE,
    "Pulumi.dev.yaml": TEMPLATE,
    ".github/workflows/preview.yml": TEMPLATE,
    "__main__.py": TEMPLATE,
    "stacks": TEMPLATE,
}


def copies(root):
    """Maps the relative path of each example to its copy."""
    return {
        file.relative_to(root / folder): file
        for name, folder in PLACES.items()
        for file in _files(root / folder / name)
    }


def differences(root):
    """Lists the examples that were edited, added or removed since they were copied."""
    copied = copies(root)
    present = {file.relative_to(root) for name in PLACES for file in _files(root / name)}
    edited = {it for it in present & copied.keys() if _content(root / it) != _content(copied[it])}
    return sorted(edited | present ^ copied.keys())


def update(root):
    """Copies the examples that git tracks, so a lock file or a private stack stays out."""
    tracked = subprocess.check_output(["git", "ls-files", "-z", *PLACES], cwd=root)
    _record_earlier_versions(root)
    for file in copies(root).values():
        file.unlink()
    for name in map(Path, os.fsdecode(tracked).split("\0")):
        if (root / name).is_file():
            copy = root / PLACES[next(filter(name.is_relative_to, PLACES))] / name
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(root / name, copy)


def _record_earlier_versions(root):
    """Lets `init --upgrade` recognise the copies that are about to be replaced."""
    from cloudlet import shipped_files  # noqa: PLC0415  conftest.py loads without cloudlet

    record = root / "cloudlet" / shipped_files.EARLIER.name
    lines = set(record.read_text().splitlines())
    for name in differences(root):
        copy = root / TEMPLATE / name
        if copy.is_file() and not name.match("Pulumi.*.yaml"):
            lines.add(f"{name} {shipped_files.checksum(copy.read_bytes())}")
    record.write_text("".join(f"{line}\n" for line in sorted(lines)))


def _files(path):
    # A container may have made a user's data folder unreadable, which os.walk skips.
    found = [path, *(Path(folder, name) for folder, _, names in os.walk(path) for name in names)]
    return [file for file in found if file.is_file() and file.parent.name != "__pycache__"]


def _content(file):
    return file.read_bytes(), file.stat().st_mode & stat.S_IXUSR


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only compare")
    if not parser.parse_args().check:
        update(ROOT)
    if different := differences(ROOT):
        sys.exit(
            f"These examples differ from their copies: {', '.join(map(str, different))}\n"
            "To ship them, `git add` them, and run `.venv/bin/python -m tests.clone.examples`."
        )
