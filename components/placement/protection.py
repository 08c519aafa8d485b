"""Checks whether a stack can fail over to a different phone. Does no I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence

from components.compose import Placement, StackSpec, storage
from components.compose.identifiers import LEAVES_VOLUME_LABEL
from components.compose.translation.run_time import is_on_host

from .constraints import Node, candidates
from .groups import VolumeGroup, volume_groups

# With fewer managers, the failure of one phone loses the quorum.
MANAGERS = 3


def errors(
    stacks: Mapping[str, StackSpec], protected: Collection[str], nodes: Sequence[Node]
) -> Iterator[str]:
    """Yields an error for each reason why a stack that asks for failover cannot have it."""
    for name in sorted({*protected} & stacks.keys()):
        for reason in _reasons(stacks[name], stacks, nodes):
            yield f"stacks.{name}.failover: {reason}"


def warnings(stacks: Mapping[str, StackSpec], protected: Collection[str]) -> Iterator[str]:
    """Yields a warning for each restart policy that may keep a service down after a failover."""
    for name in protected:
        services = stacks[name].services
        awaited = {key for service in services.values() for key in service.depends_on_done}
        for key, service in services.items():
            is_limited = service.restart.condition != "any" or service.restart.max_attempts
            if (
                service.pinned_volumes
                and is_limited
                and key not in awaited
                and not service.schedule
            ):
                yield (
                    f"stacks.{name}: services.{key}: its restart policy may keep it stopped when "
                    "failover moves its data. Unless it runs only once, let it restart always"
                )


def _reasons(
    stack: StackSpec, stacks: Mapping[str, StackSpec], nodes: Sequence[Node]
) -> Iterator[str]:
    if (managers := sum(node.role == "manager" for node in nodes)) < MANAGERS:
        yield (
            f"the lab has {managers} of the {MANAGERS} managers that must agree on a new primary; "
            "write role: manager for more phones"
        )
    group = next(iter(volume_groups([stack], protected=[stack.name])), None)
    if group is None:
        yield (
            "the stack has no volume to replicate. Keep its data in a named volume of a service "
            "that runs on one phone; or, if it has no data, remove failover"
        )
        return
    yield from _placement_reasons(stack, group, nodes)
    for other in stacks.values():
        for key, service in other.services.items():
            shared = sorted({mount.source for mount in service.mounts} & group.volumes.keys())
            if shared and not (other is stack and service.pinned_volumes):
                yield (
                    f"{other.name}_{key} also uses {shared[0]}, and would not move with it. Make "
                    f"it a service of {stack.name} that runs on one phone"
                )
    for key, service in stack.services.items():
        written = {*storage.writable_sources(service)} - storage.spread_image_volumes(service)
        left = sorted(written - group.volumes.keys())
        if left and storage.needs_its_data(service):
            yield (
                f"{key} writes to {left[0]}, which gets no standby. Use a named volume on one "
                f'phone; or, if the data may be lost, write {LEAVES_VOLUME_LABEL}: "yes" under '
                "deploy.labels"
            )
        if service.pinned_volumes and is_on_host(service, stack):
            yield (
                f"{key} is on the host's network, where an old primary cannot be cut off from its "
                "clients. Publish its ports instead"
            )


def _placement_reasons(
    stack: StackSpec, group: VolumeGroup, nodes: Sequence[Node]
) -> Iterator[str]:
    unmet = [reason for node in nodes if (reason := group.unmet_constraint(node))]
    if unmet and len(nodes) - len(unmet) <= 1:
        remedy = "Change the constraint or the labels"
        if any(service.ports and service.pinned_volumes for service in stack.services.values()):
            remedy += (
                ". With routing: host, ports cause such a constraint; give the service a name "
                "instead"
            )
        yield f"no second phone may run {group.users}, because {unmet[0]}. {remedy}"
    # `up` queries each phone's processor before it chooses a standby, but no other property.
    phone = Node(name="any", role="manager", architecture="any")
    for service, constraints in sorted(group.services.items()):
        for constraint in constraints:
            if candidates(Placement(constraints=(constraint,)), [phone]) is None:
                yield (
                    f"{service} needs {constraint}, and the lab's file does not say which phones "
                    "meet that. Give these phones a label, and ask for node.labels.NAME instead"
                )
