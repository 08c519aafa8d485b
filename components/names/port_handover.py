"""Deletes the resource with which an older release handed the proxy's ports to a service."""

from typing import Any

from components.dynamic import Provider
from components.project.retries import attempts
from components.pulumi_compat import recorded_inputs
from components.remote.engine_api import EngineError
from components.remote.swarm_api import manager_of, update_spec
from components.remote.swarm_objects import PortSpec, ServiceSpec
from components.services import holds, stopping
from components.services.holds import Hold

from .proxy import PORTS, STACK

_PROXY = f"{STACK}_proxy"
# Pulumi may delete the service that has the port at the same time.
_PORT_PAUSES = (2, 4, 8, 16)


class PortHandoverProvider(Provider):
    """Restarts the proxy if that release has stopped it, and the hostnames have returned."""

    def delete(self, _id: str, _props: Any) -> None:
        with stopping.ignoring_missing_service(), manager_of(recorded_inputs()) as manager:
            for is_last in attempts(_PORT_PAUSES):
                try:
                    update_spec(manager, f"/services/{_PROXY}", _with_ports)
                    return
                except EngineError as error:
                    if is_last or "already in use" not in error.reason:
                        raise


def _with_ports(spec: ServiceSpec) -> None:
    if Hold.PORTS in holds.of(spec):
        holds.end(spec, Hold.PORTS)
        spec.setdefault("EndpointSpec", {})["Ports"] = [
            PortSpec(Protocol="tcp", TargetPort=port, PublishedPort=port, PublishMode="host")
            for port in PORTS
        ]
