"""Asks the phones whether they have room for a service's new tasks beside its old ones."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from threading import Lock

from components.base.polling import clock
from components.remote.engine_api import Engine
from components.remote.host_cache import required_host
from components.remote.ssh import PhoneError
from components.remote.swarm_api import name_of, nodes_by_id
from components.remote.swarm_objects import NodeObject, ServiceSpec, TaskObject
from components.run import shared

from . import task_memory
from .readiness.convergence import ALIVE
from .readiness.task_records import container_id, is_serving
from .specs import update_order
from .specs.drift import changed_keys, touches
from .specs.update_order import PhoneMemory

# After this time, a phone's free memory shows a task that has started there.
_CLAIM_SECONDS = 60.0


class _MemoryClaims:
    """The memory of this run's starting tasks. Its parallel rollouts see the same free memory."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._claims: list[tuple[float, str, int]] = []

    def take(self, phones: Mapping[str, PhoneMemory]) -> str:
        """Claims the tasks' memory on all ``phones``, or returns the first one that lacks it."""
        with self._lock:
            now = clock.now()
            recent = [claim for claim in self._claims if now - claim[0] < _CLAIM_SECONDS]
            for name, memory in phones.items():
                claimed = sum(size for _, phone, size in recent if phone == name)
                if claimed + memory.of_tasks > memory.spare:
                    return name
            self._claims = recent + [(now, name, one.of_tasks) for name, one in phones.items()]
            return ""


def with_order(
    manager: Engine,
    spec: ServiceSpec,
    running: ServiceSpec,
    echo: Callable[[str], None],
    *,
    restarts: bool,
) -> ServiceSpec:
    """Returns the spec to send for a service whose new task may start first."""
    changed = changed_keys(spec, running)
    if not (restarts or touches(changed, "TaskTemplate") or touches(changed, "EndpointSpec")):
        return spec
    old_tasks: dict[str, list[TaskObject]] = defaultdict(list)
    for task in filter(is_serving, manager.get("/tasks", filters={"service": [spec["Name"]]})):
        old_tasks[task.get("NodeID", "")].append(task)
    if not old_tasks:
        return spec
    try:
        obstacle = _obstacle(manager, spec, old_tasks)
    except PhoneError as error:
        obstacle = f"its use of memory is unknown ({error})"
    if obstacle:
        echo(f"{spec['Name']}: its old task stops before the new one starts, because {obstacle}")
        return spec
    return update_order.starting_first(spec)


def _obstacle(
    manager: Engine, spec: ServiceSpec, old_tasks: Mapping[str, Sequence[TaskObject]]
) -> str:
    """Only the old tasks' phones count. On any other, a new task needs its room in both orders."""
    nodes = [node for key, node in nodes_by_id(manager).items() if key in old_tasks]
    for node in nodes:
        if not _can_reserve(manager, spec, node):
            return f"{name_of(node)} cannot reserve the resources of both"
    memory = {name_of(node): _memory(manager, node, old_tasks[node["ID"]]) for node in nodes}
    full = shared(_MemoryClaims).take(memory)
    return f"{full} lacks the memory for both" if full else ""


def _can_reserve(manager: Engine, spec: ServiceSpec, node: NodeObject) -> bool:
    if not update_order.reservation(spec["TaskTemplate"]):
        return True
    tasks: list[TaskObject] = manager.get("/tasks", filters={"node": [node["ID"]]})
    others = [task["Spec"] for task in tasks if task["Status"]["State"] in ALIVE]
    resources = node["Description"].get("Resources", {})
    return update_order.fits_reservation(spec["TaskTemplate"], others, resources)


def _memory(manager: Engine, node: NodeObject, tasks: Sequence[TaskObject]) -> PhoneMemory:
    containers = [*map(container_id, tasks)]
    sizes = task_memory.read(required_host(manager, node["ID"]), containers)
    if not sizes.keys() >= {"MemTotal", "MemAvailable", "ForContainers", *containers}:
        raise PhoneError(f"{name_of(node)} does not report it")
    reserve = sizes["MemTotal"] - sizes["ForContainers"]
    return PhoneMemory(
        spare=sizes["MemAvailable"] - reserve,
        of_tasks=sum(sizes[container] for container in containers),
    )
