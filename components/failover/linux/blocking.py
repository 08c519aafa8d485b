"""Runs what blocks in threads, so that no lease waits for a disk or for a different program."""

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

# For a request that moves no data. ssh notices a dead phone sooner.
REQUEST_SECONDS = 20
# In /proc/PID/stat, after the program's name.
_USER_TIME, _SYSTEM_TIME = 11, 12
_LOOKS = 10


def in_thread(function: Callable[P, T]) -> "Callable[P, CoroutineType[Any, Any, T]]":
    """Makes a coroutine of a blocking function, whose failures become FailoverError."""

    @functools.wraps(function)
    async def wrapper(*arguments: P.args, **options: P.kwargs) -> T:
        try:
            return await asyncio.to_thread(function, *arguments, **options)
        except OSError as error:
            raise FailoverError(str(error)) from error

    return wrapper


class CommandError(FailoverError):
    """The text is the program's last message. ``status`` is None if it took too long."""

    def __init__(self, text: str, status: int | None) -> None:
        super().__init__(text)
        self.status = status


class Commands:
    """Runs programs, and knows whether they progress."""

    def __init__(self) -> None:
        self._running: list[subprocess.Popen[str]] = []
        self._finished = 0

    def start(self, *words: str | Path, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[str]:
        """The caller must :meth:`finish` the process."""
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
        """What the process prints. Raises CommandError if it fails, or after ``seconds``. With
        ``unless_busy``, these count from the last time that it used the processor."""
        try:
            if seconds and unless_busy:
                _wait_while_busy(process, seconds)
                seconds = 1
            printed, message = process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            # Its children may keep the pipes open, so nobody waits for their end.
            with process:
                process.kill()
            raise CommandError("no answer in time", None) from None
        finally:
            self._running.remove(process)
            self._finished += 1
        if process.returncode:
            raise CommandError(_reason(message), process.returncode)
        return printed

    def run(self, *words: str | Path, seconds: float | None = None) -> str:
        """:meth:`start` and :meth:`finish`."""
        return self.finish(self.start(*words), seconds)

    def progress(self) -> int:
        """Grows while a program uses the processor, and when one ends."""
        return self._finished + sum(map(_processor_ticks, list(self._running)))


def _processor_ticks(process: subprocess.Popen[str]) -> int:
    with suppress(OSError):
        fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
        return int(fields[_USER_TIME]) + int(fields[_SYSTEM_TIME])
    return 0


def _wait_while_busy(process: subprocess.Popen[str], seconds: float) -> None:
    """Returns when the process has ended, or has been idle for so long."""
    ticks, idle_looks = -1, 0
    while idle_looks < _LOOKS:
        with suppress(subprocess.TimeoutExpired):
            process.communicate(timeout=seconds / _LOOKS)
            return
        earlier, ticks = ticks, _processor_ticks(process)
        idle_looks = idle_looks + 1 if ticks == earlier else 0


def _reason(message: str) -> str:
    """The last line of a program's message. nft's last lines only repeat its input."""
    lines = message.strip().splitlines() or [""]
    return next((line for line in lines if line.startswith("Error: ")), lines[-1])


def sync(path: Path) -> None:
    """Writes a file, or the names in a folder, to the disk."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def replace_text(file: Path, text: str, *, durable: bool = True) -> None:
    """Writes a line in one step. If ``durable``, it outlives a power cut."""
    new = file.with_name(f"{file.name}.new")
    new.write_text(f"{text}\n")
    if durable:
        sync(new)
    new.rename(file)
    if durable:
        sync(file.parent)


def read_line(file: Path) -> str:
    """Empty if there is no such file."""
    try:
        return file.read_text().strip()
    except OSError:
        return ""


def entries(folder: Path) -> list[str]:
    """The names in a folder, without hidden ones; none if there is no such folder."""
    try:
        return sorted(it.name for it in folder.iterdir() if not it.name.startswith("."))
    except OSError:
        return []
