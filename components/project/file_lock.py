"""File locks that serialize commands which write the same files."""

import fcntl
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path

from components.base.errors import CloudletError
from components.base.polling import wait_until
from components.project import ignored_folders


class LockTimeoutError(CloudletError):
    """A different process has kept the lock for the whole wait."""


@contextmanager
def exclusive(
    path: Path, waiting: Callable[[], object] = lambda: None, *, seconds: float | None = None
) -> Generator[int]:
    """Locks `path` exclusively during the block. Calls `waiting` if the lock is already taken.
    Yields the file descriptor: a child process that inherits it keeps the lock after a kill.

    Raises:
        LockTimeoutError: the lock is still taken after `seconds`, if they are given.
    """
    ignored_folders.make_generated(path.parent)
    with path.open("w", encoding="utf-8") as lock:
        if not _take(lock.fileno()):
            waiting()
            if seconds is None:
                fcntl.flock(lock, fcntl.LOCK_EX)
            elif not wait_until(lambda: _take(lock.fileno()), seconds):
                raise LockTimeoutError(path)
        yield lock.fileno()


def _take(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
