"""Decides whether a service that has stopped for a handover may resume. Does no I/O."""

from components.remote.swarm_objects import ServiceSpec
from components.services import holds, jobs
from components.services.held_spec import Record, has_port, has_volume, record_of
from components.services.readiness.convergence import ENDED_LABEL

# It loads Pulumi's SDK, which `status` seldom needs.
lazy from components.services.sending import wants_tasks

from .snapshot import Snapshot


def obstacle(record: Record, snapshot: Snapshot) -> str:
    """Returns why the record's service must not resume; empty if it may."""
    if record["is_final"]:
        return "its data has moved or was renewed"
    names = [
        name
        for name in record["successors"]
        if name in snapshot.coming or _has_taken(record, name, snapshot.specs.get(name))
    ]
    if names:
        return f"it has handed over to {' and '.join(names)}"
    if record["successors"] and not record["was_running"]:
        # Such as a failed successor, whose record has the ports that its predecessor needs.
        return "it has no task to start"
    return ""


def _has_taken(record: Record, name: str, successor: ServiceSpec | None) -> bool:
    if successor is None:
        return False
    if has_volume(record, successor) or has_port(record, successor):
        return True
    return name in record["tenants"] and _is_in_use(successor)


def _is_in_use(spec: ServiceSpec) -> bool:
    """Returns whether a service runs, has completed, or starts at its schedule or after a hold."""
    if record_of(spec) or holds.of(spec):
        return holds.saved_replicas(spec) > 0
    return wants_tasks(spec) or bool(jobs.schedule_of(spec)) or ENDED_LABEL in spec["Labels"]
