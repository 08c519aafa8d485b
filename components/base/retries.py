"""Retries an operation that failed for a temporary reason."""

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final
from urllib.error import HTTPError

from .polling import Deadline, clock

_MAX_RETRY_AFTER_SECONDS: Final = 60


def attempts(pauses: Sequence[float]) -> Iterator[bool]:
    """Runs a ``for`` loop's body once, and again after each pause. Yields true for the last run."""
    for pause in pauses:
        yield False
        clock.sleep(pause)
    yield True


def while_failing[T](
    work: Callable[[], T], errors: tuple[type[Exception], ...], seconds: float, *, pause: float
) -> T:
    """Calls ``work``, and again while it raises one of ``errors``. No attempt begins later than
    ``seconds`` after the first failure."""
    deadline = None
    while True:
        try:
            return work()
        except errors:
            deadline = deadline or Deadline(seconds)
            if deadline.remaining <= pause:
                raise
        clock.sleep(pause)


def while_busy[T](
    request: Callable[[], T], statuses: Collection[int], pauses: Sequence[float]
) -> T:
    """Calls ``request``, and retries it while it fails with one of the HTTP ``statuses``.

    Each retry waits for the server's Retry-After, or else for the next of ``pauses``. Raises
    HTTPError for any other status, or if the server stays busy too long.
    """
    for default in pauses:
        try:
            return request()
        except HTTPError as error:
            retry_after = error.headers.get("Retry-After", "")
            pause = int(retry_after) if retry_after.isdecimal() else default
            if error.code not in statuses or pause > _MAX_RETRY_AFTER_SECONDS:
                raise
            error.close()
            clock.sleep(pause)
    return request()
