"""Caches results briefly, so that several resources of a run query a phone only once."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from threading import Lock
from typing import Any, cast

from components.base.polling import clock
from components.run import shared


@dataclass(kw_only=True)
class _Entry:
    """A cached result or exception. Other threads wait at ``lock`` while it is computed."""

    lock: Lock = field(default_factory=Lock)
    value: Any = None
    error: Exception | None = None
    expires: float = 0.0


class _Cache:
    def __init__(self) -> None:
        self.entries: dict[Hashable, _Entry] = {}
        self.mutex = Lock()


def cached[T](key: Hashable, make: Callable[[], T], seconds: float) -> T:
    """Returns the result of ``make()``, or raises its exception; caches either for ``seconds``.

    Concurrent threads share one call. ``key`` must contain everything that affects the result.
    """
    cache = shared(_Cache)
    with cache.mutex:
        answer = cache.entries.setdefault(key, _Entry())
    with answer.lock:
        if clock.now() >= answer.expires:
            answer.value, answer.error = None, None
            try:
                answer.value = make()
            except Exception as error:  # noqa: BLE001 - raised again below, for each caller
                answer.error = error
            answer.expires = clock.now() + seconds
        if answer.error is not None:
            raise answer.error
        return cast(T, answer.value)


def invalidate(key: Hashable) -> None:
    """Discards the cached result for ``key``. Call this after a change that affects the result."""
    cache = shared(_Cache)
    with cache.mutex:
        cache.entries.pop(key, None)


def clear() -> None:
    """Discards all cached results."""
    cache = shared(_Cache)
    with cache.mutex:
        cache.entries.clear()
