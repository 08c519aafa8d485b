"""Keeps the states that a command has read from a remote backend, until it next writes one."""

from collections.abc import Callable
from copy import deepcopy

from components.run import shared
from components.state.saved_state import State


class _Exports(dict[tuple[str, str], State | None]):
    """The states by backend and Pulumi stack."""


def once(backend: str, stack: str, read: Callable[[], State | None]) -> State | None:
    """Returns a copy of the result of ``read``, or of its last successful call."""
    known = shared(_Exports)
    state = known[backend, stack] = known[backend, stack] if is_kept(backend, stack) else read()
    return deepcopy(state)


def is_kept(backend: str, stack: str) -> bool:
    """Returns whether :func:`once` would answer without Pulumi."""
    return (backend, stack) in shared(_Exports)


def forget() -> None:
    """Makes the next read ask the backend again."""
    shared(_Exports).clear()
