"""Knows what else this run does, because services may fail until the ones that they need run.

All resources of a run are in one process of Pulumi, each in its own thread.
"""

import time
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass, field


@dataclass(eq=False, kw_only=True)
class Work:
    """One thing that this run does now. ``stuck``: it is a service that keeps failing."""

    stuck: bool = False


@dataclass(kw_only=True)
class _Run:
    """``ended`` is when the last work ended."""

    going: set[Work] = field(default_factory=set[Work])
    ended: float = float("-inf")


_run = _Run()


@contextmanager
def busy() -> Generator[Work]:
    """During this block, :func:`idle_seconds` counts this as work."""
    mine = Work()
    _run.going.add(mine)
    try:
        yield mine
    finally:
        _run.going.discard(mine)
        if not mine.stuck:
            _run.ended = time.monotonic()


def idle_seconds(mine: Work) -> float:
    """For how many seconds this run has done nothing besides ``mine``; infinite if it never did."""
    if any(other is not mine and not other.stuck for other in list(_run.going)):
        return 0.0
    return time.monotonic() - _run.ended
