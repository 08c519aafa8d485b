"""Implements the ``depends_on`` condition ``service_started``.

A dependency may turn healthy only after its dependent runs, so waiting for the dependency's whole
rollout could deadlock.
"""

import asyncio
from collections.abc import Mapping
from typing import Any

import pulumi

from components.base.hook_threads import in_thread
from components.pulumi_compat import is_mocked
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, inspect_service, manager_of
from components.remote.swarm_objects import ServiceSpec
from components.services.specs.drift import changed_keys

from .convergence import has_started

# Most rollouts end within this time, so that no poll is needed.
_POLL_SECONDS = 5.0


def when_started(
    rollout: pulumi.Resource,
    drain: pulumi.Resource,
    spec: pulumi.Input[ServiceSpec],
    access: Access,
) -> pulumi.Input[pulumi.Resource]:
    """Returns a Pulumi dependency that resolves as soon as a task with ``spec`` starts, or the
    service's ``rollout`` ends.

    It always resolves to ``drain``, the resource just before the rollout, because a saved plan must
    have the same dependencies as its `up`. Pulumi still stops the dependent service first.
    """

    async def first() -> pulumi.Resource:
        await drain.urn.future()
        known = await pulumi.Output.from_input({"spec": spec, **access.to_inputs()}).future()
        ended = asyncio.ensure_future(rollout.urn.future())
        while not (await asyncio.wait([ended], timeout=_POLL_SECONDS))[0]:
            if known and await in_thread(_has_started, known):
                return drain
        await ended
        return drain

    return (
        drain if pulumi.runtime.is_dry_run() or is_mocked() else pulumi.Output.from_input(first())
    )


def _has_started(props: Mapping[str, Any]) -> bool:
    name = props["spec"]["Name"]
    try:
        with manager_of(props) as manager:
            service = inspect_service(manager, name)
            tasks = manager.get("/tasks", filters={"service": [name]})
    except PhoneError:
        # The rollout reports the error.
        return False
    return not changed_keys(props["spec"], service["Spec"]) and has_started(service, tasks)
