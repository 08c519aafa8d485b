"""What the program tells a stack's rollouts about the trial of its new images. Does no I/O."""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from typing import Self

from components.compose import Service, StackSpec, storage
from components.services.stack_order import in_dependency_order
from components.storage.downgrades import sidecars
from components.storage.downgrades.data_paths import DataPath
from components.storage.downgrades.image_history import ImageOrigin
from components.storage.downgrades.version_model import PlannedService


@dataclass(frozen=True, kw_only=True)
class TrialPlan:
    """The trial of the ``planned`` images on ``volumes``. Services have their names in Swarm."""

    stack: str
    began: int
    """The Unix time in the names of the pre-update backups."""
    volumes: Sequence[str]
    planned: Sequence[PlannedService]
    declared: Sequence[str]
    """The services in the files of all stacks."""
    changing: Sequence[str]
    """The services that get a different image, or are new."""
    awaited: Sequence[str]
    """The services whose rollouts must succeed. The trial itself starts the others."""
    needs: Mapping[str, Sequence[str]]
    """See :func:`needs_of`."""
    servers: Sequence[str]
    """See :func:`servers_of`."""
    scheduled: Sequence[str] = ()
    """The ``volumes`` that get a scheduled backup, because their phone has no room for a copy."""
    internal: Sequence[str] = ()
    """See :func:`internal_of`."""
    stopping: Sequence[str] | None = None
    """The services that stop for the backup, which only pauses the others. ``None`` means all."""
    is_rolling: bool = False
    """Whether the old version serves throughout, so that the backup is all; see :func:`rolls`."""
    is_undo: bool = False
    """Whether the images return to today's data. That is no update that could be undone."""
    is_resumed: bool = False
    """Whether an interrupted run has made the backups."""
    keeps_data: bool = False
    """Whether users may have written since then, so that a failure must not roll back."""
    is_downgrade: bool = False
    """Whether an image is older than the data, so that it may need an earlier backup."""
    is_by_update: bool = False
    """Whether `cloudlet update` runs it, which allows for long migrations."""
    program: int = 0
    """The id of the program's process. Once that has ended, no further rollout comes."""

    def spares(self, service: str) -> bool:
        """Returns whether the service goes on running during the backup. One that has left the
        files stops, because a renamed service may take its place."""
        if self.stopping is None:
            return False
        return self.is_rolling or (service in self.declared and service not in self.stopping)

    def dump(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def parse(cls, text: str) -> Self:
        fields = json.loads(text)
        for service in fields["planned"]:
            del service["facts"]
            service["origin"] = ImageOrigin(service["origin"])
            service["paths"] = tuple(map(DataPath.parse, service["paths"]))
        return cls(**fields | {"planned": [PlannedService(**one) for one in fields["planned"]]})


def needs_of(spec: StackSpec) -> dict[str, list[str]]:
    """Returns, for each of the stack's services, those that must be ready before it starts."""
    return {
        f"{spec.name}_{key}": [
            f"{spec.name}_{needed}"
            for needed in service.depends_on
            if needed not in service.depends_on_started
        ]
        for key, service in spec.services.items()
    }


def internal_of(spec: StackSpec) -> list[str]:
    """Returns the services that work only for others of the stack, such as a database or a
    migration: one of those depends on it, and it has no port and no external network."""
    keys = {key for service in spec.services.values() for key in service.depends_on}
    return [
        f"{spec.name}_{key}"
        for key, service in spec.services.items()
        if key in keys and not service.ports and not _has_external_network(spec, service)
    ]


def _has_external_network(spec: StackSpec, service: Service) -> bool:
    return any(spec.networks[one.network].external for one in service.attachments)


def servers_of(spec: StackSpec) -> list[str]:
    """Returns the services for which the file asks for tasks, and does not say that they end."""
    ending = {key for service in spec.services.values() for key in service.depends_on_done}
    return [
        f"{spec.name}_{key}"
        for key, service in spec.services.items()
        if service.started_replicas and key not in ending
        if not (service.schedule or service.mode.endswith("job"))
    ]


def with_dependents(spec: StackSpec, services: Collection[str]) -> list[str]:
    """Returns ``services``, and all services of the stack that depend on them."""
    names = {*services}
    for service in in_dependency_order(spec.services):
        if any(f"{spec.name}_{key}" in names for key in service.depends_on):
            names.add(f"{spec.name}_{service.name}")
    return sorted(names)


def with_migrated(spec: StackSpec, services: Collection[str]) -> list[str]:
    """Returns ``services``, and those that wait for one of them to complete, as for a migration."""
    waiting = (
        f"{spec.name}_{key}"
        for key, service in spec.services.items()
        if any(f"{spec.name}_{needed}" in services for needed in service.depends_on_done)
    )
    return sorted({*services, *waiting})


def rolls(spec: StackSpec, changing: Collection[str]) -> bool:
    """Returns whether users go on writing to the old version while these new builds start. A
    failure must then leave the data as it is, because the backup lacks those writes.

    That is so if the file asks for it, or if an application that does not depend on the builds
    stays in service. It does not count if only the builds show a link to the data.
    """
    changed = [one for key, one in spec.services.items() if f"{spec.name}_{key}" in changing]
    if any(service.build and service.update.order == "start-first" for service in changed):
        return True
    affected, has_link = with_dependents(spec, changing), partial(_has_link_to_data, spec)
    return any(
        has_link(service) or not any(map(has_link, changed))
        for key, service in spec.services.items()
        if f"{spec.name}_{key}" not in affected and _serves_users(spec, service)
    )


def _has_link_to_data(spec: StackSpec, service: Service) -> bool:
    """Returns whether the service writes data, is a migration, or depends on one with data."""
    needed = (spec.services[key] for key in service.depends_on)
    is_awaited = any(service.name in other.depends_on_done for other in spec.services.values())
    return is_awaited or any(map(storage.writable_sources, (service, *needed)))


def _serves_users(spec: StackSpec, service: Service) -> bool:
    """A published port alone does not show an application, because a database may have one."""
    has_hostname = _has_external_network(spec, service)
    if service.build:
        return has_hostname or bool(service.ports)
    has_data = bool(storage.writable_sources(service))
    return has_hostname and has_data and not sidecars.is_proxy_or_cache(service.image)
