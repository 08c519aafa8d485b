"""Builds the Pulumi output ``applications``: each stack's ports and admin login. Does no I/O."""

from collections.abc import Collection, Mapping
from itertools import groupby
from typing import Any

from components import config
from components.compose import Port, Service, StackSpec
from components.compose.identifiers import PAGE_LABEL
from components.compose.secret_marks import contains
from components.placement import host_network
from components.project import localhost

from . import admin_login, stack_variables
from .admin_login import AdminLogin
from .stack_files import LabStacks, layout_of
from .web_pages import has_tasks

_NOT_HTTP = (
    *(22, 23, 2222, 3389, 5900),  # SSH, Telnet, remote desktops
    *(20, 21, 111, 137, 138, 139, 445, 548, 873, 989, 990, 2049),  # FTP, NFS, SMB, AFP, rsync
    *(25, 110, 143, 465, 587, 993, 995),  # mail
    *(53, 389, 514, 636, 853),  # DNS, LDAP, syslog
    *(1883, 5222, 5269, 5671, 5672, 6667, 6697, 8883),  # MQTT, XMPP, AMQP, IRC
    *(1433, 3306, 5432, 6379, 11211, 27017),  # databases
    *(554, 1935, 8554, 25565),  # video streams, Minecraft
    *(6881, 22000, 51413),  # BitTorrent, Syncthing
)
# So many consecutive ports of one service are a pool for data connections, as of passive FTP.
_MIN_POOL_SIZE = 5


def describe(lab: config.LabConfig, stacks: LabStacks) -> dict[str, dict[str, Any]]:
    """Returns each Docker stack's published ports and admin login, which `up` prints at its end.

    A stack's dict has the key ``ports`` if the stack has no hostname and no label that declares a
    web UI. It has ``user`` and ``secret`` (an argument for `cloudlet secret`) if the stack seems to
    have a login; both are empty for an application from cloudlet's catalogue that has no login.
    A stopped stack has only the key ``stopped``, and one of scheduled jobs has no ``ports``.
    A service with ``replicas: 0`` has no address.
    """
    loaded = (name for name in lab.stacks if name in stacks.specs)
    entries = {name: _describe_stack(name, lab, stacks) for name in loaded}
    return {name: entry for name, entry in entries.items() if entry}


def _describe_stack(name: str, lab: config.LabConfig, stacks: LabStacks) -> dict[str, Any]:
    if lab.stacks[name].stopped:
        return {"stopped": True}
    spec = stacks.specs[name]
    entry: dict[str, Any] = {}
    if _lists_ports(name, lab, stacks):
        services = {f"{name}_{key}": service for key, service in spec.services.items()}
        running = {full: service for full, service in services.items() if has_tasks(service)}
        # An empty list says that the stack publishes no port.
        if (addresses := _all_addresses(running, lab)) or not _all_addresses(services, lab):
            entry["ports"] = addresses
    if login := _shown_login(name, spec, lab):
        entry["user"] = login.user
        entry["secret"] = login.secret
    return entry


def _lists_ports(name: str, lab: config.LabConfig, stacks: LabStacks) -> bool:
    """Returns whether users need the stack's published ports to find the application."""
    services = stacks.specs[name].services
    # The output ``pages`` has such a stack's pages, with their titles.
    if any(_declares_page(service) for service in services.values()):
        return False
    # Nobody visits a stack that has only scheduled jobs.
    if services and all(service.schedule for service in services.values()):
        return False
    if not stack_variables.hosts(lab, name):
        return True
    # A hostname takes the place of its service's port, unless it has ``keepPort``.
    service_names = [f"{name}_{key}" for key in services]
    own_routes = [route for route in stacks.routes if route.service in service_names]
    return any(route.keeps_port or route.kept_ports for route in own_routes)


def _declares_page(service: Service) -> bool:
    return any(label.startswith(PAGE_LABEL) for label in service.labels)


def _shown_login(name: str, spec: StackSpec, lab: config.LabConfig) -> AdminLogin | None:
    stack = lab.stacks[name]
    # Such a stack gets all of the lab's secrets, so none of them is known to be its own.
    if stack.lab_secrets is None:
        return None
    login = admin_login.guess(spec, stack_variables.secrets(lab, stack))
    if login is None:
        is_open = stack.sandbox and not _is_behind_login(name, lab)
        return AdminLogin(user="", secret="") if is_open else None
    # The output is plain text, so it must not repeat an encrypted variable.
    for variable, value in stack.variables.items():
        if variable not in stack.plain_variables and contains(login.user, value):
            return AdminLogin(user="", secret=login.secret)
    return login


def _is_behind_login(name: str, lab: config.LabConfig) -> bool:
    keys = stack_variables.hosts(lab, name)
    return bool(lab.names and keys and all(lab.names.targets[key].login for key in keys))


def _all_addresses(services: Mapping[str, Service], lab: config.LabConfig) -> list[str]:
    """Returns the services' TCP addresses. Without any, it returns those of other protocols."""
    tcp = [line for name, service in services.items() for line in _addresses(service, name, lab)]
    return tcp or [
        line for name, service in services.items() for line in _other_addresses(service, name, lab)
    ]


def _other_addresses(service: Service, name: str, lab: config.LabConfig) -> list[str]:
    """Returns the address of each range of ports, as in ``192.168.8.11:7000-7002/udp``."""
    is_on_host = not service.written_ports
    ports = service.written_ports or service.host_ports or ()
    has_host_mode = any(port.mode == "host" for port in ports)
    is_anywhere = is_on_host or (lab.routing == "mesh" and has_host_mode)
    lines: list[str] = []
    for protocol in sorted({port.protocol for port in ports}):
        protocol_ports = [port for port in ports if port.protocol == protocol]
        numbers = {port.target if is_on_host else port.published for port in protocol_ports}
        if None in numbers:
            lines.append(f"a {protocol} port that Swarm chooses for {name}")
        for span in _ranges(sorted(filter(None, numbers))):
            if is_anywhere:
                lines.append(f"port {span}/{protocol} of the phone that runs {name}")
            else:
                lines.append(f"{lab.entry_address}:{span}/{protocol}")
    return lines


def _ranges(numbers: list[int]) -> list[str]:
    runs = groupby(enumerate(numbers), key=lambda pair: pair[1] - pair[0])
    spans = ([number for _, number in run] for _, run in runs)
    return [f"{span[0]}-{span[-1]}" if len(span) > 1 else str(span[0]) for span in spans]


def _addresses(service: Service, name: str, lab: config.LabConfig) -> list[str]:
    all_ports = service.written_ports or service.host_ports or ()
    ports = [port for port in all_ports if port.protocol == "tcp"]
    targets = {port.target for port in ports}
    if service.written_ports or not ports:
        return [_address(port, _scheme(port.target, targets), name, lab) for port in ports]
    phones = host_network.phones_of(service, layout_of(lab).nodes)
    if len(phones) != 1:
        return [f"port {port.target} of the phone that runs {name}" for port in ports]
    host = lab.phones[phones[0]].address
    return [f"{_scheme(port.target, targets)}{host}:{port.target}" for port in ports]


def _address(port: Port, scheme: str, service: str, lab: config.LabConfig) -> str:
    if port.published is None:
        return f"a port that Swarm chooses for {service}:{port.target}"
    if port.mode == "host" and lab.routing == "mesh":
        return f"port {port.published} of the phone that runs {service}"
    is_local = stack_variables.is_at_localhost(lab)
    host = localhost.address_for(port.published) if is_local else lab.entry_address
    return f"{scheme}{host}:{port.published}"


def _scheme(port: int, service_ports: Collection[int]) -> str:
    """Returns the start of a container port's URL; empty if the port seems to have no web page."""
    if port in _NOT_HTTP or _is_in_pool(port, service_ports):
        return ""
    return "https://" if port in (443, 8443) else "http://"


def _is_in_pool(port: int, service_ports: Collection[int]) -> bool:
    for first in range(port - _MIN_POOL_SIZE + 1, port + 1):
        if all(number in service_ports for number in range(first, first + _MIN_POOL_SIZE)):
            return True
    return False
