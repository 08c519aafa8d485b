"""Spares Pulumi's SDK work that no user of cloudlet sees: more than half of the time that a program
for 100 phones needs.

All of it is inside the SDK. Where a version of the SDK lacks a name that is used here, that part
stays as it is.
"""

from __future__ import annotations

import asyncio
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

import pulumi
from pulumi.runtime import resource, settings
from pulumi.runtime.proto import resource_pb2, source_pb2


def lighten() -> None:
    """Call this before the program makes its first resource."""
    # The SDK waits for the engine after each of some five lines for every resource. `pulumi
    # --debug` still prints the lines of the engine and its plugins.
    pulumi.log.debug = _no_line
    # The place in the program where a resource was made. cloudlet's users write no such places.
    if hasattr(resource, "_get_stack_trace"):
        setattr(resource, "_get_stack_trace", source_pb2.StackTrace)  # noqa: B010 - private
    requests: Any = getattr(settings, "_get_rpc_manager", None)
    if requests is not None:
        requests().rpcs.append(asyncio.ensure_future(_await_outputs()))


@contextmanager
def starting_provider() -> Generator[None]:
    """During the block, the engine starts the process of dynamic providers.

    The engine starts a provider at the first request for it. This request calls a function that
    does not exist, and nobody needs its error.
    """
    monitor: Any = settings.get_monitor()
    # Pulumi's mocks have no such method, and no process.
    send = getattr(getattr(monitor, "Invoke", None), "future", None)
    sent = send and send(resource_pb2.ResourceInvokeRequest(tok="pulumi-python:index:nothing"))
    yield
    if sent:
        sent.exception()


def _no_line(*_line: Any, **_more: Any) -> None:
    """Takes the place of a function that sends a line to the engine."""


async def _await_outputs() -> None:
    """Waits for all outputs together, until one fails.

    The SDK waits for the first one that is ready, and then again for all others. It still does so
    after this, and raises the errors.
    """
    while not any(map(_has_failed, _outputs())):
        pending = [output for output in _outputs() if not output.done()]
        if not pending:
            return
        await asyncio.wait(pending, return_when=asyncio.FIRST_EXCEPTION)


def _has_failed(output: asyncio.Future[Any]) -> bool:
    return output.done() and (output.cancelled() or output.exception() is not None)


def _outputs() -> set[asyncio.Future[Any]]:
    """The outputs that the SDK knows. One that is ready without an error leaves this set."""
    known: Any = settings.SETTINGS
    return known.outputs
