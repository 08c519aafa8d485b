"""A network, secret or config that one stack makes and others use; removed after its last user.

Docker refuses to delete an object that a service uses, but Pulumi deletes what has left the
program. So if the stack that makes the object leaves first, the object stays, and is deleted with
the last stack that uses it.
"""

from __future__ import annotations

from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, Resource

from components.dynamic import Provider, echo, echo_once
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.services.orphans import remove_orphan


class SharedObjectProvider(Provider):
    """Inputs ``kind`` (networks, secrets or configs), ``docker_id``, ``object`` (its name in the
    file), ``maker`` (a stack), ``managers``, ``swarm_id``."""

    replaces = ("docker_id",)

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        found = super().diff(_id, _olds, _news)
        # The old object is deleted after its users have the new one.
        return DiffResult(changes=found.changes, replaces=found.replaces)

    def create(self, props: dict[str, Any]) -> CreateResult:
        return CreateResult(props["docker_id"], dict(props))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        delete_unused(_props, _id)


class SharedObject(Resource, module="cloudlet", name="SharedObject"):
    """The maker's own services depend on this resource, so it is deleted after them."""

    def __init__(
        self,
        name: str,
        *,
        kind: str,
        docker_id: pulumi.Input[str],
        object_name: str,
        maker: str,
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(
            SharedObjectProvider(),
            name,
            {
                "kind": kind,
                "docker_id": docker_id,
                "object": object_name,
                "maker": maker,
                **access.to_inputs(),
            },
            opts,
        )


def delete_unused(props: dict[str, Any], docker_id: str) -> None:
    """Deletes what the stack ``props["maker"]`` made, if no service uses it."""
    kind, name, maker = props["kind"], props["object"], props["maker"]
    try:
        with manager_of(props) as manager:
            remove_orphan(manager, kind, docker_id, name=name, maker=maker)
    except PhoneError as error:
        echo_once(str(error))
        echo(f"The {kind.removesuffix('s')} {name} stays in the swarm; no stack needs it")
