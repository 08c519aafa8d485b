"""The rules for starting a web service's new task before its old one stops. Does no I/O.

The order depends on the phones' free memory, so a rollout chooses it for each update. It is in
neither the stored spec nor the digest. In the swarm, a label tells it from the file's own order.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from components.compose.identifiers import STARTS_FIRST_LABEL
from components.remote.swarm_objects import ResourceAmounts, ServiceSpec, TaskSpec, UpdateSpec


def starting_first(spec: ServiceSpec) -> ServiceSpec:
    """Returns a copy of the spec with the order ``start-first``, marked as cloudlet's choice."""
    # In a policy without a parallelism, Swarm replaces all tasks at once.
    policy = spec.get("UpdateConfig") or UpdateSpec(Parallelism=1, FailureAction="pause")
    return {
        **spec,
        "Labels": {**spec.get("Labels", {}), STARTS_FIRST_LABEL: "true"},
        "UpdateConfig": {**policy, "Order": "start-first"},
    }


def with_written_order(spec: ServiceSpec) -> ServiceSpec:
    """Returns the spec without the effect of :func:`starting_first`."""
    labels = spec.get("Labels") or {}
    if STARTS_FIRST_LABEL not in labels:
        return spec
    return {
        **spec,
        "Labels": {key: value for key, value in labels.items() if key != STARTS_FIRST_LABEL},
        "UpdateConfig": {**(spec.get("UpdateConfig") or {}), "Order": "stop-first"},
    }


def restore_written_order(spec: ServiceSpec) -> None:
    """Undoes :func:`starting_first` in a running spec that is sent again. Since that choice, the
    phone may have lost the room for two tasks, or the file may have forbidden them."""
    spec.update(with_written_order(spec))


@dataclass(frozen=True, kw_only=True)
class PhoneMemory:
    """A phone's memory in bytes. ``of_tasks`` is what one service's tasks use there, and ``spare``
    what containers can still take before the kernel kills one of them."""

    spare: int
    of_tasks: int


def reservation(task: TaskSpec) -> ResourceAmounts:
    """Returns what Swarm reserves for a task."""
    return (task.get("Resources") or {}).get("Reservations") or {}


def fits_reservation(new: TaskSpec, others: Iterable[TaskSpec], phone: ResourceAmounts) -> bool:
    """Returns whether Swarm can schedule a task beside the ``others``. If not, the new task and the
    old one would wait for each other."""
    reserved = [reservation(task) for task in (new, *others)]
    return all(
        sum(amounts.get(kind, 0) for amounts in reserved) <= phone.get(kind, 0)
        for kind in ("MemoryBytes", "NanoCPUs")
        if reservation(new).get(kind)
    )
