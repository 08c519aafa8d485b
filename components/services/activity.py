"""Tracks the operations in progress in this Pulumi run. A rollout tolerates task failures while
other operations continue, because its service may fail until its dependencies run."""

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass

from components.project.polling import clock
from components.run import shared


@dataclass(eq=False, kw_only=True)
class Work:
    """A running rollout or image transfer. ``stuck`` marks a rollout whose tasks keep failing.
    ``may_serve`` marks the rollout of a service that others may connect to, as to a database."""

    stuck: bool = False
    may_serve: bool = False


class _Activity:
    """The operations in progress in this Pulumi run, and the monotonic time when one last ended."""

    def __init__(self) -> None:
        self.work: set[Work] = set()
        self.work_ended = float("-inf")
        self.server_started = float("-inf")


@contextmanager
def busy() -> Generator[Work]:
    """Registers the ``with`` block as work in progress, for :func:`idle_seconds`."""
    activity, own = shared(_Activity), Work()
    activity.work.add(own)
    try:
        yield own
    finally:
        activity.work.discard(own)
        if not own.stuck:
            activity.work_ended = clock.now()
            if own.may_serve:
                activity.server_started = clock.now()


def idle_seconds(own: Work) -> float:
    """Returns the seconds since any operation but ``own`` was in progress; infinite if none was."""
    activity = shared(_Activity)
    if any(other is not own and not other.stuck for other in list(activity.work)):
        return 0.0
    return clock.now() - activity.work_ended


def seconds_since_server_started() -> float:
    """Returns the seconds since a rollout with ``may_serve`` ended; infinite if none has."""
    return clock.now() - shared(_Activity).server_started
