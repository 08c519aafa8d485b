"""Asks the phones whether a service's tasks listen. ``listening.py`` interprets the answers."""

from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress

from components.base.polling import clock
from components.remote import logins
from components.remote.engine_api import Engine
from components.remote.host_cache import engine_of_node, required_host
from components.remote.scripts import run_script
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import TaskObject

from .convergence import Progress
from .listening import ListenTimeouts, ServerStart, SocketReport, parse_reports
from .ports import AwaitedPorts, ContainerPort
from .task_records import container_id, created_at, is_serving
from .verdict import Listeners

SCRIPT = "sockets.sh"
PROBE_TIMEOUT_SECONDS = 15.0
PROBE_POLL_SECONDS = 1.0
# On a slow phone, a pause is so many times as long as a probe, which leaves the task its processor.
_PAUSE_FACTOR = 3
# A task that is younger is probed at each poll, so that a quick server does not wait for a pause.
_YOUNG_SECONDS = 2.0


class PortProbe:
    """Follows the starts of one service's tasks during a rollout.

    A task that listens is probed again, because a busy phone reports its exit seconds late.
    """

    def __init__(self, manager: Engine, ports: AwaitedPorts, timeouts: ListenTimeouts) -> None:
        self._manager, self.ports, self.timeouts = manager, ports, timeouts
        self._began = clock.now()
        # These three are by task id.
        self._starts: dict[str, ServerStart] = {}
        self._first_seen: dict[str, float] = {}
        self._due: dict[str, float] = {}
        self._image_has_check: bool | None = None
        self._is_update = False

    @property
    def has_waited_in_vain(self) -> bool:
        """Whether the rollout has waited for tasks to listen, and none of them ever has."""
        if not self._starts or self._image_has_check or not self.timeouts.seconds:
            return False
        return not any(start.has_listened for start in self._starts.values())

    def observe(self, progress: Progress) -> Listeners:
        """Probes the running tasks that are due, and returns what is known about all of them."""
        if not self.ports or self._image_has_check:
            return Listeners()
        if progress.updating:
            self._is_update = True
        for node, tasks in self._due_by_node(progress).items():
            self._probe(node, tasks)
        starts = [self._starts[key] for key in sorted(progress.running_tasks)]
        if self._image_has_check:
            return Listeners()
        awaited = [start for start in starts if start.is_awaited]
        late = [start for start in awaited if start.problem]
        return Listeners(
            awaited=len(awaited),
            vanished=sum(start.has_vanished for start in starts),
            listening=sum(start.listens for start in starts),
            closed_ports=str(awaited[0].closed) if awaited else "",
            loading_seconds=max(
                (start.loading_seconds for start in starts if start.listens), default=0.0
            ),
            problem=late[0].problem if late else "",
            is_on_loopback=bool(late) and late[0].is_on_loopback,
            warnings=[start.warning for start in starts if start.warning],
        )

    def _due_by_node(self, progress: Progress) -> dict[str, list[TaskObject]]:
        due: dict[str, list[TaskObject]] = defaultdict(list)
        for key in sorted(progress.running_tasks):
            if key not in self._starts:
                self._starts[key] = ServerStart(
                    awaited=self.ports,
                    timeouts=self.timeouts,
                    is_update=self._is_update,
                )
                self._first_seen[key] = self._due[key] = clock.now()
            if clock.now() >= self._due[key] and not self._starts[key].warning:
                task = progress.tasks[key]
                due[task.get("NodeID", "")].append(task)
        return due

    def _probe(self, node: str, tasks: Sequence[TaskObject]) -> None:
        began = clock.now()
        try:
            reports = read_sockets(self._manager, node, tasks)
        except PhoneError as error:
            for task in tasks:
                self._starts[task["ID"]].add_failed_probe(str(error))
                self._due[task["ID"]] = clock.now() + PROBE_POLL_SECONDS
            return
        pause = max(PROBE_POLL_SECONDS, _PAUSE_FACTOR * (clock.now() - began))
        for task in tasks:
            start = self._starts[task["ID"]]
            report = reports.get(container_id(task))
            if report is None:
                start.add_missing_process(clock.now() - self._first_seen[task["ID"]])
                self._due[task["ID"]] = clock.now() + pause
                continue
            if report.age > clock.now() - self._began + _YOUNG_SECONDS:
                # With `start-first`, a task of the old version outlives a failed update.
                start.is_update = False
            start.add_report(report)
            if start.listens or report.age >= _YOUNG_SECONDS:
                self._due[task["ID"]] = clock.now() + pause
            if not start.listens and report.age >= _YOUNG_SECONDS:
                self._look_for_health_check(task)

    def _look_for_health_check(self, task: TaskObject) -> None:
        """Asks the task's phone, which may be the only one that has the image."""
        if self._image_has_check is not None:
            return
        with suppress(PhoneError), engine_of_node(self._manager, task.get("NodeID", "")) as phone:
            state = phone.get(f"/containers/{container_id(task)}/json")["State"]
            self._image_has_check = bool(state.get("Health"))


def opened_ports(manager: Engine, name: str) -> frozenset[ContainerPort] | None:
    """Returns the ports on which the service's oldest running task listens; ``None`` if no task
    runs, or its phone cannot be asked."""
    task = oldest_task(manager, name)
    if task is None:
        return None
    try:
        report = read_sockets(manager, task.get("NodeID", ""), [task]).get(container_id(task))
    except PhoneError:
        return None
    return report.reachable_ports if report else None


def oldest_task(manager: Engine, name: str) -> TaskObject | None:
    """Returns the service's oldest running task, if it has one."""
    tasks: list[TaskObject] = manager.get("/tasks", filters={"service": [name]})
    return min(filter(is_serving, tasks), key=created_at, default=None)


def read_sockets(
    manager: Engine, node: str, tasks: Sequence[TaskObject]
) -> dict[str, SocketReport]:
    """Returns the reports about one node's tasks, by container id. Raises PhoneError."""
    arguments = [
        f"{task['Status'].get('ContainerStatus', {}).get('PID', 0)},{container_id(task)}"
        for task in tasks
    ]
    with logins.connect(required_host(manager, node)) as session:
        return parse_reports(run_script(session, SCRIPT, *arguments, seconds=PROBE_TIMEOUT_SECONDS))
