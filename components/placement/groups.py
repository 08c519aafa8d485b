"""Finds the volumes and services that must be on one phone. Does no I/O."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose import Placement, Service, StackSpec, secret_marks, storage
from components.compose.identifiers import NAMESPACE_LABEL

from .constraints import Node, candidates


@dataclass(frozen=True, kw_only=True)
class VolumeGroup:
    """Volumes that must be on the same phone, because services use several of them together.

    ``volumes`` has each volume's Docker labels, and ``services`` each service's constraints.
    ``has_replicas``: a service has several tasks, so its data may already be on several phones.
    ``failover``: these are all the volumes of a stack that can fail over to a standby phone.
    ``folders`` has the sources of the services' bind mounts, and whether a service writes each.
    """

    stack: str
    volumes: Mapping[str, Mapping[str, str]]
    services: Mapping[str, Sequence[str]]
    has_replicas: bool = False
    failover: bool = False
    folders: Mapping[str, bool] = frozendict()

    @property
    def label(self) -> str:
        return ", ".join(sorted(self.volumes))

    @property
    def users(self) -> str:
        return ", ".join(sorted(self.services))

    def stack_of(self, volume: str) -> str:
        """Returns the stack that defines the volume; other stacks may share it."""
        return self.volumes[volume].get(NAMESPACE_LABEL, self.stack)

    def unmet_constraint(self, node: Node) -> str:
        for service, constraints in sorted(self.services.items()):
            for constraint in constraints:
                if not meets(node, [constraint]):
                    return f"{service} needs {constraint}"
        return ""


def meets(node: Node, constraints: Iterable[str]) -> bool:
    """Returns False only if ``node`` is known to violate a constraint. Draining is ignored."""
    placement = Placement(constraints=tuple(constraints))
    return candidates(placement, [replace(node, availability="active")]) != []


def volume_groups(
    stacks: Iterable[StackSpec], secrets: Collection[str] = (), protected: Collection[str] = ()
) -> list[VolumeGroup]:
    """Groups the volumes that must stay on one phone. ``stacks`` come from :func:`pipeline.place`.

    Volume labels that contain a secret value from ``secrets`` are omitted. ``protected`` names the
    stacks that can fail over to a standby phone; all volumes of such a stack form one group.
    """
    groups: list[VolumeGroup] = []
    for stack in sorted(stacks, key=lambda stack: stack.name):
        hidden = [secret for secret in (*secrets, *stack.secret_values) if secret]
        for key, service in sorted(stack.services.items()):
            if not service.pinned_volumes:
                continue
            group = VolumeGroup(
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
                failover=stack.name in protected,
                folders=_public_folders(service, hidden),
            )
            for linked in [other for other in groups if _are_linked(other, group)]:
                groups.remove(linked)
                group = _merge(linked, group)
            groups.append(group)
    return groups


def folder_groups(stacks: Iterable[StackSpec]) -> list[VolumeGroup]:
    """Returns a group without volumes for each service that only its bind mounts pin. Its
    paths may contain secrets."""
    return [
        VolumeGroup(
            stack=stack.name,
            volumes={},
            services={f"{stack.name}_{key}": list(service.placement.constraints)},
            folders=storage.phone_folders(service),
        )
        for stack in sorted(stacks, key=lambda stack: stack.name)
        for key, service in sorted(stack.services.items())
        if service.pinned_folders
    ]


def _public_folders(service: Service, secrets: Collection[str]) -> dict[str, bool]:
    """Leaves out each path with a secret, because the volumes' groups are stored in plain text."""
    hidden = {*secrets, *secret_marks.marked_values([service], "volumes")} - {""}
    return {
        path: is_written
        for path, is_written in storage.phone_folders(service).items()
        if not any(secret in path for secret in hidden)
    }


def _are_linked(one: VolumeGroup, other: VolumeGroup) -> bool:
    return bool(one.volumes.keys() & other.volumes.keys()) or (
        other.failover and one.stack == other.stack
    )


def _merge(one: VolumeGroup, other: VolumeGroup) -> VolumeGroup:
    volumes = {**one.volumes, **other.volumes}
    return VolumeGroup(
        stack=one.stack,
        # Keep the labels from the stack that defines a volume; an external volume has none.
        volumes={name: labels or one.volumes.get(name, {}) for name, labels in volumes.items()},
        services={**one.services, **other.services},
        has_replicas=one.has_replicas or other.has_replicas,
        failover=one.failover or other.failover,
        folders={
            path: one.folders.get(path, False) or other.folders.get(path, False)
            for path in {**one.folders, **other.folders}
        },
    )
