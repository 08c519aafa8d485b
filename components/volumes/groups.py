"""Finds the volumes and services that must be on one phone. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose import Placement, Service, StackSpec, storage
from components.compose.names import LEAVES_VOLUME_LABEL, PHONE_LABEL
from components.services.constraints import Node, candidates


@dataclass(frozen=True, kw_only=True)
class Group:
    """Volumes that are linked, because a service uses two of them.

    ``volumes`` has the labels of each volume, and ``services`` the constraints of each service.
    ``has_replicas``: a service has several tasks, which an older lab may run on several phones.
    """

    stack: str
    volumes: Mapping[str, Mapping[str, str]]
    services: Mapping[str, Sequence[str]]
    has_replicas: bool = False

    @property
    def names(self) -> str:
        return ", ".join(sorted(self.volumes))

    @property
    def users(self) -> str:
        return ", ".join(sorted(self.services))

    def obstacle(self, node: Node) -> str:
        """The constraint that keeps a service off this phone, in words; empty if none does."""
        for service, constraints in sorted(self.services.items()):
            for constraint in constraints:
                if not meets(node, [constraint]):
                    return f"{service} needs {constraint}"
        return ""


def meets(node: Node, constraints: Iterable[str]) -> bool:
    """False only if the phone surely fails a constraint. A drained phone counts: it comes back."""
    placement = Placement(constraints=tuple(constraints))
    return candidates(placement, [replace(node, availability="active")]) != []


def pinned(stack: StackSpec) -> StackSpec:
    """The stack whose services run only at the home of their volumes."""
    return replace(stack, services={key: _pinned(each) for key, each in stack.services.items()})


def _pinned(service: Service) -> Service:
    named = [mount for mount in service.mounts if mount.type == "volume" and mount.source]
    if named and not any(map(storage.is_local_data, service.mounts)):
        # drain_phones.sh keeps every other service with a volume on its phone.
        return replace(service, labels={LEAVES_VOLUME_LABEL: "yes", **service.labels})
    return replace(service, pinned_volumes=storage.with_home(service))


def groups(stacks: Iterable[StackSpec], secrets: Collection[str] = ()) -> list[Group]:
    """The groups of :func:`pinned` stacks. They leave out labels with one of the ``secrets``."""
    found: list[Group] = []
    for stack in sorted(stacks, key=lambda each: each.name):
        hidden = [secret for secret in (*secrets, *stack.secret_values) if secret]
        for key, service in sorted(stack.services.items()):
            if not service.pinned_volumes:
                continue
            group = Group(
                stack=stack.name,
                volumes={
                    mount.source: {
                        label: value
                        for label, value in mount.volume_labels.items()
                        if not any(secret in value for secret in hidden)
                    }
                    for mount in service.mounts
                    if mount.source in service.pinned_volumes
                },
                services={f"{stack.name}_{key}": list(service.placement.constraints)},
                has_replicas=service.replicas > 1,
            )
            for linked in [each for each in found if each.volumes.keys() & group.volumes.keys()]:
                found.remove(linked)
                group = _joined(linked, group)
            found.append(group)
    return found


def _joined(one: Group, other: Group) -> Group:
    volumes = {**one.volumes, **other.volumes}
    return Group(
        stack=one.stack,
        # A stack to which the volume is external has no labels for it.
        volumes={name: labels or one.volumes.get(name, {}) for name, labels in volumes.items()},
        services={**one.services, **other.services},
        has_replicas=one.has_replicas or other.has_replicas,
    )


def problems(stacks: Iterable[StackSpec], nodes: Sequence[Node]) -> Iterator[str]:
    """A line for each group whose services can all run, but not on the same phone."""
    for group in groups(stacks):
        each_runs = all(any(meets(node, own) for node in nodes) for own in group.services.values())
        if each_runs and all(map(group.obstacle, nodes)):
            needs = "; ".join(
                f"{name} needs {', '.join(own)}" for name, own in group.services.items() if own
            )
            yield (
                f"stacks.{group.stack}: {group.users} share {group.names}, but no phone may run "
                f"all of them ({needs}). Change the constraints; or, for a service that needs no "
                f'shared data, write {LEAVES_VOLUME_LABEL}: "yes" under deploy.labels'
            )


def warnings(stack: StackSpec, nodes: Sequence[Node]) -> Iterator[str]:
    """A line for each service that may leave data behind, because that data has no home."""
    for service in stack.services.values():
        if service.pinned_volumes or not storage.needs_its_data(service):
            continue
        data = storage.written(service)
        if data and len(candidates(service.placement, nodes) or ()) > max(service.replicas, 1):
            remedy = (
                f"write constraints that only {service.replicas} phones meet"
                if service.replicas > 1
                else "use a plain named volume, or write the constraint "
                f"node.labels.{PHONE_LABEL} == <the phone with the data>"
            )
            yield (
                f"stacks.{stack.name}: services.{service.name}: each phone has its own "
                f"{', '.join(data)}, so a task that Swarm moves leaves its data behind; {remedy}"
            )
