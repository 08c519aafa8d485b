"""Finds services that cloudlet did not deploy, such as those created in Portainer. Does no I/O."""

from collections.abc import Iterable, Iterator

from cloudlet.operations.problems import Problem
from cloudlet.operations.recorded import RecordedState
from components.compose import Placement
from components.compose.identifiers import PHONE_LABEL
from components.placement.constraints import NODE_LABEL, Node, candidates

from .running import SwarmService, SwarmSnapshot


def is_foreign(service: SwarmService, recorded: RecordedState) -> bool:
    """Returns whether the service was deployed outside cloudlet; False until one `up` completes."""
    return _is_unrecorded(service, recorded) and not (service.filled_version or service.one_off_of)


def old_fillers(running: SwarmSnapshot, recorded: RecordedState) -> Iterator[str]:
    """Yields a note for each unused filler of a release that an earlier state has deployed."""
    mounted = {path for service in running.services for path in service.subpaths}
    for service in running.services:
        is_unused = service.filled_version and service.filled_version not in mounted
        if is_unused and _is_unrecorded(service, recorded):
            yield (
                f"{service.name} keeps an old version of a folder, which no service mounts, and "
                f"this computer's state lacks it; on a manager, `docker service rm {service.name}` "
                "removes it"
            )


def _is_unrecorded(service: SwarmService, recorded: RecordedState) -> bool:
    is_known = service.name in recorded.stacks or service.name in recorded.services
    return bool(recorded.outputs) and not is_known


def services(running: SwarmSnapshot, recorded: RecordedState) -> list[SwarmService]:
    """Returns the services that cloudlet did not deploy, sorted by name."""
    return [service for service in running.services if is_foreign(service, recorded)]


def by_stack(unmanaged: Iterable[SwarmService]) -> list[str]:
    """Returns a line per Swarm stack (``the stack a: a_db``), and per service without a stack."""
    stacks: dict[str, list[str]] = {}
    for service in unmanaged:
        stacks.setdefault(service.stack, []).append(service.name)
    alone = [f"the service {name}" for name in stacks.pop("", ())]
    return [*(f"the stack {stack}: {', '.join(names)}" for stack, names in stacks.items()), *alone]


def note(names: Iterable[str]) -> list[str]:
    """Returns a note that cloudlet did not deploy these services; nothing if there are none."""
    listed = ", ".join(names)
    return [f"cloudlet did not deploy {listed}; `up` leaves such services alone."] if listed else []


def unpinned_volumes(running: SwarmSnapshot, recorded: RecordedState) -> Iterator[Problem]:
    """Yields a problem for each local volume of a service that cloudlet did not deploy, if Swarm
    may move the service to another phone."""
    for service in services(running, recorded):
        if not service.local_volumes or not _may_move(service, running):
            continue
        phones = (running.phone_of(task) for task in running.of(service.name))
        phone = next((name for name in phones if name), "PHONE")
        for volume in service.local_volumes:
            yield Problem(
                kind="volume-unpinned",
                subject=volume,
                message=f"the volume {volume} of {service.name} is tied to no phone, so after a "
                "reboot Swarm may start the service on a different phone, with an empty volume. "
                "cloudlet did not deploy this service; where you made it, add the constraint "
                f"{NODE_LABEL}{PHONE_LABEL} == {phone}",
            )


def warnings(running: SwarmSnapshot, recorded: RecordedState) -> list[str]:
    """Returns warnings about services that have local volumes and that cloudlet did not deploy."""
    users = (service.name for service in services(running, recorded) if service.local_volumes)
    return [
        *note(users),
        *(f"warning: {problem.message}" for problem in unpinned_volumes(running, recorded)),
    ]


def _may_move(service: SwarmService, running: SwarmSnapshot) -> bool:
    # A drained phone counts, too, because it will come back.
    nodes = [
        Node(
            name=node.phone,
            role=node.role,
            labels=node.labels,
            facts={"node.id": node.id, "node.hostname": node.hostname},
        )
        for node in running.nodes
        if node.joined
    ]
    fitting = nodes
    for constraint in service.constraints:
        # If no node matches, the constraint needs facts that are unknown here, so any node may.
        fitting = candidates(Placement(constraints=(constraint,)), fitting) or fitting
    return len(fitting) > 1
