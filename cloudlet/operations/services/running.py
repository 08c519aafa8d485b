"""Queries a manager for the swarm's services, tasks and nodes."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from cloudlet.operations import nodes
from cloudlet.operations.nodes import LIST_TIMEOUT_SECONDS, SwarmNode, first_answer
from components.compose.folders.data_folders import RELEASE_LABEL
from components.compose.identifiers import (
    GUARD_PORTS,
    NAMESPACE_LABEL,
    ONE_OFF_LABEL,
    OWNER_STOPPED_LABEL,
    PAGE_LABEL,
)
from components.compose.storage import leaves_volume
from components.remote.engine_api import engine
from components.remote.ssh import Host
from components.remote.swarm_objects import (
    MountSpec,
    PortSpec,
    ServiceObject,
    ServiceSpec,
    TaskObject,
)
from components.services import unnamed_data
from components.services.jobs import JobState, state_of
from components.services.readiness import out_of_memory, unhealthy_exits
from components.services.readiness.convergence import (
    ENDS,
    Progress,
    assess,
    is_done,
    is_kept_ended,
    update_state,
    without_stopped_update,
)
from components.services.readiness.task_records import (
    FAILED,
    has_ended,
    is_given_up,
    is_wanted,
    last_of_replicas,
    tasks_by_service,
    unrecovered,
)
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import constraints_of, is_remote_mount
from components.storage.updates import journal

# For the details of a stopped task. Without an answer, it keeps Swarm's state and error.
PHONE_TIMEOUT_SECONDS = 5.0


@dataclass(frozen=True, kw_only=True)
class Task:
    """A service's task. ``state`` is running, starting (until it is healthy), the reason why it
    waits, or how it has ended. ``since`` is the Unix time at which it entered that state.

    ``node`` is its node's id, or empty. ``container`` and ``pid`` are on that node. ``addresses``
    are by network id. ``image`` includes the digest, if Swarm knows one. ``memory_limit`` is in
    bytes, and 0 without a limit.
    """

    service: str
    node: str
    state: str
    id: str = ""
    slot: int = 0
    since: float = 0.0
    error: str = ""
    container: str = ""
    pid: int = 0
    addresses: Mapping[str, str] = frozendict()
    image: str = ""
    memory_limit: int = 0
    ran_out_of_memory: bool = False
    """Set by ``failed_tasks.with_causes``, because only the task's phone knows."""

    @property
    def has_failed(self) -> bool:
        return self.state in FAILED


@dataclass(frozen=True, kw_only=True)
class SwarmService:
    """A service, with its name in Swarm: ``<stack>_<service>``.

    ``wanted`` is the desired task count. ``running`` counts running and completed tasks, ``ended``
    only completed ones. If ``job`` is set, all tasks should complete. ``image`` has no digest.
    ``changed`` is when its spec or update status last changed. ``waiting`` is why a task cannot be
    scheduled, and ``error`` why a replica that is down has failed. ``given_up`` means that Swarm
    will not restart a failed task. ``rollback_failed`` means that after a failed update, the old
    version did not start either. ``addresses`` are its virtual IPs, and ``pages`` the titles of its
    web UIs. ``writes_volume`` means that it has a writable volume, or a dummy published port that
    keeps two tasks off one bind mount. ``local_volumes`` are its writable named volumes whose data
    would stay behind if it moved to another phone.
    """

    name: str
    stack: str
    image: str
    running: int
    wanted: int
    id: str = ""
    ended: int = 0
    job: bool = False
    changed: float = 0.0
    waiting: str = ""
    error: str = ""
    given_up: bool = False
    rollback_failed: bool = False
    is_rolled_back: bool = False
    """Whether its last update ended in a completed rollback. A later crash does not undo that."""
    writes_volume: bool = False
    keeps_image_volumes: bool = False
    local_volumes: Sequence[str] = ()
    constraints: Sequence[str] = ()
    ports: Sequence[str] = ()
    addresses: Sequence[str] = ()
    pages: Sequence[str] = ()
    scheduled: JobState | None = None
    """Set for a scheduled job, whose runs are in none of the counts."""
    resting: int = 0
    """How many of the running tasks only wait for their long restart delay."""
    early_exits: frozenset[str] = frozenset()
    """The ids of its tasks that exited with 0, although it is meant to keep running."""
    is_stopped: bool = False
    """Whether its stack has ``stopped: true``."""
    is_kept_ended: bool = False
    """Whether `up` has scaled it to 0 because it has completed."""
    filled_version: str = ""
    """For a release's filler: its version, which other services mount as one of ``subpaths``."""
    subpaths: Sequence[str] = ()
    one_off_of: str = ""
    """For the carrier of a one-off container: the service whose settings it has."""

    @property
    def is_done(self) -> bool:
        """Whether all its tasks have completed, and Swarm will not start them again."""
        return is_done(ended=self.ended, wanted=self.wanted, is_kept=self.is_kept_ended)


@dataclass(frozen=True, kw_only=True)
class SwarmSnapshot:
    """All services, sorted by name, the tasks that should run, and the nodes."""

    services: Sequence[SwarmService]
    tasks: Sequence[Task]
    nodes: Sequence[SwarmNode] = ()
    ended: Sequence[Task] = ()
    """The tasks in Swarm's history, oldest first."""
    other_tasks: Sequence[Task] = ()
    """The rest: tasks that are stopping or lost their phone, and a job's starting ones."""
    updating: Mapping[str, journal.Journal] = frozendict()
    """The unfinished updates, by stack."""
    # The responses to /services and /tasks. They are parsed again if a task's state is corrected.
    service_objects: Sequence[ServiceObject] = field(default=(), compare=False, repr=False)
    task_objects: Sequence[TaskObject] = field(default=(), compare=False, repr=False)

    def on(self, node: str) -> dict[str, list[Task]]:
        there: dict[str, list[Task]] = {}
        for task in self.tasks:
            if task.node == node:
                there.setdefault(task.service, []).append(task)
        return there

    def of(self, service: str) -> list[Task]:
        tasks = (task for task in self.tasks if task.service == service)
        return sorted(tasks, key=lambda task: (task.slot, self.phone_of(task)))

    def spec_of(self, service: SwarmService) -> ServiceSpec:
        return next(item["Spec"] for item in self.service_objects if item["ID"] == service.id)

    def failed_of(self, service: str) -> list[Task]:
        """Returns the service's failed tasks, oldest first."""
        return [task for task in self.ended if task.service == service and task.has_failed]

    def containers_by_phone(self, tasks: Iterable[Task]) -> dict[str, list[Task]]:
        """Groups the tasks that have a container on a ready phone by that phone's name."""
        ready = {node.id: node.phone for node in self.nodes if node.phone and node.state == "ready"}
        by_phone: dict[str, list[Task]] = {}
        for task in tasks:
            if task.container and task.node in ready:
                by_phone.setdefault(ready[task.node], []).append(task)
        return by_phone

    def phone_of(self, task: Task) -> str:
        return next(
            (node.phone or node.hostname for node in self.nodes if node.id == task.node), ""
        )


NOTHING = SwarmSnapshot(services=(), tasks=())


def ask_manager(
    managers: Sequence[Host],
    seconds: float = LIST_TIMEOUT_SECONDS,
    *,
    phones: Mapping[str, Host] | None = None,
) -> tuple[Host, SwarmSnapshot]:
    """Returns the first manager that answers, and its view of the swarm. Raises OperationError if
    no manager answers. ``phones`` are asked which completed tasks were stopped as unhealthy."""
    manager, snapshot = first_answer(managers, read_from, seconds, "list the services")
    return manager, _with_unhealthy_exits(snapshot, phones or {})


def _with_unhealthy_exits(snapshot: SwarmSnapshot, phones: Mapping[str, Host]) -> SwarmSnapshot:
    ready = (node for node in snapshot.nodes if node.state == "ready")
    hosts = {node.id: phones[node.phone] for node in ready if node.phone in phones}
    tasks = unhealthy_exits.mark(snapshot.task_objects, hosts, PHONE_TIMEOUT_SECONDS)
    if tasks == [*snapshot.task_objects]:
        return snapshot
    marked = parse(snapshot.service_objects, tasks, snapshot.nodes)
    return replace(marked, updating=snapshot.updating)


def read_from(host: Host, seconds: float = LIST_TIMEOUT_SECONDS) -> SwarmSnapshot:
    """Reads the services, tasks and nodes from this manager.

    Raises:
        PhoneError: the phone is unreachable or is not a manager, or the swarm has no quorum.
    """
    with engine(host, seconds) as client:
        services, tasks = client.get("/services", status=True), client.get("/tasks")
        snapshot = parse(services, tasks, nodes.parse(client.get("/nodes")))
        return replace(snapshot, updating=journal.read_all(client))


def parse(
    services: Sequence[ServiceObject], tasks: Sequence[TaskObject], known: Sequence[SwarmNode]
) -> SwarmSnapshot:
    """Parses the responses of Docker's ``GET /services?status=true`` and ``GET /tasks``."""
    containers = [
        service for service in services if "ContainerSpec" in service["Spec"]["TaskTemplate"]
    ]
    tasks_by_id = tasks_by_service(tasks)
    down = {node.id for node in known if node.state == "down"}
    absent = {node.id for node in known if not node.joined}
    swarm_services = (
        _service(service, tasks_by_id[service["ID"]], down, absent) for service in containers
    )
    current: list[Task] = []
    ended: list[Task] = []
    others: list[Task] = []
    for service in containers:
        for task in tasks_by_id[service["ID"]]:
            parsed = _task(service["Spec"]["Name"], task)
            if is_wanted(task) or _is_working(task):
                current.append(parsed)
            elif has_ended(task):
                ended.append(parsed)
            else:
                others.append(parsed)
    return SwarmSnapshot(
        services=sorted(swarm_services, key=lambda service: service.name),
        tasks=current,
        nodes=known,
        ended=sorted(ended, key=lambda task: task.since),
        other_tasks=others,
        service_objects=services,
        task_objects=tasks,
    )


def seconds_of(time: str) -> float:
    """Converts one of Docker's timestamps to Unix time."""
    return datetime.fromisoformat(time).timestamp()


def _is_working(task: TaskObject) -> bool:
    return task["DesiredState"] == "complete" and task["Status"]["State"] == "running"


def _present_error(tasks: Sequence[TaskObject], errors: Mapping[str, str]) -> str:
    """Returns why a replica is down; empty if no failure is the reason. ``errors`` are by task id,
    and include those from which the service has long recovered."""
    failed = unrecovered(tasks, errors)
    failed.sort(key=lambda task: seconds_of(task["Status"]["Timestamp"]))
    return errors[failed[-1]["ID"]] if failed else ""


def _task(service: str, task: TaskObject) -> Task:
    status = task["Status"]
    container = status.get("ContainerStatus") or {}
    networks = task.get("NetworksAttachments") or ()
    return Task(
        service=service,
        node=task.get("NodeID", ""),
        state=status["State"],
        id=task["ID"],
        slot=task.get("Slot", 0),
        since=seconds_of(status["Timestamp"]),
        error=status.get("Err", ""),
        container=container.get("ContainerID", ""),
        pid=container.get("PID", 0),
        addresses={
            attachment["Network"]["ID"]: addresses[0].partition("/")[0]
            for attachment in networks
            # The ingress network has no DNS names.
            if (addresses := attachment.get("Addresses"))
            and not attachment["Network"]["Spec"].get("Ingress")
        },
        image=task["Spec"]["ContainerSpec"]["Image"],
        memory_limit=out_of_memory.limit_of(task),
    )


def _service(
    service: ServiceObject, tasks: Sequence[TaskObject], down: set[str], absent: set[str]
) -> SwarmService:
    spec = service["Spec"]
    labels: Mapping[str, str] = spec.get("Labels") or {}
    endpoint = service.get("Endpoint") or {}
    ports = endpoint.get("Ports") or ()
    mounts = mounts_of(spec)
    progress = assess(without_stopped_update(service), tasks, down, absent)
    rollback_failed = update_state(service) == "rollback_paused"
    if rollback_failed:
        progress = _with_discarded_version(progress, service, tasks)
    return SwarmService(
        name=spec["Name"],
        stack=labels.get(NAMESPACE_LABEL, ""),
        image=spec["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[0],
        running=progress.available,
        wanted=progress.wanted,
        id=service["ID"],
        ended=progress.ended,
        job=progress.job,
        scheduled=state_of(spec, tasks, down),
        resting=progress.resting,
        early_exits=frozenset(task for task, error in progress.failed.items() if error == ENDS),
        is_stopped=OWNER_STOPPED_LABEL in labels,
        is_kept_ended=is_kept_ended(service),
        one_off_of=labels.get(ONE_OFF_LABEL, ""),
        filled_version=labels.get(RELEASE_LABEL, ""),
        subpaths=[
            path for mount in mounts if (path := mount.get("VolumeOptions", {}).get("Subpath"))
        ],
        changed=seconds_of(service["UpdatedAt"]),
        waiting=progress.waiting,
        error=_present_error(tasks, progress.failed),
        given_up=progress.given_up or progress.lost,
        rollback_failed=rollback_failed,
        is_rolled_back=update_state(service) == "rollback_completed",
        keeps_image_volumes=unnamed_data.can_be_kept(spec),
        writes_volume=any(map(_is_writable_volume, mounts)) or any(map(_is_guard, ports)),
        local_volumes=_local_volumes(spec, mounts),
        constraints=constraints_of(spec) or (),
        ports=[_port(port) for port in ports if not _is_guard(port)],
        addresses=[
            vip.get("Addr", "").partition("/")[0] for vip in endpoint.get("VirtualIPs") or ()
        ],
        pages=[title for label, title in labels.items() if label.startswith(PAGE_LABEL)],
    )


def _with_discarded_version(
    progress: Progress, service: ServiceObject, tasks: Sequence[TaskObject]
) -> Progress:
    """Adds the failures of the replicas that a failed rollback has not reached. They still have
    the discarded version."""
    last = last_of_replicas(service["Spec"], [*progress.tasks.values()])
    return replace(
        progress,
        failed={**assess(service, tasks).failed, **progress.failed},
        given_up=progress.given_up or any(map(is_given_up, last)),
    )


def _port(port: PortSpec) -> str:
    protocol = "" if port["Protocol"] == "tcp" else f"/{port['Protocol']}"
    return f"{port.get('PublishedPort', '*')}->{port['TargetPort']}{protocol}"


def _local_volumes(spec: ServiceSpec, mounts: Sequence[MountSpec]) -> list[str]:
    # A global service has a volume of its own on each phone.
    if "Replicated" not in spec["Mode"] or leaves_volume(spec.get("Labels") or {}):
        return []
    local_mounts = (
        mount for mount in mounts if _is_writable_volume(mount) and not is_remote_mount(mount)
    )
    return sorted({source for mount in local_mounts if (source := mount.get("Source"))})


def _is_writable_volume(mount: MountSpec) -> bool:
    return mount.get("Type") == "volume" and not mount.get("ReadOnly")


def _is_guard(port: PortSpec) -> bool:
    return port["Protocol"] == "udp" and port["TargetPort"] in GUARD_PORTS
