"""Checks that a name is free, just before the docker provider creates an object with it.

The inventory has adopted or removed what it found. But a killed run's plugin may have made an
object since. And if a resource gets a new name or type, Pulumi deletes the old one last.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import pulumi

from components.base.hook_threads import in_thread
from components.dynamic import program_state
from components.project.hints import hint
from components.remote.docker_ssh import start_control_master
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.services import leftovers
from components.state import identities
from components.state.stacks import DockerObject

from .objects import Found, recorded_in


def free_name(
    kind: str,
    name: str,
    stack: str,
    access: Access,
    then: Callable[[], None] | None = None,
    *,
    component: str,
    first: Callable[[], Awaitable[None]] | None = None,
) -> pulumi.ResourceHookBinding:
    """Returns a ``before_create`` hook that deletes the stack's own object of this name, and
    refuses any other, after ``first`` and before ``then``. ``kind`` is services, networks, secrets
    or configs. The name of the ``component`` tells the hooks for two swarms apart."""
    read_state, is_preview = program_state.reader(), pulumi.runtime.is_dry_run()

    async def before_create(args: pulumi.ResourceHookArgs) -> None:
        known = await pulumi.Output.from_input(access.to_inputs()).future()
        if known is None:
            return
        saved = await in_thread(read_state)
        old = next((one for one in DockerObject.all(saved) if one.urn == args.urn), None)
        # A new `name:` alone replaces a secret or config under its old URN.
        if old and kind != "services" and old.name == name:
            await in_thread(_refuse_replacement, kind, name, old.id, known)
        if not is_preview:
            if first is not None:
                await first()
            recorded = recorded_in(identities.of_stacks(saved, known["swarm_id"]))
            is_recorded = any((one.kind, one.name) == (kind, name) for one in recorded)
            await in_thread(_free, kind, name, stack, known, is_recorded=is_recorded)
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


def _free(kind: str, name: str, stack: str, access: dict[str, Any], *, is_recorded: bool) -> None:
    with manager_of(access) as manager:
        for item in manager.get(f"/{kind}", filters={"name": [name]}):
            found = Found.parse(kind, item)
            if found.name != name:
                continue
            if found.stack != stack or not (found.mark or is_recorded):
                raise PhoneError(leftovers.name_taken(kind, name))
            # The stack adopts such a service, unless the program cannot read its state.
            if kind == "services" and not is_recorded and leftovers.is_deployed(item["Spec"]):
                raise PhoneError(
                    f"the service {name} runs already. To keep it, run `{hint('take-over')}`; or "
                    f"remove it with `docker service rm {name}`"
                )
            leftovers.clear(manager, kind, name, stack)
