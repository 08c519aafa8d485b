"""Lists the services, or the tasks of some of them. Pure."""

from collections.abc import Sequence
from typing import Any

from cloudlet.operations.monitoring.service_problems import missing
from cloudlet.operations.recorded import RecordedState
from cloudlet.toolchain.tables import table
from components.project.spans import format_duration

from .running import SwarmService, SwarmSnapshot


def records(running: SwarmSnapshot, recorded: RecordedState) -> list[dict[str, Any]]:
    """Each service for JSON, also the missing ones."""
    gone = [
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
        {**record(service, running), **({"state": "missing"} if service in gone else {})}
        for service in sorted([*running.services, *gone], key=lambda service: service.name)
    ]


def record(service: SwarmService, running: SwarmSnapshot) -> dict[str, Any]:
    """One service with its tasks. docs/guides/daily-commands.md lists the keys."""
    return {
        "name": service.name,
        "stack": service.stack,
        "state": _state(service, running),
        "running": service.running,
        "wanted": service.wanted,
        "image": service.image,
        "ports": service.ports,
        "tasks": [
            {
                "id": task.id,
                "slot": task.slot,
                "phone": running.phone_of(task),
                "state": task.state,
                "since": int(task.since),
                "error": task.error,
            }
            for task in running.of(service.name)
        ],
    }


def services_table(services: Sequence[dict[str, Any]]) -> str:
    """A line for each of the :func:`records`."""
    rows = [
        (
            it["name"],
            f"{it['running']}/{it['wanted']}",
            it["state"],
            _phones(it["tasks"]),
            ", ".join(it["ports"]) or "-",
            it["image"] or "-",
        )
        for it in services
    ]
    if not rows:
        return "The swarm has no services."
    return "\n".join(table([("service", "tasks", "state", "phones", "ports", "image"), *rows]))


def tasks_table(services: Sequence[dict[str, Any]], now: float) -> str:
    """A line for each task of the :func:`records`, and for each service without a task."""
    rows: list[tuple[str, ...]] = [("task", "id", "phone", "state", "for", "error")]
    for service in services:
        rows += [
            (
                f"{service['name']}.{task['slot']}" if task["slot"] else service["name"],
                task["id"][:12],
                task["phone"] or "-",
                task["state"],
                format_duration(int(now - task["since"])),
                task["error"],
            )
            for task in service["tasks"]
        ] or [(service["name"], "-", "-", service["state"], "-", "")]
    return "\n".join(table(rows))


def _state(service: SwarmService, running: SwarmSnapshot) -> str:
    if not service.wanted:
        return "stopped"
    if service.ended >= service.wanted:
        return "done"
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
