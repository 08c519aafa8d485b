"""Holds the objects that all resources of a Pulumi run share, such as a connection pool or a lock.

Pulumi creates each dynamic provider without arguments, so no caller can pass such an object to a
provider. But the providers' process serves exactly one run, as do the program's process and a
command's. So a module defines a small class for its state, and gets the run's instance from
:func:`shared`. Each resource has its own thread, so that class must be thread-safe. A provider must
not keep the instance in an attribute, because Pulumi pickles providers.

No other module keeps state in a module variable (tests/unit/repository/test_module_state.py).
"""

from threading import Lock
from typing import Any

_instances: dict[type, Any] = {}


class RunLock:
    """Base class of a lock that has one instance in a run: ``with shared(Subclass):``."""

    def __init__(self) -> None:
        self._lock = Lock()

    def __enter__(self) -> None:
        self._lock.acquire()

    def __exit__(self, *_: object) -> None:
        self._lock.release()


def shared[T](cls: type[T]) -> T:
    """Returns the only instance of ``cls`` in this Pulumi run or command; creates it on first use.

    Threads that race may each call ``cls()``, so it must have no side effect. They all get the same
    instance, because ``setdefault`` is atomic. A lock could deadlock in a signal handler.
    """
    if cls in _instances:
        return _instances[cls]
    return _instances.setdefault(cls, cls())


def begin_run() -> None:
    """Discards the per-run singletons, before the next test or inline program of a process."""
    _instances.clear()
