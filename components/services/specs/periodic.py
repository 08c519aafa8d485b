"""Recognizes Swarm's substitute for cron: a service that ends, and restarts after a long delay."""

from components.compose.identifiers import GUARD_PORTS
from components.compose.units import SECOND
from components.remote.swarm_objects import ServiceSpec

LONG_DELAY = 60 * SECOND


def is_periodic(spec: ServiceSpec) -> bool:
    """Returns whether the service is healthy while it waits for its restart. A server, which has
    ports or a health check, is down during that time."""
    task = spec["TaskTemplate"]
    policy = task.get("RestartPolicy") or {}
    if policy.get("Condition", "any") != "any" or policy.get("Delay", 0) < LONG_DELAY:
        return False
    ports = (spec.get("EndpointSpec") or {}).get("Ports") or ()
    container = task.get("ContainerSpec")
    check = container.get("Healthcheck") if container else None
    test = (check or {}).get("Test") or ["NONE"]
    return test == ["NONE"] and all(port["TargetPort"] in GUARD_PORTS for port in ports)
