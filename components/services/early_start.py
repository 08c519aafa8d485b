"""Starts a new service's tasks without waiting for pulumi-docker to report it as created.

That provider sleeps for two seconds after it creates a service or a network, which delays the
rollout. If an early start fails, the rollout sends the spec as usual and reports any error.
Gain: 2.7 s until a new stack answers.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from threading import Event
from typing import Any

import pulumi

from components.base.hook_threads import in_thread
from components.base.polling import Deadline
from components.compose import Service, StackSpec
from components.compose.identifiers import EARLY_LABEL
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.remote.swarm_objects import ServiceSpec

from .sending import update_service
from .specs.disk_marks import may_be_on_disk
from .specs.periodic import LONG_DELAY

_POLL_SECONDS = 0.1
_TIMEOUT_SECONDS = 5.0


def may_start_early(service: Service) -> bool:
    """Returns whether a new service's tasks may start before its rollout. They may not if they can
    end, as the rollout could rerun them, or may use a removable disk, which the rollout checks."""
    paths = (mount.volume_driver_options.get("device", mount.source) for mount in service.mounts)
    if any(map(may_be_on_disk, paths)):
        return False
    always_restarts = service.restart.condition == "any" and not service.restart.max_attempts
    may_end = service.may_end or service.restart.delay >= LONG_DELAY
    return always_restarts and not may_end


class EarlyStart:
    """Starts a new service's tasks once all events in ``after`` are set, ahead of the Pulumi
    resource that rolls it out. ``spec`` uses network names, because the ids are not known yet."""

    def __init__(
        self,
        *,
        spec: pulumi.Input[ServiceSpec],
        login: pulumi.Input[str],
        access: Access,
        after: Sequence[Event],
    ) -> None:
        self._inputs: dict[str, Any] = {"spec": spec, "login": login, **access.to_inputs()}
        self._after = after
        self._cancelled = Event()
        self._attempt: asyncio.Future[None] | None = None

    def begin(self) -> None:
        """Begins to start tasks in the background. Call it just before the service is created."""
        self._attempt = asyncio.ensure_future(self._try())

    async def end(self, service_id: str) -> str:
        self._cancelled.set()
        if self._attempt is not None:
            await self._attempt
        return service_id

    async def _try(self) -> None:
        known = await pulumi.Output.from_input(self._inputs).future()
        if known is not None:
            await in_thread(start, known, self._after, self._cancelled)


class EarlyStarts:
    """Tracks what the early starts of one stack wait for: its images, the resource
    ``before_tasks``, and its networks' names.

    A killed `up` may have left a network that Pulumi does not know. A service that refers to it by
    name would keep it from being deleted, and Swarm refuses a second network with that name.
    """

    def __init__(
        self,
        spec: StackSpec,
        access: Access,
        sent_images: pulumi.CustomResource | None,
        before_tasks: pulumi.CustomResource,
    ) -> None:
        self._networks, self._access = spec.networks, access
        self._cleared = {network.name: Event() for network in spec.networks.values()}
        self._has_images, self._may_run_tasks = Event(), Event()
        _set_when_known(self._may_run_tasks, before_tasks.id)
        _set_when_known(self._has_images, sent_images.id if sent_images else "")

    def clear_network(self, name: str) -> None:
        """Records that no leftover network has this name."""
        self._cleared[name].set()

    def watch_networks(self, ids: Mapping[str, pulumi.Input[str]]) -> None:
        """Clears each network, by compose key, when its id is known: no hook runs if it exists."""
        for key, network in self._networks.items():
            _set_when_known(self._cleared[network.name], ids[key])

    def prepare(
        self,
        spec: pulumi.Input[ServiceSpec],
        login: pulumi.Input[str],
        gates: Sequence[pulumi.Input[pulumi.Resource]] = (),
    ) -> EarlyStart:
        has_passed = Event()
        _set_when_known(has_passed, pulumi.Output.from_input([*gates]).apply(lambda _: ""))
        after = [self._has_images, self._may_run_tasks, has_passed, *self._cleared.values()]
        return EarlyStart(spec=spec, login=login, access=self._access, after=after)


def _set_when_known(event: Event, value: pulumi.Input[str]) -> None:
    pulumi.Output.from_input(value).apply(lambda _: event.set())


def start(props: Mapping[str, Any], after: Sequence[Event], cancelled: Event) -> None:
    """Sends a service's spec once the service and its networks exist, or gives up if cancelled."""
    spec: ServiceSpec = props["spec"]
    marked: ServiceSpec = {**spec, "Labels": spec.get("Labels", {}) | {EARLY_LABEL: "yes"}}
    deadline = Deadline(_TIMEOUT_SECONDS)
    with suppress(PhoneError), manager_of(props) as manager:
        while not cancelled.wait(_POLL_SECONDS) and not deadline.expired:
            if all(event.is_set() for event in after):
                with suppress(EngineError):
                    update_service(manager, spec["Name"], marked, props["login"])
                    return
