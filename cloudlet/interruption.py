"""Stops the program early, with one message for the user.

The engine interrupts the program when a resource has failed. The program itself ends early if the
lab's file has a mistake.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Generator
from contextlib import contextmanager
from types import FrameType

import pulumi

# With this exit code, Pulumi's language host knows that the message is already printed.
ALREADY_REPORTED = 32


def end_quietly() -> None:
    """From now on, an interrupt ends this process without a message.

    Otherwise, Python prints a traceback of some forty lines below the real error. If the program
    runs inside a host with its own handler, that handler stays.
    """
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, _end)


def _end(_signal: int, _frame: FrameType | None) -> None:
    sys.stdout.flush()
    sys.stderr.flush()
    # sys.exit would wait for threads that wait for the engine.
    os._exit(ALREADY_REPORTED)


@contextmanager
def report_run_error() -> Generator[None]:
    """During the block, a :class:`pulumi.RunError` ends the program and prints only its own text.

    Otherwise, Pulumi's language host would add that the program ended with exit code 1.
    """
    try:
        yield
    except pulumi.RunError as error:
        pulumi.log.error(str(error))
        raise SystemExit(ALREADY_REPORTED) from None
