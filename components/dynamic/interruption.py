"""Exits the Pulumi program early, with one message for the user and no traceback.

Pulumi's engine interrupts the program when a resource has failed. The program also exits early if
the lab's config file has an error.
"""

import asyncio
import atexit
import os
import signal
import sys
import threading
from collections.abc import Generator
from contextlib import contextmanager
from functools import partial
from types import FrameType
from typing import Any

import pulumi

from components import pulumi_compat
from components.base import hook_threads
from components.base.polling import Deadline, clock
from components.project import run_log

# With this exit code, Pulumi's language host knows that the message is already printed.
ALREADY_REPORTED = 32
# The language host kills the program five seconds after the interrupt.
_HOOK_TIMEOUT_SECONDS = 4.5


def owns_process() -> bool:
    """Returns whether the program may handle signals and exit: it is neither inline nor a test."""
    return not pulumi_compat.is_inline() and not pulumi_compat.is_mocked()


def end_quietly() -> None:
    """Installs a SIGINT handler that exits without a message, unless a custom one exists.

    Otherwise, Python prints a traceback of some forty lines below the real error. The program's
    ``finally`` and ``atexit`` handlers still run.
    """
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        loop = _running_loop()
        signal.signal(signal.SIGINT, partial(_on_interrupt, loop and asyncio.current_task(loop)))


def _on_interrupt(
    program: asyncio.Task[Any] | None, _signal: int, _frame: FrameType | None
) -> None:
    """Handles SIGINT. ``program`` is the task in which Pulumi runs ``__main__.py``."""
    loop = _running_loop()
    if loop is None:
        _exit()
    elif program is not None and asyncio.current_task(loop) is program:
        # The event loop runs this after the program's `finally`, and before the traceback.
        loop.call_soon_threadsafe(_exit)
        raise KeyboardInterrupt
    else:
        # The engine would report each unanswered hook as an error. Hooks need this thread.
        threading.Thread(target=_exit_after_hooks, daemon=True).start()


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def _exit_after_hooks() -> None:
    deadline = Deadline(_HOOK_TIMEOUT_SECONDS)
    while not deadline.expired:
        busy = hook_threads.is_any_running()
        # In this pause, a hook that the engine has just called arrives, and gRPC sends the last
        # hook's answer.
        clock.sleep(0.2)
        if not busy and not hook_threads.is_any_running():
            break
    _exit()


def _exit() -> None:
    """Exits like ``sys.exit``, but without joining threads that wait for Pulumi's engine."""
    try:
        atexit._run_exitfuncs()  # noqa: SLF001  # pyright: ignore[reportPrivateUsage]
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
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
        if not owns_process():
            raise
        pulumi.log.error(str(error))
        raise SystemExit(ALREADY_REPORTED) from None
