"""Deletes a secret or config, or a network that other stacks use, in place of the docker provider.

That provider fails to delete a secret or config that is gone, as after a killed run, and any object
that a service uses. If the creating stack is removed first, the object stays, and is deleted with
the last stack that uses it.
"""

import pulumi
from pulumi.dynamic import CreateResult, Resource

from components.dynamic import Provider, echo, targeting
from components.dynamic.props import SwarmProps
from components.pulumi_compat import recorded_inputs
from components.remote.swarm_api import Access, manager_of
from components.services import leftovers
from components.unrecorded import sweep


class _Props(SwarmProps):
    kind: str  # networks, secrets or configs
    object: str  # its name in the compose file
    docker_id: str


class SharedObjectProvider(Provider):
    """Deletes a network, secret or config by its Docker id, unless a service uses it."""

    replaces = ("docker_id",)
    # An object with a fixed name may get a different key, or move to a different stack.
    identified_by = "id"
    # The old object is deleted after its services have switched to the new one.
    deletes_first = False

    def create(self, props: _Props) -> CreateResult:
        return CreateResult(props["docker_id"], dict(props))

    def delete(self, _id: str, _props: _Props) -> None:
        if targeting.is_swarm_lost(_props["swarm_id"]):
            return
        kind, name = _props["kind"], _props["object"]
        # After a failed rollout, Pulumi may not know that a removed service uses the object, and
        # delete that service later.
        sweep.postpone([f"{kind}/{_id}/{name}"], ())
        # Only the inputs follow a change of the managers.
        with manager_of({**_props, **recorded_inputs()}) as manager:
            is_deleted = leftovers.try_delete(manager, kind, {"Id": _id})
        if is_deleted:
            sweep.keep(_id)
        # A network also loses this resource if it stays, but is no longer shared.
        elif kind != "networks":
            noun = kind.removesuffix("s")
            echo(
                f"The {noun} {name} stays, because a service uses it. If it is still there when "
                f"you have removed that service, run `docker {noun} rm {_id}`"
            )


class SharedObject(Resource, module="cloudlet", name="SharedObject"):
    """Stands beside the resource of an object that Pulumi only forgets. The services of the stack
    that creates the object depend on this resource, so it is deleted after them."""

    def __init__(
        self,
        name: str,
        *,
        kind: str,
        docker_id: pulumi.Input[str],
        object_name: str,
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "kind": kind,
            "docker_id": docker_id,
            "object": object_name,
            **access.to_inputs(),
        }
        super().__init__(SharedObjectProvider(), name, inputs, opts)
