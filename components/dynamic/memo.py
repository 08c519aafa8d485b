"""Keeps an answer for a moment, so that several resources of a run ask a phone only once."""

import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from threading import Lock
from typing import Any, TypeVar, cast

from components.run import current_run

T = TypeVar("T")


@dataclass(kw_only=True)
class Memo:
    """The last answer, which may be an error. Other threads wait at the lock meanwhile."""

    lock: Lock = field(default_factory=Lock)
    value: Any = None
    error: Exception | None = None
    expires: float = 0.0


def cached(key: Hashable, make: Callable[[], T], seconds: float) -> T:
    """The result of ``make()``, or its error. A second call with the same ``key`` within
    ``seconds`` gets the same result.

    Threads that ask at the same time wait for one call. ``key`` must contain everything that
    changes the answer.
    """
    run = current_run()
    with run.memos_mutex:
        answer = run.memos.setdefault(key, Memo())
    with answer.lock:
        if time.monotonic() >= answer.expires:
            answer.value, answer.error = None, None
            try:
                answer.value = make()
            except Exception as error:  # noqa: BLE001 - raised again below, for each who asks
                answer.error = error
            answer.expires = time.monotonic() + seconds
        if answer.error is not None:
            raise answer.error
        return cast(T, answer.value)


def invalidate(key: Hashable) -> None:
    """Forgets the answer for ``key``. Call this after you changed what it depends on."""
    run = current_run()
    with run.memos_mutex:
        run.memos.pop(key, None)
