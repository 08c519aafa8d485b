"""Ends a plugin when its official counterpart ends: at a signal, but not with a killed engine.

`cloudlet/toolchain/stand_ins/README.md` has the rule for each plugin.
"""

import atexit
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import FrameType
from typing import Final, Literal, NoReturn

# The official plugins that check their engine do so at this interval, counted from their start.
_CHECK_SECONDS: Final = 300.0
# The official language host kills the program so long after it has interrupted it.
_GRACE_SECONDS: Final = 5.0
_POLL_SECONDS: Final = 0.1
_ENGINE: Final = os.getppid()


def take_name(kind: Literal["resource", "language"]) -> None:
    """Gives this process the name of an official plugin, by which `pulumi_run/orphans.py` finds it.

    Only Linux has this file.
    """
    with suppress(OSError):
        Path("/proc/self/comm").write_text(f"pulumi-{kind}", encoding="utf-8")


def end_on_signal(last: Callable[[], None] | None = None) -> None:
    """Makes this process exit quietly on SIGINT, which Pulumi's engine sends, and on SIGTERM.

    Call this once, on the main thread, before serving. `last` is a cleanup function that runs in
    both cases; it must be quick.
    """
    begun = threading.Lock()

    def leave(_signal: int = 0, _frame: FrameType | None = None) -> None:
        # A second signal may come while `last` runs, and must not start `last` again.
        if not begun.acquire(blocking=False):
            return
        try:
            if last is not None:
                last()
            sys.stdout.flush()
            sys.stderr.flush()
        finally:
            # Exit without an error, because the engine may be gone. os._exit does not wait for
            # threads that still wait for a phone.
            os._exit(0)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, leave)


def end_at_failed_check() -> None:
    """Sends SIGTERM to this process at the first periodic check that finds the engine dead."""

    def check() -> None:
        time.sleep(_CHECK_SECONDS)
        while not _is_orphan():
            time.sleep(_CHECK_SECONDS)
        os.kill(os.getpid(), signal.SIGTERM)

    threading.Thread(target=check, daemon=True).start()


def end_if_orphan() -> None:
    """Exits at once if the engine is dead. An official plugin that cannot log to its engine prints
    the message instead, and SIGPIPE then ends it."""
    if _is_orphan():
        os._exit(1)


def fork_program() -> None:
    """Returns in a child process, which may run the Pulumi program. Call it before gRPC is loaded.

    The parent stays as the language host, because that outlives the program of a killed engine.
    """
    if program := os.fork():
        _host(program)


def _host(program: int) -> NoReturn:
    take_name("language")
    # The engine interrupts the whole process group, and the host ends after the program.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    has_ended = threading.Event()

    def leave(_signal: int, _frame: FrameType | None) -> None:
        if not has_ended.is_set():
            with suppress(ProcessLookupError):
                os.kill(program, signal.SIGTERM)
        os._exit(0)

    def stop_program() -> None:
        while not _is_orphan():
            time.sleep(_POLL_SECONDS)
        for number in (signal.SIGINT, signal.SIGKILL):
            if not has_ended.is_set():
                with suppress(ProcessLookupError):
                    os.kill(program, number)
                has_ended.wait(_GRACE_SECONDS)

    signal.signal(signal.SIGTERM, leave)
    threading.Thread(target=stop_program, daemon=True).start()
    end_at_failed_check()
    status = os.waitstatus_to_exitcode(os.waitpid(program, 0)[1])
    has_ended.set()
    signal.signal(signal.SIGINT, leave)
    while _is_orphan():
        time.sleep(_POLL_SECONDS)
    os._exit(status if status >= 0 else 128 - status)


@contextmanager
def unwinding_first() -> Generator[None]:
    """Makes SIGINT raise KeyboardInterrupt in the ``with`` block, so that the user's ``finally``
    clauses run before :func:`end_on_signal` exits. A signal handler that the block sets stays."""

    def interrupt(_signal: int, _frame: FrameType | None) -> None:
        signal.signal(signal.SIGINT, leave)
        raise KeyboardInterrupt

    leave = signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    except KeyboardInterrupt:
        if signal.getsignal(signal.SIGINT) is leave:
            signal.raise_signal(signal.SIGINT)
        raise
    finally:
        if signal.getsignal(signal.SIGINT) is interrupt:
            signal.signal(signal.SIGINT, leave)


def run_atexit() -> None:
    """Runs the ``atexit`` handlers now. Python itself would first wait for all threads."""
    atexit._run_exitfuncs()  # noqa: SLF001


def _is_orphan() -> bool:
    return os.getppid() != _ENGINE
