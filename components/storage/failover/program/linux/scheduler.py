"""Implements the failover program's clock and background jobs with asyncio."""

import asyncio
import traceback
from collections.abc import Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any


def uptime() -> float:
    """Returns the seconds since boot, including time suspended, unlike asyncio's clock."""
    return float(Path("/proc/uptime").read_text().split()[0])


class AsyncioScheduler:
    """Implements :class:`interfaces.Scheduler`. ``crash`` is the last traceback of a task."""

    def __init__(self) -> None:
        self.crash = ""
        self._woken = asyncio.Event()
        # asyncio keeps only weak references.
        self._tasks: set[asyncio.Task[None]] = set()

    def now(self) -> float:
        return uptime()

    async def pause(self, seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._woken.wait()
        self._woken.clear()

    def wake(self) -> None:
        self._woken.set()

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._forget)

    def mutex(self) -> asyncio.Lock:
        return asyncio.Lock()

    def _forget(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()):
            self.crash = "".join(traceback.format_exception(error))
