"""Knows how much time a health check allows. Does no I/O."""

from components.compose.model import ENDLESS
from components.compose.units import SECOND
from components.remote.swarm_objects import ServiceObject

# Docker's defaults.
_CHECK_INTERVAL = 30 * SECOND
CHECK_TIMEOUT = 30 * SECOND
CHECK_RETRIES = 3


def start_seconds(service: ServiceObject) -> float:
    """Returns the longest time that the service's health check gives a task to turn healthy."""
    container = service["Spec"]["TaskTemplate"].get("ContainerSpec") or {}
    check = container.get("Healthcheck") or {}
    if not check or check.get("Test") == ["NONE"]:
        return 0.0
    probe = (check.get("Interval") or _CHECK_INTERVAL) + (check.get("Timeout") or CHECK_TIMEOUT)
    retries = 0 if check.get("Retries") == ENDLESS else check.get("Retries") or CHECK_RETRIES
    return ((check.get("StartPeriod") or 0) + retries * probe) / SECOND
