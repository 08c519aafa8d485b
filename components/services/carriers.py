"""Finds and removes the services that carry the one-off containers of `run`."""

from http import HTTPStatus

from components.compose.identifiers import ONE_OFF_LABEL
from components.remote.engine_api import Engine, suppress_status
from components.remote.swarm_objects import ServiceSpec

from . import one_off
from .readiness.task_records import is_wanted


def sweep(manager: Engine) -> list[ServiceSpec]:
    """Removes the carriers whose container has ended, and returns the others.

    A carrier stays if its manager is rebooted, and Swarm then deletes none of its networks, secrets
    and configs.
    """
    active: list[ServiceSpec] = []
    for spec in _carriers(manager):
        if _is_active(manager, spec):
            active.append(spec)
        else:
            delete(manager, spec["Name"])
    return active


def keeps_waiting(manager: Engine, service: ServiceSpec) -> bool:
    """Returns whether a command of `run` keeps the service off its data. Changes nothing."""
    data = one_off.written_sources(service)
    return bool(data) and any(
        data & one_off.written_sources(spec) and _is_active(manager, spec)
        for spec in filter(one_off.is_sole_writer, _carriers(manager))
    )


def _carriers(manager: Engine) -> list[ServiceSpec]:
    specs: list[ServiceSpec] = [service["Spec"] for service in manager.get("/services")]
    return [spec for spec in specs if ONE_OFF_LABEL in (spec.get("Labels") or {})]


def _is_active(manager: Engine, carrier: ServiceSpec) -> bool:
    # Another client may remove it at any moment.
    with suppress_status(HTTPStatus.NOT_FOUND):
        tasks = manager.get("/tasks", filters={"service": [carrier["Name"]]})
        return not tasks or any(map(is_wanted, tasks))
    return False


def delete(manager: Engine, name: str) -> None:
    """Removes a carrier, if it still exists. Swarm then stops its container."""
    with suppress_status(HTTPStatus.NOT_FOUND):
        manager.delete(f"/services/{name}")
