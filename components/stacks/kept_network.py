"""Finds the old network of a stack that was removed from the lab and added again.

The network still exists if other stacks use it, and Docker refuses a second network with the same
name. So the stack reuses its old network.
"""

from collections.abc import Awaitable, Callable
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource

from components.compose import Network
from components.compose.identifiers import NAMESPACE_LABEL
from components.dynamic import Provider, echo, reporting_phone_errors
from components.dynamic.props import SwarmProps
from components.remote.engine_api import Engine, suppress_status
from components.remote.swarm_api import Access, manager_of
from components.services.adoption import network_spec
from components.services.docker_spec import Conceal
from components.services.leftovers import users_of


class _Inputs(SwarmProps):
    stack: str
    definition: dict[str, Any]  # from :func:`_definition`


class _Outputs(_Inputs):
    docker_id: str  # of the old network; empty if there is none


class KeptNetworkProvider(Provider):
    """Looks up a network left by an earlier deployment of a stack, for Pulumi to import."""

    replaces = ("definition",)

    def create(self, props: _Inputs) -> CreateResult:
        stack, wanted = props["stack"], props["definition"]
        with manager_of(props) as manager:
            kept = [
                network["Id"]
                for network in manager.get("/networks", filters={"name": [wanted["Name"]]})
                if _is_same_network(network, wanted, stack)
                and _only_others_use(network["Id"], stack, manager)
            ]
        if kept:
            echo(
                f"{stack}: uses its old network {wanted['Name']} again, because other stacks "
                "still use it"
            )
        return CreateResult(wanted["Name"], {**props, "docker_id": kept[0] if kept else ""})

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        if not props["docker_id"]:
            return ReadResult(id_, dict(props))
        with reporting_phone_errors():
            with suppress_status(404), manager_of(props) as manager:
                manager.get(f"/networks/{props['docker_id']}")
                return ReadResult(id_, dict(props))
            return ReadResult(None, {})
        return ReadResult(id_, dict(props))


class KeptNetwork(Resource, module="cloudlet", name="KeptNetwork"):
    """A lookup of a stack's old network, which runs once when the stack is added to the lab."""

    docker_id: pulumi.Output[str]

    def __init__(
        self,
        name: str,
        *,
        stack: str,
        network: Network,
        conceal: Conceal,
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        props = {"stack": stack, "definition": _definition(network, conceal), **access.to_inputs()}
        super().__init__(KeptNetworkProvider(), name, {**props, "docker_id": None}, opts)

    def take_over(
        self,
    ) -> Callable[[pulumi.ResourceTransformArgs], Awaitable[pulumi.ResourceTransformResult | None]]:
        """Returns a Pulumi transform that imports the network left by an earlier deployment."""

        async def transform(
            args: pulumi.ResourceTransformArgs,
        ) -> pulumi.ResourceTransformResult | None:
            # The id is unknown in a preview.
            docker_id = await self.docker_id.future()
            if not docker_id:
                return None
            args.opts.import_ = docker_id
            return pulumi.ResourceTransformResult(props=args.props, opts=args.opts)

        return transform


def _definition(network: Network, conceal: Conceal) -> dict[str, Any]:
    """Returns the immutable settings of a network, with the keys of Docker's API."""
    spec = network_spec(network, conceal)
    del spec["IPAM"]
    return spec | {"Subnets": list(network.subnets)}


def _only_others_use(network: str, stack: str, manager: Engine) -> bool:
    users = users_of(network, manager)
    return bool(users) and not any(user.startswith(f"{stack}_") for user in users)


def _is_same_network(network: dict[str, Any], wanted: dict[str, Any], stack: str) -> bool:
    """Returns whether ``stack`` created the existing network, with the ``wanted`` definition."""
    labels: dict[str, str] = network.get("Labels") or {}
    options: dict[str, str] = network.get("Options") or {}
    ipam: dict[str, Any] = network.get("IPAM") or {}
    pools: list[dict[str, Any]] = ipam.get("Config") or []
    subnets = [pool["Subnet"] for pool in pools]
    return (
        all(network.get(key) == wanted[key] for key in ("Name", "Driver", "Attachable", "Internal"))
        and labels == wanted["Labels"]
        and labels.get(NAMESPACE_LABEL) == stack
        and wanted["Options"].items() <= options.items()
        and wanted["Subnets"] in ([], subnets)
    )
