"""Builds the output of `ps`: all services, or the tasks of selected services. Does no I/O."""

import math
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from cloudlet.operations.monitoring.service_problems import missing
from cloudlet.operations.recorded import RecordedState
from cloudlet.terminal.tables import table
from components.base.durations import format_duration
from components.compose import build_names
from components.compose.image_references import untagged
from components.services.jobs import JobState

from . import failed_tasks
from .foreign import is_foreign
from .running import SwarmService, SwarmSnapshot, Task

# The unit of the lab's config file, where 512m means 512 MiB.
_MB = 1024 * 1024
# The length of Docker's short ids.
_DIGITS = 12


def records(
    running: SwarmSnapshot, recorded: RecordedState, memory: Mapping[str, int] | None = None
) -> list[dict[str, Any]]:
    """Returns each service as JSON data, including those that `up` deployed but the swarm lacks.
    ``memory`` maps a task's id to its memory usage in bytes."""
    absent = [
        SwarmService(
            name=name,
            stack=recorded.stacks[name],
            image="",
            running=0,
            wanted=recorded.replicas.get(name, 1),
        )
        for name in missing(running, recorded)
    ]
    return [
        record(service, running, memory or {})
        | {"foreign": is_foreign(service, recorded)}
        | ({"state": "missing"} if service in absent else {})
        for service in sorted([*running.services, *absent], key=lambda service: service.name)
    ]


def record(
    service: SwarmService, running: SwarmSnapshot, memory: Mapping[str, int]
) -> dict[str, Any]:
    """Returns one service and its tasks as JSON data (see docs/guides/daily-commands.md)."""
    return {
        "name": service.name,
        "stack": service.stack,
        "state": _state(service, running),
        "running": service.running,
        "wanted": service.wanted,
        "image": service.image,
        "ports": service.ports,
        "schedule": service.scheduled and _schedule(service.scheduled),
        "tasks": [_task(task, running, memory) for task in running.of(service.name)],
        "failedTasks": [
            _task(task, running, memory) for task in reversed(running.failed_of(service.name))
        ],
    }


def _task(task: Task, running: SwarmSnapshot, memory: Mapping[str, int]) -> dict[str, Any]:
    return {
        "id": task.id,
        "slot": task.slot,
        "phone": running.phone_of(task),
        "state": task.state,
        "since": int(task.since),
        "error": failed_tasks.error_of(task),
        "image": task.image,
        "memory": memory.get(task.id),
        "memoryLimit": task.memory_limit or None,
    }


def memory_notes(running: SwarmSnapshot, now: float) -> Iterator[str]:
    """Yields a line for each service whose last failure points to memory, with today's limit."""
    for failed in failed_tasks.newest(running):
        error = failed_tasks.error_of(failed)
        points_to_memory = error != failed.error
        limits = [task.memory_limit for task in running.of(failed.service)]
        if points_to_memory and all(limit == failed.memory_limit for limit in limits):
            age = format_duration(int(now - failed.since))
            yield f"{failed.service} failed on {running.phone_of(failed)}, {age} ago: {error}"


def services_table(services: Sequence[dict[str, Any]], *, wide: bool = False) -> str:
    """Formats the services that :func:`records` returns as a table with a row for each."""
    rows = [
        (
            service["name"],
            f"{service['running']}/{service['wanted']}",
            service["state"],
            _phones(service["tasks"]),
            ", ".join(service["ports"]) or "-",
            service["image"] or "-",
            _versions(service["tasks"]),
            _memory(service["tasks"]),
        )
        for service in services
    ]
    if not rows:
        return "The swarm has no services."
    columns = ("service", "tasks", "state", "phones", "ports", "image", "version", "memory")
    return "\n".join(table([columns, *rows], optional=("image", "version"), wide=wide))


def tasks_table(services: Sequence[dict[str, Any]], now: float, *, wide: bool = False) -> str:
    """Formats the services' tasks as a table. A service without a task also gets a row."""
    rows: list[tuple[str, ...]] = [
        ("task", "id", "phone", "state", "for", "version", "memory", "error")
    ]
    for service in services:
        rows += [
            (
                _task_name(service, task),
                task["id"][:12],
                task["phone"] or "-",
                task["state"],
                format_duration(int(now - task["since"])),
                _version(task["image"]),
                _memory([task]),
                task["error"],
            )
            for task in service["tasks"]
        ] or [(service["name"], "-", "-", service["state"], "-", "-", "-", "")]
    return "\n".join(table(rows, optional=("id", "version", "memory"), wide=wide))


def failures_table(
    services: Sequence[dict[str, Any]], now: float, *, wide: bool = False
) -> list[str]:
    """Formats the failed tasks that Swarm still has of the services."""
    rows = [
        (
            _task_name(service, task),
            task["id"][:_DIGITS],
            task["phone"] or "-",
            f"{format_duration(int(now - task['since']))} ago",
            task["error"],
        )
        for service in services
        for task in service["failedTasks"]
    ]
    columns = ("failed task", "id", "phone", "when", "error")
    return table([columns, *rows], optional=("id",), wide=wide) if rows else []


def jobs_table(services: Sequence[dict[str, Any]], *, wide: bool = False) -> list[str]:
    """Formats the scheduled jobs among the services, each with the times of its own zone."""
    rows = [
        (
            service["name"],
            job["cron"],
            _local_time(job["lastRun"], job["timezone"]),
            job["lastResult"] or "-",
            _local_time(job["nextRun"], job["timezone"]),
        )
        for service in services
        if (job := service["schedule"])
    ]
    columns = ("job", "schedule", "last run", "result", "next run")
    return table([columns, *rows], wide=wide) if rows else []


def results_table(services: Sequence[dict[str, Any]], *, wide: bool = False) -> list[str]:
    """Formats the last results of the scheduled jobs among the services."""
    rows = [
        (service["name"], _local_time(run["began"], job["timezone"]), run["result"], run["error"])
        for service in services
        if (job := service["schedule"])
        for run in job["results"]
    ]
    return table([("job", "run", "result", "error"), *rows], wide=wide) if rows else []


def _task_name(service: dict[str, Any], task: dict[str, Any]) -> str:
    return f"{service['name']}.{task['slot']}" if task["slot"] else service["name"]


def _local_time(at: int | None, zone: str) -> str:
    return f"{datetime.fromtimestamp(at, ZoneInfo(zone)):%Y-%m-%d %H:%M %Z}" if at else "-"


def _schedule(job: JobState) -> dict[str, Any]:
    return {
        "cron": job.schedule.cron,
        "timezone": job.schedule.zone,
        "lastRun": job.last and int(job.last.began),
        "lastResult": job.last and job.last.result,
        "nextRun": int(job.due),
        "results": [
            {"began": int(run.began), "result": run.result, "error": run.error}
            for run in job.results
        ],
    }


def _state(service: SwarmService, running: SwarmSnapshot) -> str:
    if job := service.scheduled:
        return job.last.result if job.last and job.last.result != "succeeded" else "scheduled"
    if service.resting and service.resting >= service.wanted:
        return "scheduled"
    if service.is_done:
        return "done"
    if not service.wanted:
        return "stopped"
    if service.running >= service.wanted or (service.job and service.running > service.ended):
        return "running"
    if service.waiting:
        return "waiting"
    if service.given_up:
        return "failed"
    # A task is "ready" while Swarm waits to replace the one before it.
    replaces = service.error or any(task.state == "ready" for task in running.of(service.name))
    return "restarting" if replaces else "starting"


def _phones(tasks: Sequence[dict[str, Any]]) -> str:
    names = list(dict.fromkeys(task["phone"] for task in tasks if task["phone"]))
    # A global service of a large lab would make the line too long.
    return f"{len(names)} phones" if len(names) > 4 else ", ".join(names) or "-"


def _started(tasks: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    return [task for task in tasks if task["state"] in ("starting", "running")]


def _versions(tasks: Sequence[dict[str, Any]]) -> str:
    """Lists the tasks' image versions; there are several while an update runs or is paused."""
    return ", ".join(dict.fromkeys(_version(task["image"]) for task in _started(tasks))) or "-"


def _version(image: str) -> str:
    """Returns the image's tag and short digest, because a tag such as ``latest`` can move."""
    name, _, digest = image.partition("@")
    tag = str(build_names.name_of(name) or name.removeprefix(untagged(name)).removeprefix(":"))
    return "@".join(filter(None, (tag, digest.rpartition(":")[2][:_DIGITS]))) or "latest"


def _memory(tasks: Sequence[dict[str, Any]]) -> str:
    """Formats the tasks' total memory, or ``?`` if one is unknown: a partial sum would mislead."""
    started = _started(tasks)
    if not started:
        return "-"
    used = [task["memory"] for task in started]
    limits = [task["memoryLimit"] for task in started]
    text = "?" if None in used else str(math.ceil(sum(used) / _MB))
    if None in limits:
        return text if None in used else f"{text} MB"
    return f"{text} of {math.ceil(sum(limits) / _MB)} MB"
