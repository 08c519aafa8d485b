"""Adjusts a service for its start during `cloudlet update`. Does no I/O."""

from dataclasses import replace

from components.compose import Service
from components.compose.model import ENDLESS, Healthcheck
from components.compose.units import SECOND
from components.services.readiness.verdict import JOB_TIMEOUT_SECONDS


def with_long_start_period(service: Service) -> Service:
    """Extends the health check's start period, so that Swarm does not kill a long migration."""
    check = service.healthcheck or Healthcheck()
    period = max(check.start_period or 0, int(JOB_TIMEOUT_SECONDS * SECOND))
    return replace(service, healthcheck=replace(check, start_period=period))


def can_turn_unhealthy(service: Service, *, image_has_check: bool) -> bool:
    """Returns whether the service has a health check that can make Swarm kill a task."""
    check = service.healthcheck or Healthcheck()
    if check.retries == ENDLESS or check.test[:1] == ("NONE",):
        return False
    return bool(check.test) or image_has_check
