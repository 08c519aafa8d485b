"""Runs the blocking work of Pulumi resource hooks in a separate thread pool.

All threads of the default pool may be waiting for a hook, so ``asyncio.to_thread`` could deadlock.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from components.run import shared


class _HookThreads:
    def __init__(self) -> None:
        self.executor = ThreadPoolExecutor(max_workers=32, thread_name_prefix="hook")
        self.in_flight: set[object] = set()


def is_any_running() -> bool:
    """Returns whether a call of :func:`in_thread` is in progress."""
    return bool(shared(_HookThreads).in_flight)


async def in_thread[**P, T](work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Runs ``work`` in the thread pool for Pulumi resource hooks, and returns its result."""
    call = partial(work, *args, **kwargs)
    hooks = shared(_HookThreads)
    hooks.in_flight.add(call)
    try:
        return await asyncio.get_running_loop().run_in_executor(hooks.executor, call)
    finally:
        hooks.in_flight.discard(call)
