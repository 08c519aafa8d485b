"""File locks that serialize commands which write the same files."""

import fcntl
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from components.project import ignored_folders


@contextmanager
def exclusive(path: Path, waiting: Callable[[], object] = lambda: None) -> Iterator[int]:
    """Locks `path` exclusively during the block. Calls `waiting` if the lock is already taken.
    Yields the file descriptor: a child process that inherits it keeps the lock after a kill."""
    ignored_folders.make_generated(path.parent)
    with path.open("w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            waiting()
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield lock.fileno()
