"""What only older states have: providers that no program uses, and former names of resources.

Pulumi needs such a provider to refresh its resources, and to delete them at the next `up`.
"""

from typing import Any

import pulumi

from components.base.retries import attempts
from components.dynamic import Provider
from components.pulumi_compat import recorded_inputs
from components.remote.engine_api import EngineError
from components.remote.swarm_api import manager_of, update_spec
from components.remote.swarm_objects import PortSpec, ServiceSpec
from components.services import holds, stopping
from components.services.holds import Hold

_PROXY = "cloudlet-names_proxy"
_PROXY_PORTS = (80, 443)
# Pulumi may delete the service that has the port at the same time.
_PORT_PAUSES = (2, 4, 8, 16)


def docker_provider_alias() -> pulumi.Alias:
    """Returns the alias of a swarm's Docker provider, which once had no parent."""
    return pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)


def content_alias(name: str) -> pulumi.Alias:
    """Returns the alias of a secret or config, whose ``name`` once ended without a fingerprint."""
    return pulumi.Alias(name=name)


def volumes_alias() -> pulumi.Alias:
    """Returns the alias of ``Volumes``. The outputs of the former ``LostVolumes`` have the phones
    of the last `up`, and so show which phones were replaced."""
    return pulumi.Alias(name="lost-volumes", type_="pulumi-python:dynamic/cloudlet:LostVolumes")


class DeliveredImageProvider(Provider):
    """Changes nothing on the phones."""


class KeptNetworkProvider(Provider):
    """Changes nothing on the phones."""


class LostVolumesProvider(Provider):
    """Changes nothing on the phones."""


class ScaleProvider(Provider):
    """Changes nothing on the phones."""


class PortHandoverProvider(Provider):
    """Restarts the proxy if an older release has handed its ports to a service, and the hostnames
    have returned."""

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
            for port in _PROXY_PORTS
        ]
