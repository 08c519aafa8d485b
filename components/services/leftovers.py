"""Removes Docker objects that a killed `up` created but did not record in Pulumi's state.

Docker refuses a second object with the same name, so every later `up` would fail. Only an object
with the same name and the same stack label is deleted: never a volume, a deployed service, or
the object that ``--replace`` wants to create a second time.
"""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

import pulumi

from components.compose.identifiers import NAMESPACE_LABEL
from components.dynamic import program_state
from components.project.hints import hint
from components.project.hook_threads import in_thread
from components.project.polling import poll
from components.project.program_terms import setting_name
from components.remote.docker_ssh import start_control_master
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.remote.swarm_objects import ServiceObject

from . import stopping
from .early_start import EARLY_LABEL
from .sending import wants_tasks

# A phone keeps a deleted network, and its name, until the containers in it have stopped.
RELEASE_TIMEOUT_SECONDS = 60.0


def remove_leftover(
    kind: str,
    name: str,
    stack: str,
    access: Access,
    then: Callable[[], None] | None = None,
    *,
    component: str,
    first: Callable[[], Awaitable[None]] | None = None,
) -> pulumi.ResourceHookBinding:
    """Returns a ``before_create`` hook that deletes an object of this name left by a killed `up`,
    after ``first`` and before ``then``. ``kind`` is services, networks, secrets or configs. The
    name of the ``component`` tells the hooks for two swarms apart."""
    read_state, is_preview = program_state.reader(), pulumi.runtime.is_dry_run()

    async def before_create(args: pulumi.ResourceHookArgs) -> None:
        known = await pulumi.Output.from_input(access.to_inputs()).future()
        if known is None:
            return
        old = next(
            (resource for resource in await in_thread(read_state) if resource["urn"] == args.urn),
            None,
        )
        # A new `name:` alone replaces a secret or config under its old URN.
        if old and kind != "services" and old["inputs"].get("name") == name:
            await in_thread(_refuse_replacement, kind, name, old["id"], known)
        if not is_preview:
            if first is not None:
                await first()
            await in_thread(_remove, kind, name, stack, known, is_recorded=bool(old))
            await in_thread(start_control_master, known["swarm_id"], known["managers"])
            if then is not None:
                then()

    options = pulumi.ResourceHookOptions(on_dry_run=kind != "services")
    hook = pulumi.ResourceHook(f"{component}/{name}-{kind}-leftover", before_create, options)
    return pulumi.ResourceHookBinding(before_create=[hook])


def _refuse_replacement(kind: str, name: str, docker_id: str, access: dict[str, Any]) -> None:
    """Raises PhoneError if an object of the state still exists. Only the swarm can say so, even in
    a preview, because `preview --refresh` does not save that the object is missing."""
    exists = False
    with suppress(PhoneError), manager_of(access) as manager:
        exists = bool(manager.get(f"/{kind}/{docker_id}"))
    if exists:
        raise PhoneError(
            f"the {kind.removesuffix('s')} {name} cannot be replaced, because Swarm allows only "
            "one with this name; to get a new one, write a different `name:` in the compose file"
        )


def deployed_services(manager: Engine, stack: str) -> list[str]:
    """Returns the names of a stack's services, except jobs and what a killed `up` may leave: a
    service that is still idle, or that was started early."""
    return sorted(
        _name(service)
        for service in manager.get("/services")
        if _labels(service).get(NAMESPACE_LABEL) == stack
        and EARLY_LABEL not in _labels(service)
        and not stopping.is_job(service)
        and (service["Spec"]["TaskTemplate"].get("Networks") or wants_tasks(service["Spec"]))
    )


def _remove(
    kind: str, name: str, stack: str, access: dict[str, Any], *, is_recorded: bool = False
) -> None:
    with manager_of(access) as manager:
        # The stack adopts such a service, unless the program cannot read its state.
        if kind == "services" and not is_recorded and name in deployed_services(manager, stack):
            raise PhoneError(
                f"the service {name} runs already. To keep it, run `{hint('take-over')}`; or "
                f"remove it with `docker service rm {name}`"
            )
        clear(manager, kind, name, stack)


def clear(manager: Engine, kind: str, name: str, stack: str) -> None:
    """Deletes a Docker object unknown to Pulumi. Raises PhoneError if the object is in use."""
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
    """Stops a network's services if a killed `up` left them all behind; returns whether it did."""
    users = _services_in(network, manager)
    if not all(EARLY_LABEL in _labels(service) for service in users):
        return False
    for service in users:
        # The service's own hook may delete it meanwhile.
        with suppress(EngineError):
            stopping.drain(manager, service["ID"])
    return True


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
