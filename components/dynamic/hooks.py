"""Runs the work of a resource hook in a thread of its own."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
T = TypeVar("T")

# All of Pulumi's own threads may wait for a hook. If the hook itself needed one of them
# (`asyncio.to_thread`), it would wait forever.
_threads = ThreadPoolExecutor(max_workers=32, thread_name_prefix="hook")
in_flight: set[object] = set()


async def in_thread(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Returns the result of ``work``, which may take long."""
    call = partial(work, *args, **kwargs)
    in_flight.add(call)
    try:
        return await asyncio.get_running_loop().run_in_executor(_threads, call)
    finally:
        in_flight.discard(call)
