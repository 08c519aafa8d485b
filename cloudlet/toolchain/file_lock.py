"""Lets two commands that write the same files wait for each other."""

import fcntl
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

_HANDOVER_SECONDS: Final = 30.0
_LOOK_SECONDS: Final = 0.05


@contextmanager
def exclusive(path: Path, waiting: Callable[[], object]) -> Iterator[None]:
    """Runs the block while no other process holds `path`. Calls `waiting` before it waits."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            waiting()
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def acquire(file: Path) -> None:
    """Wait until no other run that uses `file` is starting.

    Pulumi takes its own lock some tenths of a second after its start. A second run that looked in
    that time would find no lock, and Pulumi would then refuse it with an error that does not help.

    The lock ends when this process ends or becomes another program; see `release_when`.
    """
    file.parent.mkdir(parents=True, exist_ok=True)
    # Stays open, because closing the file releases the lock.
    lock = os.open(file, os.O_RDWR | os.O_CREAT, 0o644)
    fcntl.flock(lock, fcntl.LOCK_EX)


def release_when(has_lock: Callable[[int], bool]) -> None:
    """Keep the lock while this process becomes another program, until that one has its own.

    A child process keeps the lock meanwhile, and calls `has_lock` with this process' id.
    """
    program = os.getpid()
    if os.fork():
        return
    try:
        nothing = os.open(os.devnull, os.O_RDWR)
        for stream in (0, 1, 2):
            # A reader of the program's output must not have to wait for this process, too.
            os.dup2(nothing, stream)
        deadline = time.monotonic() + _HANDOVER_SECONDS
        while time.monotonic() < deadline and os.getppid() == program and not has_lock(program):
            time.sleep(_LOOK_SECONDS)
    finally:
        os._exit(0)
