"""Records the examples at the top of a clone as cloudlet ships them, because users edit those.

`cloudlet init`, the wheel and the tests of a used clone take the recorded versions. Settings get a
second copy. A program in stacks/ gets only a link and a line in cloudlet/shipped_programs.txt.
Run this module after you change an example.
"""

import argparse
import os
import shutil
import stat
import subprocess
import sys
from contextlib import suppress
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
PROGRAM_LIST = "cloudlet/shipped_programs.txt"
# The files of stacks/ that users and commands ordinarily edit.
SETTINGS = (".cfg", ".json", ".yaml", ".yml")


def programs(root):
    """Maps the relative path of each shipped program's file to its record."""
    from cloudlet import shipped_programs  # noqa: PLC0415  conftest.py loads without cloudlet

    listed = shipped_programs.listed(root / PROGRAM_LIST)
    return {Path(name): program for name, program in listed.items()}


def copies(root):
    """Maps the relative path of each other example to its copy."""
    found = {
        file.relative_to(root / folder): file
        for name, folder in PLACES.items()
        for file in _files(root / folder / name)
    }
    return {name: file for name, file in found.items() if not _is_program(name)}


def differences(root):
    """Lists the examples that were edited, added or removed since they were recorded."""
    copied, listed = copies(root), programs(root)
    present = {file.relative_to(root) for name in PLACES for file in _files(root / name)}

    def is_as_recorded(name):
        if name not in present:
            return False
        if name in listed:
            return listed[name].is_intact(root) and listed[name].mode == _mode(root / name)
        return name in copied and _content(root / name) == _content(copied[name])

    return sorted(name for name in {*present, *copied, *listed} if not is_as_recorded(name))


def update(root):
    """Records the examples that git tracks, so a lock file or a private stack stays out."""
    from cloudlet.shipped_programs import git_id  # noqa: PLC0415

    tracked = subprocess.check_output(["git", "ls-files", "-z", *PLACES], cwd=root)
    _record_earlier_versions(root)
    for name in (*copies(root), *programs(root)):
        (root / _place(name) / name).unlink(missing_ok=True)
    lines = []
    for name in map(Path, os.fsdecode(tracked).split("\0")):
        example = root / name
        if not example.is_file():
            continue
        twin = root / _place(name) / name
        twin.parent.mkdir(parents=True, exist_ok=True)
        if _is_program(name):
            # One link for each file, because `pulumi new` fails on a link to a folder.
            twin.unlink(missing_ok=True)
            twin.symlink_to(os.path.relpath(example, twin.parent))
            lines.append(f"{name} {_mode(example)} {git_id(example.read_bytes())}\n")
        else:
            shutil.copy(example, twin)
    (root / PROGRAM_LIST).write_text("".join(lines))


def _record_earlier_versions(root):
    """Lets `init --upgrade` recognise the versions that are about to be replaced."""
    from cloudlet import shipped_files  # noqa: PLC0415

    record = root / "cloudlet" / shipped_files.EARLIER.name
    lines = set(record.read_text().splitlines())
    listed = programs(root)
    for name in differences(root):
        copy = root / TEMPLATE / name
        if name in listed:
            # A version that git lacks was never released.
            with suppress(FileNotFoundError):
                lines.add(f"{name} {shipped_files.checksum(listed[name].read(root))}")
        elif copy.is_file() and not name.match("Pulumi.*.yaml"):
            lines.add(f"{name} {shipped_files.checksum(copy.read_bytes())}")
    record.write_text("".join(f"{line}\n" for line in sorted(lines)))


def _place(name):
    return PLACES[next(filter(name.is_relative_to, PLACES))]


def _is_program(name):
    return name.parts[0] == "stacks" and _place(name) == TEMPLATE and name.suffix not in SETTINGS


def _mode(file):
    return "755" if file.stat().st_mode & stat.S_IXUSR else "644"


def _files(path):
    # A container may have made a user's data folder unreadable, which os.walk skips.
    found = [path, *(Path(folder, name) for folder, _, names in os.walk(path) for name in names)]
    return [file for file in found if file.is_file() and file.parent.name != "__pycache__"]


def _content(file):
    return file.read_bytes(), _mode(file)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only compare")
    if not parser.parse_args().check:
        update(ROOT)
    if different := differences(ROOT):
        sys.exit(
            f"These examples differ from the shipped ones: {', '.join(map(str, different))}\n"
            "To ship them, `git add` them, and run `.venv/bin/python -m tests.clone.examples`."
        )
