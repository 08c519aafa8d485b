"""Hands ports 80 and 443 from the proxy to a service, in the `up` that removes the last hostname.

Pulumi deletes the proxy only after all services run, so the service would never get its port.
"""

from collections.abc import Iterable
from typing import TypedDict

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, Resource, UpdateResult

from components.compose import StackSpec
from components.dynamic import Provider, program_state
from components.dynamic.props import SwarmProps
from components.project import saved_state
from components.project.retries import attempts
from components.pulumi_compat import recorded_inputs
from components.remote.engine_api import EngineError
from components.remote.swarm_api import Access, inspect_service, manager_of, update_spec
from components.remote.swarm_objects import PortSpec, ServiceSpec
from components.services import holds, stopping
from components.services.holds import Hold

from .proxy import PORTS, STACK

_PROXY = f"{STACK}_proxy"
# Pulumi may delete the service that has the port at the same time.
_PORT_PAUSES = (2, 4, 8, 16)


class _Outputs(TypedDict):
    proxy_id: str  # empty after Pulumi has deleted the proxy


class _Inputs(_Outputs, SwarmProps):
    pass


class PortHandoverProvider(Provider):
    """Stops the proxy. If that `up` fails and the hostnames return, deletion restarts it."""

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        return DiffResult(changes=_news["proxy_id"] not in ("", _olds["proxy_id"]))

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult(_PROXY, _stop_proxy(props))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        return UpdateResult(_stop_proxy(_news))

    def delete(self, _id: str, _props: _Outputs) -> None:
        with stopping.ignoring_missing_service(), manager_of(recorded_inputs()) as manager:
            for is_last in attempts(_PORT_PAUSES):
                try:
                    update_spec(manager, f"/services/{_PROXY}", _with_ports)
                    return
                except EngineError as error:
                    if is_last or "already in use" not in error.reason:
                        raise


class PortHandover(Resource, module="cloudlet", name="PortHandover"):
    """Frees the ports of the proxy with this id in Docker."""

    def __init__(self, proxy_id: str, access: Access, opts: pulumi.ResourceOptions) -> None:
        inputs = {"proxy_id": proxy_id, **access.to_inputs()}
        super().__init__(PortHandoverProvider(), "proxy-ports", inputs, opts)


def before(
    stacks: Iterable[StackSpec], access: Access, opts: pulumi.ResourceOptions
) -> dict[str, list[pulumi.Resource]]:
    """Returns what the stacks of a lab without hostnames must wait for, by name."""
    takers = [spec.name for spec in stacks if _needs_ports(spec)]
    saved = program_state.reader()() if takers else ()
    proxy_id = next((it["id"] for it in saved if it["urn"].endswith(f"::{STACK}-proxy")), "")
    # The resource stays, so that the next `up` has nothing to change.
    if not proxy_id and not saved_state.of_type(saved, "PortHandover"):
        return {}
    made = PortHandover(proxy_id, access, opts)
    return {name: [made] for name in takers}


def _needs_ports(spec: StackSpec) -> bool:
    ports = (it for each in spec.services.values() for it in each.host_ports or each.ports)
    return any(it.protocol == "tcp" and it.published in PORTS for it in ports)


def _stop_proxy(props: _Inputs) -> dict[str, str]:
    with manager_of(props) as manager:
        try:
            update_spec(manager, f"/services/{_PROXY}", _without_ports)
            stopping.await_no_tasks(manager, inspect_service(manager, _PROXY)["Spec"])
        except EngineError as error:
            if error.status != 404:
                raise
    return {"proxy_id": props["proxy_id"]}


def _without_ports(spec: ServiceSpec) -> None:
    holds.begin(spec, Hold.PORTS)
    # Swarm refuses a port of the routing mesh even if a service without tasks has it.
    spec.get("EndpointSpec", {}).pop("Ports", None)


def _with_ports(spec: ServiceSpec) -> None:
    if Hold.PORTS in holds.of(spec):
        holds.end(spec, Hold.PORTS)
        spec.setdefault("EndpointSpec", {})["Ports"] = [
            PortSpec(Protocol="tcp", TargetPort=it, PublishedPort=it, PublishMode="host")
            for it in PORTS
        ]
