"""A folder with awkward names, and what a copy of it must keep."""

import hashlib
import os
from pathlib import Path

NAMES = (
    "Jürgen M/Größe 1.flac",
    "Jürgen M/two\nlines\n/in it\n",
    "-rf",
    ".hidden/..dots",
    "a\\n *[b] $HOME 'c'",
    f"{'long' * 40}/{'name' * 40}",
)
LINKS = {"best": "Jürgen M", "Jürgen M/up\n": "../-rf", "broken": "no such\nfile\n"}


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def awkward(folder):
    write(folder, {name: os.urandom(number * 70_001) for number, name in enumerate(NAMES)})
    (folder / "empty").mkdir()
    (folder / NAMES[1]).chmod(0o600)
    (folder / "-rf").chmod(0o755)
    for name, target in LINKS.items():
        (folder / name).symlink_to(target)
    return folder


def facts(folder):
    """By path: a link's target, a folder's mode, or a file's checksum, mode and time."""

    def of(path):
        found = path.lstat()
        if path.is_symlink():
            return str(path.readlink())
        if path.is_dir():
            return found.st_mode
        with path.open("rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
        return digest, found.st_mode, int(found.st_mtime)

    paths = (Path(top, name) for top, folders, files in os.walk(folder) for name in folders + files)
    return {str(path.relative_to(folder)): of(path) for path in paths}
