"""The objects that the files want, that the state has, and that the swarm has. Does no I/O."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Self

from components.compose import Content, Network, Service, StackSpec
from components.compose.identifiers import NAMESPACE_LABEL
from components.services.specs import marks
from components.services.specs.adoption import is_same_network, network_spec
from components.services.specs.fingerprints import content_name
from components.state.records import Saved
from components.state.stacks import (
    DeployedDrain,
    DeployedExternal,
    DeployedSharedObject,
    DockerObject,
    ServiceRecord,
)

# As in the paths of Docker's API. Services come first, because they use the others.
KINDS = ("services", "networks", "secrets", "configs")
Recorded = DockerObject | ServiceRecord


@dataclass(frozen=True, kw_only=True)
class Found:
    """An object of the swarm. ``spec`` is what Docker's API reports of it."""

    kind: str
    id: str
    spec: Mapping[str, Any]

    @classmethod
    def parse(cls, kind: str, item: Mapping[str, Any]) -> Self:
        return cls(kind=kind, id=item.get("ID") or item["Id"], spec=item.get("Spec") or item)

    @property
    def name(self) -> str:
        return self.spec["Name"]

    @property
    def labels(self) -> Mapping[str, str]:
        return self.spec.get("Labels") or {}

    @property
    def stack(self) -> str:
        return self.labels.get(NAMESPACE_LABEL, "")

    @property
    def mark(self) -> str:
        return marks.read(self.spec)

    @property
    def is_job(self) -> bool:
        return any(mode.endswith("Job") for mode in self.spec.get("Mode", ()))

    def __str__(self) -> str:
        return f"the {self.kind.removesuffix('s')} {self.name}"


@dataclass(frozen=True, kw_only=True)
class Wanted:
    """An object of the files.

    A secret or config ``is_late`` if its content is an Output. Its ``name`` and its ``mark`` then
    lack the content's hash. It ``is_fixed`` if the file sets its name, which then has no hash.
    """

    kind: str
    name: str
    stack: str
    mark: str
    network: Network | None = None
    is_fixed: bool = False
    is_late: bool = False

    @classmethod
    def of_service(cls, stack: str, service: Service) -> Self:
        name = f"{stack}_{service.name}"
        mark = marks.of_service(name, service.mode)
        return cls(kind="services", name=name, stack=stack, mark=mark)

    @classmethod
    def of_network(cls, stack: str, network: Network) -> Self:
        mark = marks.of_network(network)
        return cls(kind="networks", name=network.name, stack=stack, mark=mark, network=network)

    @classmethod
    def of_content(cls, stack: str, kind: str, content: Content, *, is_late: bool = False) -> Self:
        return cls(
            kind=kind,
            name=content.name if is_late else content_name(content),
            stack=stack,
            mark=content.name if is_late else marks.of_content(content),
            is_fixed=content.pinned_name,
            is_late=is_late,
        )

    def has_name(self, kind: str, name: str) -> bool:
        is_hashed = self.is_late and re.fullmatch(rf"{re.escape(self.name)}-[0-9a-f]{{8}}", name)
        return kind == self.kind and (name == self.name or bool(is_hashed))

    def is_met_by(self, found: Found, *, is_own: bool) -> bool:
        """Returns whether ``found`` can stay as this object. It ``is_own`` if the state had it."""
        if not self.has_name(found.kind, found.name):
            return False
        if self.is_late:
            return True
        is_content = self.kind in ("secrets", "configs")
        if found.mark:
            # Swarm can change the stack's label of a secret or config, but not that of a network.
            return found.mark == self.mark and (is_content or found.stack == self.stack)
        if found.stack != self.stack:
            return False
        if self.network:
            has_old_labels = is_own and found.labels != self.network.labels
            return not has_old_labels and is_same_network(
                found.spec, network_spec(self.network, str)
            )
        if is_content:
            # Swarm never returns a secret's data, so only a hash in its name proves it.
            return is_own or not self.is_fixed
        return marks.of_service(found.name, next(iter(found.spec["Mode"]))) == self.mark


def wanted_by(spec: StackSpec, late: Collection[Content] = ()) -> Iterator[Wanted]:
    """Yields what a stack creates. The ``late`` secrets and configs have no data yet."""
    for service in spec.services.values():
        yield Wanted.of_service(spec.name, service)
    for network in spec.networks.values():
        if not network.external:
            yield Wanted.of_network(spec.name, network)
    for kind, contents in (("secrets", spec.secrets), ("configs", spec.configs)):
        for content in contents.values():
            if not content.external:
                yield Wanted.of_content(spec.name, kind, content, is_late=content in late)


def external_names(spec: StackSpec) -> set[tuple[str, str]]:
    """Returns the kind and name of each object that a stack uses, but does not create."""
    by_kind = {"networks": spec.networks, "secrets": spec.secrets, "configs": spec.configs}
    return {
        (kind, item.name)
        for kind, items in by_kind.items()
        for item in items.values()
        if item.external
    }


def jobs_in(saved: Saved) -> list[ServiceRecord]:
    """Returns the records of the jobs, which have no resource of their own."""
    return [old for old in ServiceRecord.all(saved) if not old.service_id]


def recorded_in(saved: Saved) -> list[Recorded]:
    """Returns the objects that the ``saved`` resources create and delete."""
    return [*DockerObject.all(saved), *jobs_in(saved)]


def undeletable_ids(saved: Saved) -> set[str]:
    """Returns the objects that Pulumi would only forget. A run has recorded them, but has ended
    before their ``Drain`` or ``SharedObject``."""
    deletable = {drain.service_id for drain in DeployedDrain.all(saved) if drain.service_id}
    deletable |= {shared.id for shared in DeployedSharedObject.all(saved)}
    return {old.id for old in DockerObject.all(saved) if old.is_retained} - deletable


def unshared_ids(saved: Saved) -> set[str]:
    """Returns the objects that a ``SharedObject`` deletes, and that no other stack uses."""
    deleted = {shared.id for shared in DeployedSharedObject.all(saved) if not shared.is_retained}
    return deleted - {external.docker_id for external in DeployedExternal.all(saved)}
