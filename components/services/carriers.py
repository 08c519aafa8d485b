"""Finds and removes the services that carry the one-off containers of `run`."""

from http import HTTPStatus

from components.compose.identifiers import ONE_OFF_LABEL
from components.remote.engine_api import Engine, suppress_status
from components.remote.swarm_objects import ServiceSpec

from .readiness.task_records import is_wanted


def sweep(manager: Engine) -> list[ServiceSpec]:
    """Removes the carriers whose container has ended, and returns the others.

    A carrier stays if its manager is rebooted, and Swarm then deletes none of its networks, secrets
    and configs.
    """
    active: list[ServiceSpec] = []
    specs: list[ServiceSpec] = [service["Spec"] for service in manager.get("/services")]
    for spec in specs:
        if ONE_OFF_LABEL not in (spec.get("Labels") or {}):
            continue
        # Another client may remove it at any moment.
        with suppress_status(HTTPStatus.NOT_FOUND):
            tasks = manager.get("/tasks", filters={"service": [spec["Name"]]})
            if tasks and not any(map(is_wanted, tasks)):
                delete(manager, spec["Name"])
            else:
                active.append(spec)
    return active


def delete(manager: Engine, name: str) -> None:
    """Removes a carrier, if it still exists. Swarm then stops its container."""
    with suppress_status(HTTPStatus.NOT_FOUND):
        manager.delete(f"/services/{name}")
