"""Turns the end of a command into an exit code, and an error into a sentence."""

from __future__ import annotations

import sys
from collections.abc import Callable

STOPPED = 130


def exit_code(
    act: Callable[[], int | None],
    *expected: type[Exception],
    stopped: str = "",
    prefix: str = "",
) -> int:
    """The result of `act`, or 0 if it returns nothing; 1 for an `expected` error, 130 for Ctrl-C.

    It prints the error's text on standard error, and `stopped` after Ctrl-C. Any other error is a
    fault of ours and keeps its traceback.
    """
    try:
        return act() or 0
    except expected as error:
        _echo(str(error), prefix)
        return 1
    except KeyboardInterrupt:
        _echo(stopped, prefix)
        return STOPPED


def _echo(text: str, prefix: str) -> None:
    for line in text.splitlines():
        print(f"{prefix}{line}", file=sys.stderr)
