"""Reads the output of failed health checks from the tasks' phones; managers do not have it.

Also runs the checks that cloudlet disables in Swarm, where a task has no DNS entry until it passes.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from components.base.polling import clock, wait_until
from components.compose.model import ENDLESS, Service
from components.compose.units import SECOND
from components.remote.engine_api import Engine, engine
from components.remote.exec_output import start_attached
from components.remote.host_cache import engine_of_node, host_of_node, ready_hosts
from components.remote.ssh import LOGIN_TIMEOUT_SECONDS, PhoneError
from components.remote.swarm_objects import (
    ContainerSpec,
    HealthSpec,
    ServiceObject,
    TaskObject,
    TaskSpec,
)
from components.services.log_stream import log_lines, read_log

from . import unhealthy_exits
from .check_times import CHECK_TIMEOUT
from .log_excerpt import SEARCHED_LINES, excerpt
from .task_records import container_id, created_at, is_serving

_ATTACH_TIMEOUT_SECONDS = 10.0
# Long enough for a slow phone, because without its answer, a failed rollout may succeed.
_ANSWER_TIMEOUT_SECONDS = 2 * LOGIN_TIMEOUT_SECONDS
_MAX_TASKS = 3
_MAX_LINES = 5
_MAX_LINE_LENGTH = 300
# The container runtime's errors. A program that has started may print their last words, too.
_CANNOT_EXECUTE = re.compile(
    r"\bexec:? \S+: (?:stat \S+: )?"
    r"(?:executable file not found|no such file or directory|permission denied|exec format error)"
)
_NOT_FOUND_BY_SHELL = re.compile(r"sh: (?:line )?(?:\d+: )?\S+: (?:command )?not found")
# As in `curl URL || wget URL`. The usual `|| exit 1` tries nothing else.
_FALLBACK = re.compile(r"\|\|(?!\s*(?:exit|false)\b)")
# As in `apt-get install curl`, `pip install celery` or `apk add curl`.
_INSTALLS = re.compile(r"\b(?:install|apk)\b")


@dataclass(frozen=True, kw_only=True)
class FailedCheck:
    """A failed run of a health check. ``status`` is -1 if Docker could not start the check. ``log``
    has the container's last lines, which Swarm withholds while a task is starting."""

    status: int
    output: str
    test: Sequence[str] = ()
    log: Sequence[str] = ()

    @property
    def lacks_its_program(self) -> bool:
        """Whether the check's command is missing in the image, so that waiting cannot help."""
        if self.status in (126, 127) or _CANNOT_EXECUTE.search(self.output):
            return True
        if _FALLBACK.search(" ".join(self.test)):
            return False
        # Any other line shows that a script went on without the program.
        lines = self.lines()
        return bool(lines) and all(_NOT_FOUND_BY_SHELL.search(line) for line in lines)

    def lines(self) -> list[str]:
        lines = [line.rstrip() for line in self.output.splitlines() if line.strip()]
        return [line[:_MAX_LINE_LENGTH] for line in lines[-_MAX_LINES:]]


def seconds_to_install_check(service: Service) -> float | None:
    """Returns how long the health check's program may be missing: the file's ``start_period``.

    ``None`` leaves the service its whole timeout, if the check is the image's own, or if the
    service's command installs packages.
    """
    if service.healthcheck is None or not service.healthcheck.test:
        return None
    if _INSTALLS.search(" ".join((*service.entrypoint, *service.command))):
        return None
    if service.written_start_period is not None:
        return service.written_start_period / SECOND
    return (service.healthcheck.start_period or 0) / SECOND


def checked_tasks(manager: Engine, service: str = "") -> list[TaskObject]:
    """Returns the tasks of a service, or of all. A task that Swarm has stopped as unhealthy has the
    state "failed", whatever its exit code, if its phone is in the host cache and answers."""
    query = {"filters": {"service": [service]}} if service else {}
    tasks = manager.get("/tasks", **query)
    if not any(map(unhealthy_exits.is_suspect, tasks)):
        return tasks
    return unhealthy_exits.mark(tasks, ready_hosts(manager), _ANSWER_TIMEOUT_SECONDS)


def last_failed_check(manager: Engine, tasks: Sequence[TaskObject]) -> FailedCheck | None:
    """Returns the failed check of the newest unhealthy one of ``tasks``, if its phone has it."""
    for task in sorted(filter(container_id, tasks), key=created_at, reverse=True)[:_MAX_TASKS]:
        # The phone may be off, or have deleted the container.
        with suppress(PhoneError), engine_of_node(manager, task.get("NodeID", "")) as phone:
            if check := _read(phone, container_id(task)):
                return check
    return None


def _read(client: Engine, container: str) -> FailedCheck | None:
    details = client.get(f"/containers/{container}/json")
    health: Mapping[str, Any] = details["State"].get("Health") or {}
    runs: Sequence[Mapping[str, Any]] = health.get("Log") or []
    if not runs or runs[-1]["ExitCode"] == 0:
        return None
    log: list[str] = []
    with suppress(PhoneError):
        log = excerpt(read_log(client, f"/containers/{container}", SEARCHED_LINES), _MAX_LINES)
    return FailedCheck(
        status=runs[-1]["ExitCode"],
        output=runs[-1].get("Output") or "",
        test=_test(details.get("Config")),
        log=log,
    )


def has_health_check(manager: Engine, service: ServiceObject) -> bool:
    """Returns whether the service, or its image on the manager, has a health check."""
    container: ContainerSpec = service["Spec"]["TaskTemplate"]["ContainerSpec"]
    try:
        test = _test(container) or _test(
            manager.get(f"/images/{container['Image']}/json")["Config"]
        )
    except PhoneError:
        return False
    return test[:1] not in ([], ["NONE"]) or bool(hidden_test(service["Spec"]["TaskTemplate"]))


def declares_health_check(template: TaskSpec) -> bool:
    """Returns whether a task template has a health check of its own, whatever its image has."""
    test = _test(template.get("ContainerSpec"))
    return test[:1] not in ([], ["NONE"]) or bool(hidden_test(template))


def _test(settings: Mapping[str, Any] | None) -> list[str]:
    check: HealthSpec = (settings or {}).get("Healthcheck") or {}
    return check.get("Test") or []


def hidden_test(template: TaskSpec) -> list[str]:
    """Returns the task template's health check command, if cloudlet runs it instead of Docker."""
    container = template.get("ContainerSpec") or {}
    check = container.get("Healthcheck") or {}
    test: list[str] = check.get("Test") or []
    return test[1:] if test[:1] == ["NONE"] and check.get("Retries") == ENDLESS else []


@dataclass(kw_only=True)
class Prober:
    """Runs a health check that cloudlet disabled in Swarm, in each task until it passes there."""

    _passed: set[str] = field(default_factory=set[str])
    _due: dict[str, float] = field(default_factory=dict[str, float])
    _failing: TaskObject | None = None

    def not_healthy(self, manager: Engine, service: str) -> frozenset[str]:
        """Runs the health check in the service's tasks; returns the ids of tasks yet to pass."""
        tasks = {
            task["ID"]: task
            for task in manager.get("/tasks", filters={"service": [service]})
            if is_serving(task) and hidden_test(task["Spec"])
        }
        for key in tasks.keys() - self._passed:
            if clock.now() < self._due.get(key, 0):
                continue
            if _probe(manager, tasks[key], with_output=False):
                self._failing = tasks[key]
                check = tasks[key]["Spec"]["ContainerSpec"].get("Healthcheck", {})
                self._due[key] = clock.now() + check.get("StartInterval", SECOND) / SECOND
            else:
                self._passed.add(key)
        return frozenset(tasks.keys() - self._passed)

    def failure(self, manager: Engine) -> FailedCheck | None:
        """Reruns the last failed health check to get its output. Regular runs do not read the
        output, because that takes an extra connection to the phone's Docker."""
        return _probe(manager, self._failing, with_output=True) if self._failing else None


def _probe(manager: Engine, task: TaskObject, *, with_output: bool) -> FailedCheck | None:
    host = host_of_node(manager, task.get("NodeID", ""))
    if host is None:
        # The host cache lacks replaced phones, and those that `--target` skips.
        return None
    seconds = (
        task["Spec"]["ContainerSpec"].get("Healthcheck", {}).get("Timeout") or CHECK_TIMEOUT
    ) / SECOND
    kind, *words = hidden_test(task["Spec"])
    command = ["/bin/sh", "-c", *words] if kind == "CMD-SHELL" else words
    run = {"Cmd": command, "AttachStdout": with_output, "AttachStderr": with_output}
    try:
        with engine(host) as client:
            path = f"/exec/{client.post(f'/containers/{container_id(task)}/exec', run)['Id']}"
            if with_output:
                stream = start_attached(host, path, seconds + _ATTACH_TIMEOUT_SECONDS)
            else:
                stream = client.request("POST", f"{path}/start", {}, {"Detach": True})
            wait_until(
                lambda: client.get(f"{path}/json")["ExitCode"] is not None, seconds, every=0.2
            )
            status: int | None = client.get(f"{path}/json")["ExitCode"]
    except PhoneError as error:
        return FailedCheck(status=-1, output=str(error))
    if status is None:
        return FailedCheck(status=-1, output=f"it exceeded its timeout of {seconds:g} s")
    if status == 0:
        return None
    return FailedCheck(status=status, output="\n".join(log_lines(stream)), test=words)
