"""Passes what only the Pulumi program knows of a run to the providers' process, which records it.

Pulumi has no channel between the two but a resource's inputs, and those would change the state. So
the notes are a temporary file. Its name has the port of the engine, which both processes know.
"""

import json
import os
import tempfile
from collections import defaultdict
from contextlib import suppress
from enum import StrEnum
from pathlib import Path
from typing import Any

from components.run import shared


class NoteKind(StrEnum):
    """The kinds of notes, each with what its values are."""

    SUCCEEDED = "succeeded"  # the URNs of all of cloudlet's dynamic resources in the program
    REFUSED = "refused"  # the stacks that a data check has blocked
    ROLLED_BACK = "rolled back"  # the stacks that get an earlier image than their files name
    HELD_BACK = "held back"  # one value: ``Deployment.held_back``
    FILES_CHANGED = "files changed"  # the stacks whose mounted folders were sent


class _NotesFile:
    path: Path | None = None


def begin(engine: str) -> None:
    """Makes :func:`add` write to the providers of the engine at this address."""
    shared(_NotesFile).path = path = _path(engine)
    # A killed run may have had the same port.
    with suppress(OSError):
        path.unlink()


def add(kind: NoteKind, *values: object) -> None:
    """Writes a note. Does nothing in a preview, or outside of a Pulumi program."""
    if path := shared(_NotesFile).path:
        # Without its notes, a run is recorded as failed.
        with suppress(OSError), open(path, "a", encoding="utf-8", opener=_open_own) as file:
            file.write(f"{json.dumps([kind, *values])}\n")


def take(engine: str) -> dict[NoteKind, list[Any]]:
    """Returns the values of each kind of note that the program has written, and deletes them."""
    notes = defaultdict[NoteKind, list[Any]](list)
    path = _path(engine)
    with suppress(OSError, ValueError), open(path, encoding="utf-8", opener=_open_own) as file:
        path.unlink()
        for kind, *values in map(json.loads, file):
            notes[NoteKind(kind)] += values
    return dict(notes)


def _path(engine: str) -> Path:
    return Path(tempfile.gettempdir(), f"cloudlet-{os.getuid()}-{engine.rpartition(':')[2]}.notes")


def _open_own(path: str, flags: int) -> int:
    """Opens a file unless it is a different user's, because all users share the folder."""
    descriptor = os.open(path, flags | os.O_NOFOLLOW | os.O_NONBLOCK, 0o600)
    if os.fstat(descriptor).st_uid != os.getuid():
        os.close(descriptor)
        raise PermissionError(path)
    return descriptor
