"""Collects the stacks of a swarm, until the program's own code has ended.

A program declares its stacks after their swarm. But some resources serve all stacks: the one that
chooses the volumes' phones, and each phone's open ports and scheduler.
"""

import asyncio
from collections.abc import Collection

import pulumi

from components.base.argument_errors import ArgumentValueError
from components.base.polling import Deadline
from components.compose import StackSpec
from components.pulumi_compat import has_raised, is_in_blocking_call

# A blocking call of the program may itself wait for the swarm, which waits for the volumes.
BLOCKED_TIMEOUT_SECONDS = 30.0
_POLL_SECONDS = 0.02


class DeclaredStacks:
    """``specs`` has all stacks, by name, when ``complete`` is done. ``expected`` names those of a
    lab, whose swarm must not wait for the user's code after ``deploy()``."""

    def __init__(self, expected: Collection[str] | None) -> None:
        self.specs: dict[str, StackSpec] = {}
        # Pulumi still creates resources after the program has raised an error.
        self.has_invalid_stack = False
        self._expected, self._program = expected, _current_task()
        self.complete = asyncio.ensure_future(self._wait())

    @property
    def may_lack_stacks(self) -> bool:
        """Whether the program has failed, so that an absent stack is no removed one."""
        if self.has_invalid_stack:
            return True
        return self._program is not None and has_raised(self._program)

    def add(self, spec: StackSpec) -> None:
        """Raises ValueError if the stack comes too late for its volumes."""
        self.specs[spec.name] = spec
        # Only a module that a test with mocks imports runs outside a task.
        if not self.complete.done() or not self._program:
            return
        advice = (
            "create it together with the swarm: not in `apply`, after `await`, or after a call "
            "that waits for the swarm. Its keywords variables and secrets take Outputs"
        )
        services, late = spec.services.values(), f"the stack {spec.name} is created too late"
        if any(service.pinned_volumes or service.pinned_folders for service in services):
            raise ArgumentValueError(f"{late} to tie its volumes to phones; {advice}")
        if any(service.schedule or service.host_ports for service in services):
            pulumi.warn(f"{late} to schedule its jobs, or open its ports; {advice}")

    async def _wait(self) -> None:
        deadline = Deadline(BLOCKED_TIMEOUT_SECONDS)
        while self._expects_more() and not deadline.expired:  # noqa: ASYNC110  Pulumi has no event
            await asyncio.sleep(_POLL_SECONDS)

    def _expects_more(self) -> bool:
        if self._expected is not None and self.specs.keys() >= {*self._expected}:
            return False
        return self._program is not None and is_in_blocking_call(self._program)


def _current_task() -> asyncio.Task[object] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None
