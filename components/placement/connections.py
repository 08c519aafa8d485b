"""Makes database connections survive idle periods and short wifi drops under Swarm. Does no I/O.

In both cases, IPVS drops its entry for a connection through a virtual IP. Connecting to a task's
own address (``dnsrr``) avoids that. But this address changes with the task, and clients such as
nginx resolve a name only once. So only databases and message brokers get ``dnsrr``
(components/placement/README.md).
"""

import re
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.image_references import last_name
from components.compose.keys.deploy import EndpointMode

# Matches the whole name of an image or a service. Clients of these servers resolve the name for
# each new connection.
_DATABASE = re.compile(
    r"db|database|postgres(ql)?|postgis|pgvector|pgautoupgrade|timescaledb(-ha)?|pgbouncer"
    r"|mysql(-server)?|mariadb|percona(-server)?|mongo(db)?|redis(-stack-server)?|valkey|keydb"
    r"|memcached|rabbitmq|(eclipse-)?mosquitto|nats"
)
_SYSCTLS = {
    # A keepalive probe refreshes IPVS's entry, or recreates it after a wifi drop.
    "net.ipv4.tcp_keepalive_time": "30",
    # The address of a replaced task is unreachable. Time out after 100 s instead of 15 minutes.
    "net.ipv4.tcp_retries2": "8",
}


def keep_connections(stack: StackSpec) -> StackSpec:
    """Returns the stack with ``dnsrr`` for databases, and TCP keepalive for their clients."""
    awaited = {name for service in stack.services.values() for name in service.depends_on_done}
    # A change would run a one-time task again. The host's network allows no sysctls.
    running = {
        key: service
        for key, service in stack.services.items()
        if key not in awaited and not _runs_once(service) and _overlays(service, stack)
    }
    databases = {
        key
        for key, service in running.items()
        if is_database(service) and not service.endpoint_mode
    }
    networks = {name for key in databases for name in _overlays(running[key], stack)}
    changed = {
        key: replace(
            service,
            default_sysctls=_SYSCTLS,
            endpoint_mode=_endpoint_mode(service) if key in databases else service.endpoint_mode,
        )
        for key, service in running.items()
        if networks & _overlays(service, stack)
    }
    return replace(stack, services={**stack.services, **changed})


def is_database(service: Service) -> bool:
    """Returns whether the service or its image has the name of a database or a broker."""
    return any(_DATABASE.fullmatch(name) for name in (last_name(service.image), service.name))


def _endpoint_mode(database: Service) -> EndpointMode | None:
    """Returns ``dnsrr`` unless load balancing or a published port needs a virtual IP."""
    is_single = database.mode == "replicated" and database.replicas <= 1
    is_published = any(port.mode == "ingress" for port in database.ports)
    return "dnsrr" if is_single and not is_published else None


def _runs_once(service: Service) -> bool:
    return service.mode.endswith("-job") or service.restart.condition == "none"


def _overlays(service: Service, stack: StackSpec) -> set[str]:
    return {stack.networks[item.network].name for item in service.attachments} - {"host"}
