"""What the program tells a stack's rollouts about the trial of its new images. Does no I/O."""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Self

from components.compose import StackSpec
from components.services.stack_order import in_dependency_order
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
    internal: Sequence[str] = ()
    """See :func:`internal_of`."""
    is_resumed: bool = False
    """Whether an interrupted run has made the backups."""
    keeps_data: bool = False
    """Whether users may have written since then, so that a failure must not roll back."""
    is_downgrade: bool = False
    """Whether the user has accepted an image that is older than the data."""
    is_by_update: bool = False
    """Whether `cloudlet update` runs it, which allows for long migrations."""
    program: int = 0
    """The id of the program's process. Once that has ended, no further rollout comes."""

    def dump(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def parse(cls, text: str) -> Self:
        fields = json.loads(text)
        for service in fields["planned"]:
            del service["facts"]
            service["origin"] = ImageOrigin(service["origin"])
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
        if key in keys and not service.ports
        if not any(spec.networks[one.network].external for one in service.attachments)
    ]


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
