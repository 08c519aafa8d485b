"""Checks whether a service's replicas can use the volumes of their slots. Does no I/O.

cloudlet pins, backs up and moves the volumes of the slots from 1 to ``replicas``. When Swarm scales
a service down, it may leave any slots. It numbers them from 1 again only after a stop.
"""

from collections.abc import Collection, Iterable, Sequence

from components.compose import slots
from components.compose.storage import home_constraint
from components.remote.swarm_objects import NodeObject, ServiceSpec, TaskObject
from components.services.specs import update_order
from components.services.specs.disk_marks import sent_mounts
from components.services.specs.docker_spec import constraints_of


def replicas_of(spec: ServiceSpec) -> int:
    """Returns the number of replicas; 0 for a global service."""
    return spec["Mode"].get("Replicated", {}).get("Replicas", 0)


def _first_volumes(spec: ServiceSpec) -> set[str]:
    """Returns the volume of slot 1 for each mount that has one for each slot."""
    return {*map(slots.first_of, _sources(spec))} - {""}


def _sources(spec: ServiceSpec) -> set[str]:
    return {mount.get("Source", "") for mount in sent_mounts(spec)}


def slots_matter(running: ServiceSpec, new: ServiceSpec) -> bool:
    """Returns whether the slots of the running tasks decide which volumes ``new`` uses."""
    if replicas_of(new) == 1:
        return bool(_first_volumes(running) & _sources(new))
    return replicas_of(new) > 1 and bool(_first_volumes(new))


def need_new_slots(running: ServiceSpec, new: ServiceSpec, tasks: Sequence[TaskObject]) -> bool:
    """Returns whether all ``tasks`` must stop first, so that each replica of ``new`` gets its own
    volume, and one that cloudlet knows."""
    if not slots_matter(running, new):
        return False
    used, wanted = {task.get("Slot", 1) for task in tasks}, {*range(1, replicas_of(new) + 1)}
    if _first_volumes(new) & _sources(running) and used - {1}:
        # Such a task has the volume on which slot 1 would start.
        return True
    if used <= wanted:
        return False
    # Only among running tasks on one phone does Swarm remove the highest slots first:
    # https://github.com/moby/swarmkit/blob/master/manager/orchestrator/replicated/slot.go
    up = {task.get("Slot", 1) for task in tasks if task["Status"]["State"] == "running"}
    return not wanted <= up or len({task.get("NodeID") for task in tasks}) > 1


def new_slots(
    with_data: Iterable[int], tasks: Iterable[TaskObject], replicas: int
) -> dict[int, int]:
    """Returns a free slot for each slot ``with_data`` above ``replicas``, while there are any."""
    used = {*with_data}
    free = {*range(1, replicas + 1)} - used - {task.get("Slot", 1) for task in tasks}
    return dict(zip(sorted(slot for slot in used if slot > replicas), sorted(free), strict=False))


def new_pins(running: ServiceSpec, new: ServiceSpec) -> list[str]:
    """Returns the volumes that bring all replicas to one phone, if none has done so before."""
    pins = {*constraints_of(new)} - {*constraints_of(running)}
    return sorted(volume for volume in _first_volumes(new) if home_constraint(volume) in pins)


def fit(new: ServiceSpec, node: NodeObject, others: Collection[TaskObject]) -> bool:
    """Returns whether the node can reserve what all replicas ask for, beside the ``others``."""
    task = new["TaskTemplate"]
    beside = [task] * (replicas_of(new) - 1) + [other["Spec"] for other in others]
    return update_order.fits_reservation(task, beside, node["Description"].get("Resources", {}))
