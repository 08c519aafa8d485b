"""Edits a service's spec to stop, resume or adjust it during `cloudlet update`. Does no I/O."""

from dataclasses import replace

from components.compose import Service
from components.compose.identifiers import NOWHERE, OWNER_STOPPED_LABEL
from components.compose.model import ENDLESS, Healthcheck
from components.compose.units import SECOND
from components.remote.swarm_objects import ServiceSpec

from . import jobs
from .docker_spec import constraints_of, set_constraints
from .verdict import JOB_TIMEOUT_SECONDS

# Holds the replica count of a stopped service. A volume move uses a different label, because `up`
# restarts all services that have the move's label.
STOPPED_LABEL = "cloudlet.stopped-for-update"
# The values of a rollout's input `updating`:
HELD = "held"  # the service must stay stopped
TRYING = "trying"  # the new version starts, and may need long for a migration
STARTING = "starting"  # the service starts as usual


def held(service: Service) -> Service:
    """Returns a compose service changed to run no tasks, with its replica count in a label."""
    if service.stopped:
        return replace(service, labels={**service.labels, STOPPED_LABEL: "0"})
    labels = {**service.labels, STOPPED_LABEL: str(service.replicas)}
    if service.mode == "replicated" and not service.schedule:
        return replace(service, labels=labels, replicas=0)
    placement = replace(service.placement, constraints=(*service.placement.constraints, NOWHERE))
    return replace(service, labels=labels, placement=placement)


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


def stop(spec: ServiceSpec, *, has_ended: bool, label: str = STOPPED_LABEL) -> None:
    """Changes a service's spec to run no tasks, and saves its replica count in a service label. If
    the flag ``has_ended`` is set, it saves 0, so that :func:`resume` does not rerun the service."""
    if OWNER_STOPPED_LABEL in spec.get("Labels", ()):
        # Without the update's label, its image would count as having run on restored data.
        if label == STOPPED_LABEL:
            spec["Labels"][label] = "0"
        return
    if jobs.schedule_of(spec):
        jobs.hold(spec)
    replicated = spec["Mode"].get("Replicated") or {}
    count = 0 if has_ended else replicated.get("Replicas", 1)
    spec.setdefault("Labels", {}).setdefault(label, str(count))
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"] = {"Replicas": 0}
    elif NOWHERE not in (constraints := constraints_of(spec)):
        set_constraints(spec, [*constraints, NOWHERE])


def resume(spec: ServiceSpec, image: str, label: str = STOPPED_LABEL) -> None:
    """Restores a stopped service's saved replica count in ``spec``, and sets ``image`` if given."""
    if image:
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = image
    if OWNER_STOPPED_LABEL in spec["Labels"]:
        spec["Labels"].pop(label, None)
    if jobs.schedule_of(spec):
        spec["Labels"].pop(label, None)
        jobs.release(spec)
    count = int(spec["Labels"].get(label, 0))
    if not count:
        return
    del spec["Labels"][label]
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"] = {"Replicas": count}
    elif NOWHERE in (constraints := constraints_of(spec)):
        set_constraints(spec, [it for it in constraints if it != NOWHERE])
