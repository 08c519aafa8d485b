"""Runs blocking I/O in threads, so that lease renewal never waits for a disk or a subprocess."""

import asyncio
import functools
import os
import subprocess
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from types import CoroutineType
from typing import Any, ParamSpec, TypeVar

from ..interfaces import FailoverError

P = ParamSpec("P")
T = TypeVar("T")

# The timeout for a request that moves no data. ssh detects a dead phone sooner.
REQUEST_SECONDS = 20
# In /proc/PID/stat, after the program's name.
_USER_TIME, _SYSTEM_TIME = 11, 12
_IDLE_CHECKS = 10


def in_thread(function: Callable[P, T]) -> "Callable[P, CoroutineType[Any, Any, T]]":
    """Wraps a blocking function as a coroutine, and converts its OSError to FailoverError."""

    @functools.wraps(function)
    async def wrapper(*arguments: P.args, **options: P.kwargs) -> T:
        try:
            return await asyncio.to_thread(function, *arguments, **options)
        except OSError as error:
            raise FailoverError(str(error)) from error

    return wrapper


class ProcessError(FailoverError):
    """A failed subprocess, with its last error line. ``status`` is None after a timeout."""

    def __init__(self, text: str, status: int | None) -> None:
        super().__init__(text)
        self.status = status


class Commands:
    """Runs subprocesses, and tracks whether they make progress."""

    def __init__(self) -> None:
        self._running: list[subprocess.Popen[str]] = []
        self._finished = 0

    def start(self, *words: str | Path, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[str]:
        """Starts a subprocess, which the caller must pass to :meth:`finish`."""
        pipe = subprocess.PIPE
        process = subprocess.Popen(
            words, stdin=stdin, stdout=pipe, stderr=pipe, text=True, errors="replace"
        )
        self._running.append(process)
        return process

    def finish(
        self,
        process: subprocess.Popen[str],
        seconds: float | None = None,
        *,
        unless_busy: bool = False,
    ) -> str:
        """Waits for the process, and returns its stdout. Raises ProcessError if it fails or times
        out. With ``unless_busy``, the timeout restarts whenever the process uses CPU."""
        try:
            if seconds and unless_busy:
                _wait_while_busy(process, seconds)
                seconds = 1
            printed, message = process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            # Its children may keep the pipes open, so do not read them to the end.
            with process:
                process.kill()
            raise ProcessError("no answer in time", None) from None
        finally:
            self._running.remove(process)
            self._finished += 1
        if process.returncode:
            raise ProcessError(_reason(message), process.returncode)
        return printed

    def run(self, *words: str | Path, seconds: float | None = None) -> str:
        return self.finish(self.start(*words), seconds)

    def progress(self) -> int:
        """Returns a counter that grows while a subprocess uses CPU, and when one exits."""
        return self._finished + sum(map(_processor_ticks, list(self._running)))


def _processor_ticks(process: subprocess.Popen[str]) -> int:
    with suppress(OSError):
        fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
        return int(fields[_USER_TIME]) + int(fields[_SYSTEM_TIME])
    return 0


def _wait_while_busy(process: subprocess.Popen[str], seconds: float) -> None:
    ticks, idle_checks = -1, 0
    while idle_checks < _IDLE_CHECKS:
        with suppress(subprocess.TimeoutExpired):
            process.communicate(timeout=seconds / _IDLE_CHECKS)
            return
        earlier, ticks = ticks, _processor_ticks(process)
        idle_checks = idle_checks + 1 if ticks == earlier else 0


def _reason(message: str) -> str:
    """Returns stderr's ``Error:`` line (nft prints its input below it), or else its last line."""
    lines = message.strip().splitlines() or [""]
    return next((line for line in lines if line.startswith("Error: ")), lines[-1])


def sync(path: Path) -> None:
    """Calls fsync on a file or directory."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def replace_text(file: Path, text: str, *, durable: bool = True) -> None:
    """Atomically replaces a file with one line. With ``durable``, it is also synced to disk."""
    new = file.with_name(f"{file.name}.new")
    new.write_text(f"{text}\n")
    if durable:
        sync(new)
    new.rename(file)
    if durable:
        sync(file.parent)


def read_line(file: Path) -> str:
    """Returns the file's stripped content; empty if it cannot be read."""
    try:
        return file.read_text().strip()
    except OSError:
        return ""


def entries(folder: Path) -> list[str]:
    """Lists the names in a folder, except hidden ones; empty if it cannot be read."""
    try:
        return sorted(it.name for it in folder.iterdir() if not it.name.startswith("."))
    except OSError:
        return []
