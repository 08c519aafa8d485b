"""Runs the work of a resource hook in a thread of its own.

All of Pulumi's threads may wait for a hook, so with ``asyncio.to_thread`` it could wait forever.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import ParamSpec, TypeVar

from components.run import current_run

P = ParamSpec("P")
T = TypeVar("T")


async def in_thread(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Returns the result of ``work``, which may take long."""
    call = partial(work, *args, **kwargs)
    run = current_run()
    run.hooks_in_flight.add(call)
    try:
        return await asyncio.get_running_loop().run_in_executor(run.hook_threads, call)
    finally:
        run.hooks_in_flight.discard(call)
