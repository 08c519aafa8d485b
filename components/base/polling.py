"""Deadlines and polling, on one clock that tests can replace."""

import time
from collections.abc import Callable, Iterator
from typing import Final

_POLL_SECONDS: Final = 0.25
# A poll that takes this long has waited for a phone that stalled, or for an election.
STALLED_POLL_SECONDS: Final = 10.0


class Clock:
    """The monotonic clock. Tests replace the methods of its one instance, ``clock``."""

    def now(self) -> float:
        return time.monotonic()

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


clock: Final = Clock()


class Deadline:
    """A timeout that starts when the object is created."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self._started = clock.now()

    @property
    def elapsed(self) -> float:
        return clock.now() - self._started

    @property
    def remaining(self) -> float:
        return max(0.0, self.seconds - self.elapsed)

    @property
    def expired(self) -> bool:
        return self.elapsed >= self.seconds

    def restart(self) -> None:
        self._started = clock.now()


def poll(seconds: float, *, every: float = _POLL_SECONDS) -> Iterator[Deadline]:
    """Runs a ``for`` loop's body immediately, and again after each pause until the timeout.

    The body always runs at least once. It receives the deadline, and can restart it on progress.
    """
    deadline = Deadline(seconds)
    yield deadline
    while not deadline.expired:
        clock.sleep(every)
        yield deadline


def wait_until(done: Callable[[], object], seconds: float, *, every: float = _POLL_SECONDS) -> bool:
    """Polls ``done``, and returns whether it became true within ``seconds``."""
    return any(done() for _ in poll(seconds, every=every))


def wait_past_stall(
    done: Callable[[], object], seconds: float, *, every: float = _POLL_SECONDS
) -> bool:
    """Works like :func:`wait_until`, but the first poll that stalls starts the timeout again. Use
    it to wait for Swarm, which does no work while it has no leader."""
    has_stalled = False
    for deadline in poll(seconds, every=every):
        began = deadline.elapsed
        if done():
            return True
        if not has_stalled and deadline.elapsed - began >= STALLED_POLL_SECONDS:
            has_stalled = True
            deadline.restart()
    return False
