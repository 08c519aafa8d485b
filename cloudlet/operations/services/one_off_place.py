"""Decides where a one-off container runs, and whether its service must stop. Does no I/O."""

from collections.abc import Container
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from components.compose import Placement
from components.compose.identifiers import ARCHITECTURE_LABEL
from components.placement.constraints import Node, candidates
from components.project.hints import hint, option_hint
from components.remote.swarm_objects import ServiceSpec
from components.services import holds, one_off
from components.services.one_off import OneOff
from components.services.specs.disk_marks import mounts_of

from .running import SwarmService, SwarmSnapshot

# A service that has failed so recently is stopped without a question.
_CRASH_SECONDS = 60


@dataclass(frozen=True, kw_only=True)
class Place:
    """The phone and its node's id for a container of the service with this ``spec``."""

    spec: ServiceSpec
    phone: str
    node: str
    stops_service: bool


def choose(
    service: SwarmService, running: SwarmSnapshot, asked: OneOff, phones: Container[str]
) -> Place:
    """Chooses one of ``phones``. Raises OperationError if the container must not start."""
    name, spec = service.name, running.spec_of(service)
    if any("{{" in mount.get("Source", "") for mount in mounts_of(spec)):
        raise OperationError(
            f"{name} has a template in a volume's name, so a new container would get a different "
            f"volume; use `{hint('exec', service=name)}`"
        )
    phone, node = _phone(spec, running, asked, phones)
    refuse_busy_data(spec, running, asked)
    is_alone = one_off.must_be_alone(spec, asked)
    has_task = any(
        task.node in (node, "") and task.state != "complete" for task in running.of(name)
    )
    if is_alone and (why := _obstacle(service, running, has_task=has_task)):
        raise _refusal(why)
    return Place(spec=spec, phone=phone, node=node, stops_service=is_alone and has_task)


def refuse_busy_data(spec: ServiceSpec, running: SwarmSnapshot, asked: OneOff) -> None:
    """Raises OperationError if the container would write to data on which a command such as
    `restore` or `update` works. That command may have stopped only other users of the data."""
    data = set[str]() if asked.read_only else one_off.written_sources(spec)
    for service in running.services:
        other = running.spec_of(service)
        is_busy = holds.of(other) or service.stack in running.updating
        if is_busy and any(mount.get("Source") in data for mount in mounts_of(other)):
            raise _refusal(
                f"a different command has not finished with {service.name}; wait, or run "
                f"`{hint('up')}`"
            )


def _refusal(why: str) -> OperationError:
    return OperationError(
        f"{why}. With {option_hint('read_only')}, the command runs now, but cannot write data"
    )


def is_working(name: str, node: str, running: SwarmSnapshot, now: float) -> bool:
    """Returns whether the service runs on this node, and does not keep crashing. One that is not
    healthy yet may be converting its data."""
    tasks = (task for task in running.of(name) if task.node == node)
    runs = any(task.state in ("starting", "running") for task in tasks)
    return runs and all(now - task.since > _CRASH_SECONDS for task in running.failed_of(name))


def has_writer(name: str, running: SwarmSnapshot) -> bool:
    """Returns whether a one-off container keeps this service off its data."""
    return any(
        one_off.is_sole_writer(running.spec_of(other)) and running.of(other.name)
        for other in running.services
        if other.one_off_of == name
    )


def notes(running: SwarmSnapshot) -> list[str]:
    """Returns a line of `status` for each one-off container."""
    return [
        f"{service.name} is a container of `run`, with the settings of {service.one_off_of}"
        if running.of(service.name)
        else f"{service.name} is left from an ended `run`; the next `run` removes it"
        for service in running.services
        if service.one_off_of
    ]


def _obstacle(service: SwarmService, running: SwarmSnapshot, *, has_task: bool) -> str:
    """Returns why the container must not write to the service's data now; empty if it may."""
    name, spec = service.name, running.spec_of(service)
    if has_task and (service.job or service.scheduled):
        return f"the job {name} is running; wait for its end"
    if has_task and not one_off.guard_of(spec):
        return f"{name} has no guard port that would keep it off its data; stop it first"
    if has_writer(name, running):
        return f"a different `run` has the data of {name}; wait for its end"
    return ""


def _phone(
    spec: ServiceSpec, running: SwarmSnapshot, asked: OneOff, phones: Container[str]
) -> tuple[str, str]:
    name = spec["Name"]
    nodes = [
        Node(
            name=node.phone,
            role=node.role,
            labels=node.labels,
            architecture=node.labels.get(ARCHITECTURE_LABEL, ""),
            facts={"node.id": node.id, "node.hostname": node.hostname},
        )
        for node in running.nodes
        if node.phone in phones and (node.state, node.availability) == ("ready", "active")
    ]
    for constraint in one_off.placement_of(spec):
        # Swarm checks the constraints that need other facts.
        if not constraint.startswith(("engine.", "node.ip")):
            nodes = candidates(Placement(constraints=(constraint,)), nodes) or []
    fitting = {node.facts["node.id"]: node.name for node in nodes if asked.phone in ("", node.name)}
    if not fitting:
        raise OperationError(
            f"{name} cannot run on {asked.phone or 'any phone'} now: its data or its constraints "
            f"need a different phone, or that phone is off or drained; see `{hint('status')}`"
        )
    # A phone that runs the service, or has run it, has its image and its data.
    present = {task.node for task in running.of(name)} & fitting.keys()
    former = {task.node for task in running.ended if task.service == name} & fitting.keys()
    best = sorted((fitting[node], node) for node in present or former or fitting)
    if len(best) > 1 and one_off.written_data(spec):
        raise OperationError(
            f"{name} may have data on each of {', '.join(phone for phone, _ in best)}; choose one "
            f"with {option_hint('phone', '<phone>', 'run')}"
        )
    return best[0]
