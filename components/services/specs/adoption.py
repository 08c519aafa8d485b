"""Decides which Docker objects of an already running stack can be reused as is. Does no I/O."""

from collections.abc import Mapping
from typing import Any

from components.compose import Network, Service
from components.compose.identifiers import MARK_LABEL, NAMESPACE_LABEL, NOWHERE
from components.remote.swarm_objects import ServiceSpec

from . import marks
from .docker_spec import Conceal
from .drift import changed_keys, touches

# Swarm adds this option to each overlay network.
_VXLAN = "com.docker.network.driver.overlay.vxlanid_list"


def idle_service(stack: str, service: Service) -> ServiceSpec:
    """Returns a spec with no tasks or real image, to create a service before it is rolled out."""
    name, is_global = f"{stack}_{service.name}", service.mode == "global"
    return {
        "Name": name,
        "Labels": {MARK_LABEL: marks.of_service(name, service.mode), NAMESPACE_LABEL: stack},
        "Mode": {"Global": {}} if is_global else {"Replicated": {"Replicas": 0}},
        "TaskTemplate": {
            "ContainerSpec": {"Image": "none"},
            "Placement": {"Constraints": [NOWHERE] if is_global else []},
        },
    }


def network_spec(network: Network, conceal: Conceal) -> dict[str, Any]:
    """Returns the body of the Docker API request that creates the network."""
    return {
        "Name": network.name,
        "Driver": network.driver,
        "Attachable": network.attachable,
        "Internal": network.internal,
        "Labels": {key: conceal(value) for key, value in network.labels.items()}
        | {MARK_LABEL: marks.of_network(network)},
        "Options": {key: conceal(value) for key, value in network.options.items()},
        "IPAM": {
            "Driver": network.ipam_driver or "default",
            "Config": [{"Subnet": subnet} for subnet in network.subnets],
        },
    }


def can_adopt(kind: str, item: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Returns whether the existing Docker object ``item`` matches ``wanted`` and can be reused."""
    spec: Mapping[str, Any] = item.get("Spec") or item
    labels: dict[str, str] = spec.get("Labels") or {}
    if spec["Name"] != wanted["Name"]:
        return False
    is_of_stack = labels.get(NAMESPACE_LABEL) == wanted["Labels"][NAMESPACE_LABEL]
    if (mark := marks.read(spec)) and kind in ("secrets", "configs"):
        return mark == marks.read(wanted)
    if not is_of_stack:
        return False
    if kind == "services":
        return spec["Mode"].keys() == wanted["Mode"].keys()
    if kind == "networks":
        # Swarm reports a network's settings only after it has allocated the network.
        return bool(mark and mark == marks.read(wanted)) or is_same_network(spec, wanted)
    # Swarm never returns a secret's data. The name includes its hash, unless the file sets the
    # name.
    return kind == "secrets" or spec.get("Data", "") == wanted["Data"]


def is_same_network(network: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Returns whether an existing network has the settings of a :func:`network_spec`."""
    options: dict[str, str] = network.get("Options") or {}
    ipam: Mapping[str, Any] = network.get("IPAM") or {}
    pools: list[Mapping[str, Any]] = ipam.get("Config") or []
    subnets = {pool["Subnet"] for pool in wanted["IPAM"]["Config"]}
    return (
        all(network.get(key) == wanted[key] for key in ("Driver", "Attachable", "Internal"))
        and options | {_VXLAN: ""} == wanted["Options"] | {_VXLAN: ""}
        and subnets <= {pool["Subnet"] for pool in pools}
    )


def keep_equivalent_parts(spec: ServiceSpec, running: ServiceSpec) -> ServiceSpec:
    """Returns ``spec``, with each part that is equivalent in the ``running`` spec copied from it.

    ``docker stack deploy`` omits some defaults that cloudlet sends, and Swarm restarts the tasks
    even for such a difference.
    """
    kept, changed = spec.copy(), changed_keys(spec, running)
    if not touches(changed, "TaskTemplate"):
        kept["TaskTemplate"] = running["TaskTemplate"]
    if "EndpointSpec" in running and not touches(changed, "EndpointSpec"):
        kept["EndpointSpec"] = running["EndpointSpec"]
    return kept
