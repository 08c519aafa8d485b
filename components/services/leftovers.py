"""Deletes a service, network, secret or config that no Pulumi resource deletes."""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from components.base.polling import poll, wait_until
from components.compose.identifiers import EARLY_LABEL, NAMESPACE_LABEL
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import ServiceObject, ServiceSpec

from . import stopping
from .sending import wants_tasks
from .specs.docker_spec import is_job

# A phone keeps a deleted network, and its name, until the containers in it have stopped.
RELEASE_TIMEOUT_SECONDS = 60.0


def is_deployed(spec: ServiceSpec) -> bool:
    """Returns false for a job, and for a service that has had no rollout: one that is still idle,
    or that was started early."""
    return (
        EARLY_LABEL not in (spec.get("Labels") or ())
        and not is_job(spec)
        and bool(spec["TaskTemplate"].get("Networks") or wants_tasks(spec))
    )


def name_taken(kind: str, name: str) -> str:
    """Returns the error for an object of somebody else, whose name the files want."""
    noun = kind.removesuffix("s")
    advice = "give yours a different name" + ("" if kind == "services" else " or `external: true`")
    return (
        f"the swarm has a {noun} {name} that this stack did not make, so `up` leaves it alone; "
        f"{advice} in the compose file, or run `docker {noun} rm {name}` on a manager"
    )


def clear(manager: Engine, kind: str, name: str, stack: str) -> None:
    """Deletes a stack's object with this name. Raises PhoneError if the object is in use."""
    for docker_object in manager.get(f"/{kind}", filters={"name": [name]}):
        if _name(docker_object) != name or _labels(docker_object).get(NAMESPACE_LABEL) != stack:
            continue
        if not _delete_leftover(manager, kind, docker_object):
            raise PhoneError(_in_use_message(kind, name, docker_object, stack, manager))


def _delete_leftover(manager: Engine, kind: str, docker_object: Mapping[str, Any]) -> bool:
    for _ in poll(RELEASE_TIMEOUT_SECONDS):
        # In each round, because an early start of this run may still attach a service.
        is_released = kind == "networks" and _stop_network_users(docker_object["Id"], manager)
        if try_delete(manager, kind, docker_object):
            return True
        if not is_released:
            break
    return False


def _stop_network_users(network: str, manager: Engine) -> bool:
    """Stops a network's services if all of them were started early; returns whether it did."""
    users = _services_in(network, manager)
    if not all(EARLY_LABEL in _labels(service) for service in users):
        return False
    for service in users:
        # The service's own hook may delete it meanwhile.
        with suppress(EngineError):
            stopping.drain(manager, service["ID"])
    return True


def delete_if_unused(manager: Engine, kind: str, docker_id: str) -> bool:
    """Deletes a Docker object, and returns whether it is gone. Waits only for the tasks that are
    leaving a network, because a service may use an object indefinitely."""
    is_released = kind == "networks" and not users_of(docker_id, manager)
    delete = partial(try_delete, manager, kind, {"Id": docker_id})
    return wait_until(delete, RELEASE_TIMEOUT_SECONDS if is_released else 0)


def try_delete(manager: Engine, kind: str, docker_object: Mapping[str, Any]) -> bool:
    """Deletes a Docker object. Returns false while the object is in use."""
    docker_id = docker_object.get("ID") or docker_object["Id"]
    try:
        if kind == "services":
            stopping.remove(manager, docker_id)
        else:
            manager.delete(f"/{kind}/{docker_id}")
    except EngineError as error:
        if "in use" in error.reason:
            return False
        # Docker returns a different status for a network that remains only on this phone.
        if error.status != 404 and "not found" not in error.reason:
            raise
    return kind != "networks" or all(
        network["Id"] != docker_id for network in manager.get("/networks")
    )


def _in_use_message(
    kind: str, name: str, docker_object: Mapping[str, Any], stack: str, manager: Engine
) -> str:
    if kind != "networks":
        return (
            f"{name} exists already and is in use, and Swarm cannot change a "
            f"{kind.removesuffix('s')}; write a different `name:` in the compose file"
        )
    users = ", ".join(sorted(users_of(docker_object["Id"], manager))) or "something"
    return (
        f"the network {name} exists already, and {users} use{'' if ', ' in users else 's'} it. "
        "Swarm cannot change a network. To change it, remove the stacks that use the network "
        f"from {setting_name('cloudlet:stacks')}, run `{hint('up')}`, and add these stacks again. "
        f"To use the network without changes, write `external: true` for it in the stack {stack}. "
        f"If somebody deployed this stack by hand, run `{hint('take-over')}`"
    )


def users_of(network: str, manager: Engine) -> list[str]:
    """Returns the names of the services that use a network."""
    return [_name(service) for service in _services_in(network, manager)]


def _services_in(network: str, manager: Engine) -> list[ServiceObject]:
    services: list[ServiceObject] = []
    for service in manager.get("/services"):
        networks = service["Spec"]["TaskTemplate"].get("Networks") or []
        if any(used["Target"] == network for used in networks):
            services.append(service)
    return services


def _name(docker_object: Mapping[str, Any]) -> str:
    return docker_object.get("Name") or docker_object["Spec"]["Name"]


def _labels(docker_object: Mapping[str, Any]) -> dict[str, str]:
    holder: Mapping[str, Any] = docker_object.get("Spec") or docker_object
    return holder.get("Labels") or {}
