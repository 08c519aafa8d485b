"""Repairs the state file of a `file://` backend after a run was killed while Pulumi wrote it.

Pulumi copies the state to ``<stack>.json.bak`` and then writes the original again. If it is killed
between, the file is empty, incomplete or missing, and every later command fails. The same is true
for the two files ``….attrs`` beside them, which nobody needs.
"""

import json
from pathlib import Path

from .errors import ToolchainError


def restore(path: Path, *, killed: bool) -> bool:
    """Restores the copy if the state is damaged; returns whether it did.

    The copy may lack the last step of the killed run. A missing file counts as damaged only if a
    run was `killed`: otherwise somebody has removed the stack.

    Raises:
        ToolchainError: the state is damaged, and so is the copy.
    """
    copy = path.with_name(path.name + ".bak")
    for file in (path, copy):
        note = file.with_name(file.name + ".attrs")
        if note.is_file() and not _is_whole(note):
            note.unlink()
    if path.is_file():
        if _is_whole(path):
            return False
    elif not killed:
        return False
    if not _is_whole(copy):
        if not path.is_file():
            return False
        raise ToolchainError(
            f"{path} and its copy are damaged: restore the newest file of "
            f"{path.parents[2] / 'backups'}"
        )
    fresh = path.with_name(path.name + ".new")
    fresh.write_bytes(copy.read_bytes())
    fresh.replace(path)
    return True


def _is_whole(path: Path) -> bool:
    try:
        return isinstance(json.loads(path.read_text(encoding="utf-8")), dict)
    except (OSError, ValueError):
        return False
