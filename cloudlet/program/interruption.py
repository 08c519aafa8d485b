"""Stops the program early, with one message for the user.

The engine interrupts the program when a resource has failed. The program itself ends early if the
lab's file has a mistake.
"""

import os
import signal
import sys
import threading
import time
from collections.abc import Collection, Generator
from contextlib import contextmanager
from types import FrameType

import pulumi

from components.project import run_log
from components.run import current_run

# With this exit code, Pulumi's language host knows that the message is already printed.
ALREADY_REPORTED = 32
# The language host kills the program five seconds after the interrupt.
_HOOK_SECONDS = 4.5
_expects_hooks = threading.Event()


def end_quietly() -> None:
    """From now on, an interrupt ends this process without a message.

    Otherwise, Python prints a traceback of some forty lines below the real error. If the program
    runs inside a host with its own handler, that handler stays.
    """
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, _end)


def expect_hooks() -> None:
    """From now on, an interrupt leaves a hook that the engine has just called time to arrive."""
    _expects_hooks.set()


def _end(_signal: int, _frame: FrameType | None) -> None:
    in_flight = current_run().hooks_in_flight
    if not in_flight and not _expects_hooks.is_set():
        _exit()
    # The engine would report each unanswered hook as an error. Hooks need this thread to answer.
    threading.Thread(target=_exit_after, args=(in_flight,), daemon=True).start()


def _exit_after(in_flight: Collection[object]) -> None:
    deadline = time.monotonic() + _HOOK_SECONDS
    while time.monotonic() < deadline:
        busy = bool(in_flight)
        # This pause also lets gRPC send the last hook's answer before the process ends.
        time.sleep(0.2)
        if not busy and not in_flight:
            break
    _exit()


def _exit() -> None:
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
        run_log.failure_in_pulumi("program", error)
        pulumi.log.error(str(error))
        raise SystemExit(ALREADY_REPORTED) from None
