"""Passes what only the Pulumi program knows of a run to the providers' process, which records it.

Pulumi has no channel between the two but a resource's inputs, and those would change the state. So
the notes are a temporary file. Its name has the port of the engine, which both processes know.
"""

import json
import os
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from enum import StrEnum
from math import inf
from pathlib import Path
from typing import Any

from components.base.polling import wait_until
from components.run import shared

_RECORD_TIMEOUT_SECONDS = 30.0
_POLL_SECONDS = 0.05


class NoteKind(StrEnum):
    """The kinds of notes, each with what its values are."""

    SUCCEEDED = "succeeded"  # the URNs that the engine must have checked, and any failed one
    UNDELETED = "undeleted"  # the URNs of the resources that should have left the state
    REFUSED = "refused"  # the stacks that a data check has blocked
    ROLLED_BACK = "rolled back"  # the stacks that get an earlier image than their files name
    HELD_BACK = "held back"  # one value: ``Deployment.held_back``
    FILES_CHANGED = "files changed"  # the stacks whose mounted folders were sent
    PHONE_CHANGED = "phone changed"  # none: a setup script is about to run on a phone


class _NotesFile:
    path: Path | None = None


def begin(engine: str) -> None:
    """Makes :func:`add` write to the providers of the engine at this address."""
    shared(_NotesFile).path = _path(engine)
    # A killed run may have had the same port.
    discard(engine)


def add(kind: NoteKind, *values: object) -> None:
    """Writes a note. Does nothing in a preview, or outside of a Pulumi program."""
    if path := shared(_NotesFile).path:
        # Without its notes, a run is recorded as failed.
        with suppress(OSError), open(path, "a", encoding="utf-8", opener=_open_own) as file:
            file.write(f"{json.dumps([kind, *values])}\n")


def add_success(urns: Iterable[str]) -> None:
    """Notes the run's success, and waits until that is recorded. Once the program has ended, the
    engine leaves all its plugins only five seconds together."""
    add(NoteKind.SUCCEEDED, *urns)
    if path := shared(_NotesFile).path:
        wait_until(lambda: not _flag(path).exists(), _RECORD_TIMEOUT_SECONDS, every=_POLL_SECONDS)


def await_success(engine: str) -> None:
    """Returns when the program has noted its success, and keeps it waiting until :func:`discard`.
    Never returns in a run that fails."""
    with suppress(OSError):
        os.close(_open_own(str(_flag(_path(engine))), os.O_CREAT))
    wait_until(lambda: NoteKind.SUCCEEDED in read(engine), inf, every=_POLL_SECONDS)


def read(engine: str) -> dict[NoteKind, list[Any]]:
    """Returns the values of each kind of note that the program has written."""
    notes: dict[NoteKind, list[Any]] = {}
    path = _path(engine)
    with suppress(OSError, ValueError), open(path, encoding="utf-8", opener=_open_own) as file:
        for kind, *values in map(json.loads, file):
            notes.setdefault(NoteKind(kind), []).extend(values)
    return notes


def discard(engine: str) -> None:
    """Deletes the run's notes."""
    for path in (_path(engine), _flag(_path(engine))):
        with suppress(OSError):
            path.unlink()


def _flag(notes: Path) -> Path:
    return notes.with_suffix(".recording")


def _path(engine: str) -> Path:
    return Path(tempfile.gettempdir(), f"cloudlet-{os.getuid()}-{engine.rpartition(':')[2]}.notes")


def _open_own(path: str, flags: int) -> int:
    """Opens a file unless it is a different user's, because all users share the folder."""
    descriptor = os.open(path, flags | os.O_NOFOLLOW | os.O_NONBLOCK, 0o600)
    if os.fstat(descriptor).st_uid != os.getuid():
        os.close(descriptor)
        raise PermissionError(path)
    return descriptor
