"""Stops a deployed service for a while, and starts it when its last hold ends. Does no I/O.

Each hold is a label of the service, whose value is the number of replicas to start again. So a hold
outlives an interrupted command, and several holds may overlap.

A rollout sends a whole new spec, which ends all holds. So `up` finishes moves and updates, and
checks versions, before its rollouts. It then rolls out each service that is still held.
"""

from enum import StrEnum

from components.compose.identifiers import (
    NOWHERE,
    OWNER_STOPPED_LABEL,
    SCHEDULE_LABEL,
    TIMETABLE_LABEL,
    TIMEZONE_LABEL,
)
from components.remote.swarm_objects import ServiceSpec

from . import jobs
from .specs.docker_spec import constraints_of, set_constraints

# The label with what a service has given up during its ``Hold.HANDOVER``.
HANDOVER_RECORD = "cloudlet.handover"


class Hold(StrEnum):
    """Why cloudlet has stopped a service. Swarm stores these values, as the names of labels."""

    UPDATE = "cloudlet.stopped-for-update"
    """An update copies or restores the stack's data. If it is interrupted, `up` ends it."""
    MOVE = "cloudlet.stopped-for-move"
    """`move`, `restore` or `cp` works on a volume. If it is interrupted, `up` may end the hold."""
    NEWER_DATA = "cloudlet.stopped-for-newer-data"
    """The image is older than the data. Only a rollout ends the hold."""
    RENEWAL = "cloudlet.stopped-for-renewal"
    """`up --renew` empties a volume. If it is killed, the next `up` ends the hold."""
    PORTS = "cloudlet.stopped-for-ports"
    """An older release has handed the proxy's ports to a service."""
    HANDOVER = "cloudlet.stopped-for-handover"
    """A successor needs what the service had. Its own rollout, or its deletion, ends the hold."""


def of(spec: ServiceSpec) -> list[Hold]:
    """Returns the holds that keep a service stopped."""
    labels = spec.get("Labels") or {}
    return [hold for hold in Hold if hold in labels]


def begin(spec: ServiceSpec, hold: Hold, *, has_ended: bool = False) -> None:
    """Changes a service's spec to run no tasks. A one-time service that ``has_ended`` does not
    run again when the hold ends."""
    labels = spec.setdefault("Labels", {})
    if OWNER_STOPPED_LABEL in labels:
        # Without the update's label, its image would count as having run on restored data.
        # Without that of a move, `run` could write to the volume meanwhile.
        if hold in (Hold.UPDATE, Hold.MOVE):
            labels[hold.value] = "0"
        return
    if jobs.schedule_of(spec):
        jobs.hold(spec)
    replicas = saved_replicas(spec)
    if not replicas and not has_ended:
        replicas = _wanted_replicas(spec)
    labels[hold.value] = str(replicas)
    _stop(spec)


def end(spec: ServiceSpec, hold: Hold) -> None:
    """Removes a hold from a service's spec, and starts the service unless another hold remains."""
    if hold not in of(spec):
        return
    labels, replicas = spec["Labels"], saved_replicas(spec)
    is_job = jobs.schedule_of(spec) is not None
    if OWNER_STOPPED_LABEL in labels:
        del labels[hold]
        return
    if hold is Hold.UPDATE and not replicas and not is_job:
        # Nothing starts. Until the next rollout, the label says that this image has not run.
        return
    del labels[hold]
    if remaining := of(spec):
        for other in remaining:
            labels[other.value] = str(replicas)
    elif is_job:
        jobs.release(spec)
    elif replicas:
        _start(spec, replicas)


def stop_for_owner(spec: ServiceSpec) -> None:
    """Changes a service's spec to that of a stack with ``stopped: true``. Only a rollout starts it
    again; the end of a hold does not."""
    labels = spec.setdefault("Labels", {})
    if OWNER_STOPPED_LABEL in labels:
        return
    if jobs.schedule_of(spec):
        jobs.hold(spec)
        for label in (SCHEDULE_LABEL, TIMEZONE_LABEL, TIMETABLE_LABEL):
            del labels[label]
    labels[OWNER_STOPPED_LABEL] = "true"
    _stop(spec)


def saved_replicas(spec: ServiceSpec) -> int:
    """Returns the number of replicas that start when the last hold ends."""
    # An older cloudlet saves the number only in the first hold's label, and 0 in the later ones.
    return max((int(spec["Labels"][hold]) for hold in of(spec)), default=0)


def _wanted_replicas(spec: ServiceSpec) -> int:
    """Returns the replica count; in a mode without one, 1 if the service may run."""
    if "Replicated" in spec["Mode"]:
        return (spec["Mode"]["Replicated"] or {}).get("Replicas", 1)
    return 0 if NOWHERE in constraints_of(spec) else 1


def _stop(spec: ServiceSpec) -> None:
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"] = {"Replicas": 0}
    elif NOWHERE not in constraints_of(spec):
        set_constraints(spec, [*constraints_of(spec), NOWHERE])


def _start(spec: ServiceSpec, replicas: int) -> None:
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"] = {"Replicas": replicas}
    elif NOWHERE in constraints_of(spec):
        set_constraints(spec, [rule for rule in constraints_of(spec) if rule != NOWHERE])
