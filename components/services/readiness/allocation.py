"""Finds out why Swarm does not allocate a network or a task.

Before Swarm schedules a task, it gives each network a subnet, the service its published ports, and
the task its addresses. If that fails, the task stays in the state ``new``, and the reason is only
in the log of the managers' leader.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Any

from components.base.polling import wait_past_stall
from components.project.program_terms import setting_name
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import ServiceObject, ServiceSpec, TaskObject

from .task_records import is_wanted
from .verdict import ALLOCATION_TIMEOUT_SECONDS, ROLLOUT_POLL_SECONDS

# The subnets that the compose file asks for, by the network's name. Docker's API reports a subnet
# only after Swarm has allocated it.
WantedSubnets = Mapping[str, Sequence[str]]
# The first and the last address of a subnet, and its gateway.
_RESERVED_ADDRESSES = 3
# For a service and a phone that still wait for theirs, which the API does not show.
_AWAITED_ADDRESSES = 2


@dataclass(frozen=True, kw_only=True)
class _Network:
    id: str
    name: str
    is_allocated: bool
    is_ingress: bool
    subnets: Sequence[IPv4Network | IPv6Network]


def await_new_networks(
    manager: Engine, spec: ServiceSpec, running: ServiceSpec, subnets: WantedSubnets
) -> None:
    """Waits until Swarm has allocated the networks that ``spec`` adds to the ``running`` spec.

    Swarm would stop the old tasks for new ones that cannot start.

    Raises:
        PhoneError: Swarm does not allocate one of them.
    """
    added = _targets(spec) - _targets(running)
    if not added:
        return

    def are_allocated() -> bool:
        return all(network.is_allocated for network in _named(_networks(manager), added))

    if wait_past_stall(are_allocated, ALLOCATION_TIMEOUT_SECONDS, every=ROLLOUT_POLL_SECONDS):
        return
    networks = _networks(manager)
    if reasons := list(_missing_subnets(manager, _named(networks, added), networks, subnets)):
        raise PhoneError("\n".join([f"{spec['Name']}: `up` has not changed it, because", *reasons]))


def explain(manager: Engine, spec: ServiceSpec, subnets: WantedSubnets) -> str:
    """Returns why the service's tasks stay in the state ``new``, and what to do."""
    networks, services = _networks(manager), manager.get("/services")
    used_networks = _used_by(spec, networks)
    reasons = [
        *_missing_subnets(manager, used_networks, networks, subnets),
        *_taken_ports(spec, services),
    ]
    if not reasons:
        tasks = manager.get("/tasks")
        reasons = [
            _lacks_address(network)
            for network in used_networks
            if _is_full(network, services, tasks)
        ]
    return "\n".join(reasons) or (
        "cloudlet finds no cause in the service's networks or ports; look for `allocat` in "
        "Docker's log on the managers' leader"
    )


def has_full_network(manager: Engine, spec: ServiceSpec) -> bool:
    """Returns whether one of the service's networks has no free address."""
    services, tasks = manager.get("/services"), manager.get("/tasks")
    return any(_is_full(network, services, tasks) for network in _used_by(spec, _networks(manager)))


def _used_by(spec: ServiceSpec, networks: Sequence[_Network]) -> list[_Network]:
    used_networks = _named(networks, _targets(spec))
    if _mesh_ports(spec.get("EndpointSpec")):
        used_networks += [network for network in networks if network.is_ingress]
    return used_networks


def _networks(manager: Engine) -> list[_Network]:
    listed: list[dict[str, Any]] = manager.get("/networks")
    return [_parse(network) for network in listed if network.get("Scope") == "swarm"]


def _parse(network: Mapping[str, Any]) -> _Network:
    ipam: Mapping[str, Any] = network.get("IPAM") or {}
    pools: Sequence[Mapping[str, str]] = ipam.get("Config") or ()
    return _Network(
        id=network["Id"],
        name=network["Name"],
        is_allocated=bool(network.get("Driver")),
        is_ingress=bool(network.get("Ingress")),
        subnets=[ip_network(pool["Subnet"], strict=False) for pool in pools if pool.get("Subnet")],
    )


def _targets(spec: ServiceSpec) -> set[str]:
    return {attachment["Target"] for attachment in spec["TaskTemplate"].get("Networks") or ()}


def _named(networks: Sequence[_Network], targets: set[str]) -> list[_Network]:
    return [network for network in networks if targets & {network.id, network.name}]


def _missing_subnets(
    manager: Engine,
    used_networks: Sequence[_Network],
    networks: Sequence[_Network],
    subnets: WantedSubnets,
) -> Iterator[str]:
    for network in used_networks:
        if network.is_allocated:
            continue
        if wanted := subnets.get(network.name):
            reason = _describe_overlap(wanted, networks)
        else:
            reason = _describe_pool(manager.get("/swarm"), networks)
        yield f"Swarm cannot allocate the network {network.name}: {reason}"


def _describe_overlap(wanted: Sequence[str], networks: Sequence[_Network]) -> str:
    for text in wanted:
        subnet = ip_network(text, strict=False)
        for holder in networks:
            if held := next(filter(subnet.overlaps, holder.subnets), None):
                return (
                    f"its subnet {text} overlaps {held} of the network {holder.name}; remove that "
                    "network, or write a different name and subnet for this one"
                )
    return f"check its driver, and its subnet {' and '.join(wanted)}, which no other network has"


def _describe_pool(swarm: Mapping[str, Any], networks: Sequence[_Network]) -> str:
    pools = [ip_network(text, strict=False) for text in swarm.get("DefaultAddrPool") or ()]
    taken = [subnet for network in networks for subnet in network.subnets]
    parts = (part for pool in pools for part in pool.subnets(new_prefix=swarm["SubnetSize"]))
    if not pools or any(not any(map(part.overlaps, taken)) for part in parts):
        return "if it was created with a subnet, a different network may have that subnet"
    holders = sorted(
        network.name
        for network in networks
        if any(pool.overlaps(subnet) for pool in pools for subnet in network.subnets)
    )
    names = ", ".join(holders[:5]) + (f" and {len(holders) - 5} more" if len(holders) > 5 else "")
    return (
        f"all subnets of {setting_name('swarm.addressPool')} ({', '.join(map(str, pools))}) are "
        f"taken, by {names}; remove a network, or write a different name for this one, and a "
        "subnet outside the pool"
    )


def _mesh_ports(endpoint: Mapping[str, Any] | None) -> set[str]:
    ports: Sequence[Mapping[str, Any]] = (endpoint or {}).get("Ports") or ()
    return {
        f"{port.get('PublishedPort', 0)}/{port.get('Protocol', 'tcp')}"
        for port in ports
        if port.get("PublishMode", "ingress") == "ingress"
    }


def _taken_ports(spec: ServiceSpec, services: Sequence[ServiceObject]) -> Iterator[str]:
    wanted = _mesh_ports(spec.get("EndpointSpec"))
    for other in services:
        if other["Spec"]["Name"] == spec["Name"]:
            continue
        for port in sorted(wanted & _mesh_ports(other.get("Endpoint"))):
            yield (
                f"Swarm cannot publish port {port}, because {other['Spec']['Name']} has it; remove "
                "that service, or publish a different port"
            )


def _is_full(
    network: _Network, services: Sequence[ServiceObject], tasks: Sequence[TaskObject]
) -> bool:
    """Returns whether the network has too few addresses for its services, tasks and phones. The
    phones' own addresses are not in the API, so they are counted by their tasks."""
    users = [task for task in tasks if is_wanted(task) and network.id in _networks_of(task)]
    virtual = [
        address
        for service in services
        for address in (service.get("Endpoint") or {}).get("VirtualIPs") or ()
        if address.get("NetworkID") == network.id
    ]
    phones = {task.get("NodeID") for task in users if task.get("NodeID")}
    needed = len(users) + len(virtual) + len(phones) + _AWAITED_ADDRESSES
    size = sum(subnet.num_addresses - _RESERVED_ADDRESSES for subnet in network.subnets)
    return bool(network.subnets) and needed > size


def _networks_of(task: TaskObject) -> set[str]:
    """A spec lacks the mesh's network, and a task that is not allocated has no attachments."""
    attached = {attachment["Network"]["ID"] for attachment in task.get("NetworksAttachments") or ()}
    return attached | {attachment["Target"] for attachment in task["Spec"].get("Networks") or ()}


def _lacks_address(network: _Network) -> str:
    return (
        f"the network {network.name} has no free address in "
        f"{' and '.join(map(str, network.subnets))}, where each task, each service and each phone "
        "needs one; run fewer tasks in it, or use a new network with a larger subnet"
    )
