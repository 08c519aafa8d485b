"""Builds the Pulumi output ``applications``: each stack's ports and admin login. Does no I/O."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from components import config
from components.compose import Port, Service, StackSpec
from components.compose.identifiers import PAGE_LABEL
from components.compose.received import received
from components.compose.secret_marks import contains
from components.placement import host_network
from components.project import localhost

from . import stack_variables
from .stack_files import LabStacks, layout_of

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
_PASSWORD = re.compile(r"(.*?)(?:PASSWORD|PASSWD|PASS|PWD?)|(.*ADMIN_)TOKEN")
# Passwords with which one service logs in to a different one.
_INTERNAL_PASSWORD = re.compile(
    r"DB|DATABASE|POSTGRES|(^|_)PG(?!ADMIN)|SQL|MONGO|REDIS|VALKEY|CLICKHOUSE|ELASTIC|SMTP|MAIL|BROKER"
    r"|QUEUE|RABBIT|MINIO|S3|CRYPT|COOKIE|SECRET",
    re.IGNORECASE,
)
_USERS = ("USERNAME", "USER", "USER_NAME", "LOGIN", "EMAIL", "NAME")


def describe(lab: config.LabConfig, stacks: LabStacks) -> dict[str, dict[str, Any]]:
    """Returns each Docker stack's published ports and admin login, which `up` prints at its end.

    A stack's dict has the key ``ports`` if the stack has no hostname and no label that declares a
    web UI. It has ``user`` and ``secret`` (an argument for `cloudlet secret`) if the stack seems to
    have a login; both are empty for an application from cloudlet's catalogue that has no login.
    A stopped stack has only the key ``stopped``, and one of scheduled jobs has no ``ports``.
    """
    found: dict[str, dict[str, Any]] = {}
    for name, stack in lab.stacks.items():
        spec, entry = stacks.specs[name], dict[str, Any]()
        labels = [label for each in spec.services.values() for label in each.labels]
        has_page = any(label.startswith(PAGE_LABEL) for label in labels)
        kept = {it.service for it in stacks.routes if it.keeps_port}
        keeps_port = any(f"{name}_{key}" in kept for key in spec.services)
        if stack.stopped:
            found[name] = {"stopped": True}
            continue
        only_jobs = {bool(it.schedule) for it in spec.services.values()} == {True}
        if not (has_page or only_jobs) and (keeps_port or not stack_variables.hosts(lab, name)):
            entry["ports"] = [
                address
                for key, service in spec.services.items()
                for address in _addresses(service, f"{name}_{key}", lab)
            ]
        if stack.lab_secrets is not None:
            unknown = {"user": "", "secret": ""} if stack.sandbox else {}
            entry |= _login(spec, stack_variables.secrets(lab, stack)) or unknown
            encrypted = (
                it for key, it in stack.variables.items() if key not in stack.plain_variables
            )
            if any(contains(entry.get("user", ""), it) for it in encrypted):
                entry["user"] = ""
        if entry:
            found[name] = entry
    return found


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


def _login(spec: StackSpec, secrets: Mapping[str, str]) -> dict[str, str]:
    """Guesses a Docker stack's admin login from the names of its environment variables."""
    names = {value: name for name, value in secrets.items()}
    # A secret may reach its service as a file, and then only the secret's name shows its purpose.
    given = received(spec, names)
    by_name = {name.rpartition(".")[2]: it for name, it in secrets.items() if it in given}
    found: list[tuple[str, dict[str, str]]] = []
    for values in (*(each.environment for each in spec.services.values()), by_name):
        upper = {key.upper(): value for key, value in values.items()}
        for key, value in upper.items():
            password = _PASSWORD.fullmatch(key)
            if not password or value not in names or _INTERNAL_PASSWORD.search(key):
                continue
            if "ADMIN" in key or not _INTERNAL_PASSWORD.search(names[value].rpartition(".")[2]):
                start = password[1] or password[2] or ""
                users = [*(start + end for end in _USERS), start.rstrip("_")]
                user = next(filter(None, map(upper.get, users)), "")
                is_public = user.isprintable() and not any(each in user for each in names)
                found.append((key, {"user": user if is_public else "", "secret": names[value]}))
    return min(found, key=lambda it: "ADMIN" not in it[0])[1] if found else {}
