"""Lets the checks of a Pulumi program wait for its outputs, and print from their threads."""

import asyncio
from collections.abc import Callable, Mapping
from contextvars import copy_context
from functools import partial
from typing import Any

import pulumi


async def resolved(inputs: Mapping[str, Any]) -> dict[str, Any]:
    """Waits for the Outputs among the values. Raises pulumi.RunError if one stays unknown."""
    known = await pulumi.Output.from_input({**inputs}).future()
    if known is None:
        # Only with --continue-on-error.
        raise pulumi.RunError("an earlier step has failed, so a stack with data is not deployed")
    return known


def logger(*, is_status: bool = False) -> Callable[[str], None]:
    """Returns a function for other threads: Pulumi's log works only in the program's own."""
    loop, context = asyncio.get_running_loop(), copy_context()

    def log(line: str) -> None:
        loop.call_soon_threadsafe(partial(pulumi.info, line, ephemeral=is_status), context=context)

    return log
