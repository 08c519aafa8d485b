"""Repairs the state file of a `file://` backend after a run was killed while Pulumi wrote it.

Pulumi copies the state to ``<stack>.json.bak`` and then rewrites the original. A kill in between
leaves the file empty, incomplete or missing, and every later command fails. The same holds for the
two ``….attrs`` files beside them, which are safe to delete.
"""

import json
import shlex
from collections.abc import Collection
from pathlib import Path

from cloudlet.errors import SetupError
from components.base import atomic_file


def restore(path: Path, *, killed: bool) -> bool:
    """Replaces a damaged Pulumi state file by its ``.bak`` copy. Returns whether it did so.

    The copy may lack the last change of a killed Pulumi run. A missing file counts as damaged only
    if a run was `killed`: otherwise somebody has removed the Pulumi stack.

    Raises:
        SetupError: a file cannot be read, or the state and its copy are damaged.
    """
    copy = path.with_name(path.name + ".bak")
    for file in (path, copy):
        note = file.with_name(file.name + ".attrs")
        if note.is_file() and not _keys(note):
            note.unlink()
    if path.is_file():
        if _is_state(path):
            return False
    elif not killed:
        return False
    if not _is_state(copy):
        if not path.is_file():
            return False
        raise SetupError(f"{path} and its copy are damaged; {_remedy(path)}")
    atomic_file.write(path, copy.read_bytes())
    return True


def _remedy(path: Path) -> str:
    # Pulumi adds a file at the end of each run, so a new stack has none.
    saved = (path.parents[2] / "backups" / path.parent.name / path.stem).glob("*.json")
    if newest := next(filter(_is_state, sorted(saved, reverse=True)), None):
        return f"`{shlex.join(['cp', str(newest), str(path)])}` restores an earlier state"
    return "move it away, and `up` builds a new state"


def _is_state(path: Path) -> bool:
    return "checkpoint" in _keys(path)


def _keys(path: Path) -> Collection[str]:
    """Returns the keys of a JSON file; none if it is missing or damaged."""
    try:
        return json.loads(path.read_bytes()).keys()
    except FileNotFoundError, ValueError, AttributeError, RecursionError:
        return ()
    except OSError as error:
        raise SetupError(f"cannot read {path}: {error.strerror}") from None
