"""Runs coroutines in imitated time. A coroutine yields the seconds that it waits, or None."""

from collections import deque
from heapq import heappop, heappush
from types import coroutine

from components.storage.failover.program.interfaces import FailoverError


@coroutine
def sleep(seconds):
    """With None, until the loop wakes the task. That also ends a timed sleep."""
    yield seconds


class Process:
    """Tasks that freeze and die together."""

    def __init__(self):
        self.tasks = {}
        self.is_frozen = False
        self.parked = []


class Task:
    """``turn`` grows with each step, so that only the first reason to wake the task counts."""

    __slots__ = ("error", "is_done", "process", "result", "turn", "waiter", "work")

    def __init__(self, process, work, waiter):
        self.process, self.work, self.waiter = process, work, waiter
        self.turn, self.is_done, self.result, self.error = 0, False, None, None


class Loop:
    """``interrupt`` is called once, between the present step and the next."""

    def __init__(self):
        self.now = 0.0
        self.current = None
        self.interrupt = None
        self._queue = []
        self._count = 0
        self._nature = Process()

    def spawn(self, process, work, waiter=None, delay=0.0):
        task = Task(process, work, waiter)
        process.tasks[task] = None
        self.wake(task, delay)
        return task

    def later(self, seconds, function, *arguments):
        async def call():
            function(*arguments)

        return self.spawn(self._nature, call(), delay=seconds)

    def forever(self, work):
        return self.spawn(self._nature, work)

    def wake(self, task, delay=0.0):
        self._count += 1
        heappush(self._queue, (self.now + delay, self._count, task, task.turn))

    def run(self, seconds, task=None):
        """For so long, or until the ``task`` is done."""
        queue, end = self._queue, self.now + seconds
        while queue and queue[0][0] <= end:
            when, _, ready, turn = heappop(queue)
            if turn != ready.turn or ready.is_done:
                continue
            if ready.process.is_frozen:
                ready.process.parked.append(ready)
                continue
            self.now, self.current = when, ready
            ready.turn = turn = turn + 1
            try:
                delay = ready.work.send(None)
            except StopIteration as stop:
                self._finish(ready, stop.value, None)
            except FailoverError as error:
                self._finish(ready, None, error)
            else:
                if delay is not None:
                    self._count += 1
                    heappush(queue, (when + delay, self._count, ready, turn))
            if self.interrupt:
                interrupt, self.interrupt = self.interrupt, None
                interrupt()
            if task and task.is_done:
                return
        self.now = end

    def _finish(self, task, result, error):
        task.is_done, task.result, task.error = True, result, error
        del task.process.tasks[task]
        if task.waiter:
            self.wake(task.waiter)

    def thaw(self, process):
        process.is_frozen = False
        for task in process.parked:
            self.wake(task)
        process.parked = []

    def kill(self, process, error=None):
        """Whoever waits for one of its tasks gets the ``error``."""
        for task in list(process.tasks):
            self._finish(task, None, error)
            task.work.close()

    def close(self):
        self.kill(self._nature)


class Mutex:
    """As asyncio's lock: first come, first served."""

    def __init__(self, loop):
        self._loop = loop
        self._owner = None
        self._waiting = deque()

    async def __aenter__(self):
        task = self._loop.current
        if self._owner is None:
            self._owner = task
            return
        self._waiting.append(task)
        while self._owner is not task:
            await sleep(None)

    async def __aexit__(self, *_):
        self._owner = self._waiting.popleft() if self._waiting else None
        if self._owner:
            self._loop.wake(self._owner)


class Scheduler:
    """``interfaces.Scheduler`` for a process on a phone that has booted at this time."""

    def __init__(self, loop, process, boot):
        self._loop, self._process, self._boot = loop, process, boot
        self._pausing = None
        self._is_woken = False

    def now(self):
        return self._loop.now - self._boot

    @coroutine
    def pause(self, seconds):
        if not self._is_woken:
            self._pausing = self._loop.current
            yield seconds
        self._pausing, self._is_woken = None, False

    def wake(self):
        self._is_woken = True
        if self._pausing:
            self._loop.wake(self._pausing)

    def spawn(self, work):
        self._loop.spawn(self._process, work)

    def mutex(self):
        return Mutex(self._loop)
