"""Reads what a task's health check printed. Only the task's own phone knows it, no manager."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from components.remote.engine_api import Engine, engine
from components.remote.host_cache import host_of
from components.remote.ssh import PhoneError
from components.remote.swarm_api import name_of, nodes_by_id

from .task_records import made_at

# The error of a task that Swarm stopped because of its health check.
UNHEALTHY = "unhealthy container"
_MOST_TASKS = 3
_MOST_LINES = 5
_MOST_LETTERS = 300
_NOT_THERE = re.compile(
    r"executable file not found|no such file or directory|permission denied|exec format error"
    r"|sh: (?:line )?(?:\d+: )?\S+: (?:command )?not found"
)


@dataclass(frozen=True, kw_only=True)
class FailedCheck:
    """The last run of a health check, which failed. ``status`` is -1 if Docker could not start
    it."""

    status: int
    output: str

    @property
    def lacks_its_program(self) -> bool:
        """Whether the check calls a program that the image does not have. Waiting does not help
        then."""
        return self.status in (126, 127) or _NOT_THERE.search(self.output) is not None

    def lines(self) -> list[str]:
        """The last lines of the output, shortened."""
        found = [line.rstrip() for line in self.output.splitlines() if line.strip()]
        return [line[:_MOST_LETTERS] for line in found[-_MOST_LINES:]]


def last_failed_check(manager: Engine, service: str) -> FailedCheck | None:
    """The failed check of the service's newest unhealthy task; ``None`` if no phone can report
    one."""
    try:
        tasks: list[Mapping[str, Any]] = manager.get("/tasks", filters={"service": [service]})
        names = {key: name_of(node) for key, node in nodes_by_id(manager).items()}
    except PhoneError:
        # The caller already reports an error, which is more important.
        return None
    checked = [task for task in tasks if _container(task) and task.get("NodeID")]
    for task in sorted(checked, key=made_at, reverse=True)[:_MOST_TASKS]:
        try:
            found = _ask(manager, names.get(task["NodeID"], ""), _container(task))
        except PhoneError:
            # The phone is off, or has deleted the container.
            continue
        if found is not None:
            return found
    return None


def _container(task: Mapping[str, Any]) -> str:
    status: Mapping[str, Any] = task["Status"].get("ContainerStatus") or {}
    return status.get("ContainerID", "")


def _ask(manager: Engine, phone: str, container: str) -> FailedCheck | None:
    if phone == manager.phone:
        return _read(manager, container)
    host = host_of(phone)
    if host is None:
        return None
    with engine(host) as client:
        return _read(client, container)


def _read(client: Engine, container: str) -> FailedCheck | None:
    state: Mapping[str, Any] = client.get(f"/containers/{container}/json")["State"]
    health: Mapping[str, Any] = state.get("Health") or {}
    runs: Sequence[Mapping[str, Any]] = health.get("Log") or []
    if not runs or runs[-1]["ExitCode"] == 0:
        return None
    return FailedCheck(status=runs[-1]["ExitCode"], output=runs[-1].get("Output") or "")


def has_health_check(manager: Engine, service: dict[str, Any]) -> bool:
    """Whether the service or its image has one; false if the manager does not have the image."""
    container: dict[str, Any] = service["Spec"]["TaskTemplate"]["ContainerSpec"]
    try:
        test = _test(container) or _test(
            manager.get(f"/images/{container['Image']}/json")["Config"]
        )
    except PhoneError:
        return False
    return test not in ([], ["NONE"])


def _test(settings: dict[str, Any] | None) -> list[str]:
    check: dict[str, Any] = (settings or {}).get("Healthcheck") or {}
    return check.get("Test") or []
