"""Advice for a rollback that restores a service's old version, but not the data in its volumes."""

from collections.abc import Collection, Iterable

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import hint
from components.remote.swarm_objects import ServiceObject, ServiceSpec, TaskObject

from .readiness.convergence import IN_PROGRESS, update_state
from .readiness.task_records import COMPLETED, UNHEALTHY, container_id, created_at

# Parts of the errors of a task whose program has run. Any other failure is one of its start.
_ERRORS_OF_A_RUN = ("exit (", UNHEALTHY)


def has_new_version_run(
    before: ServiceObject, tasks: Iterable[TaskObject], taken: Collection[str] = ()
) -> bool:
    """Returns whether a task has run whose container differs from the service's ``before`` its
    rollout. So does any task on a volume that the service has ``taken`` from a predecessor."""
    spec, since = before["Spec"], before.get("UpdatedAt", "")
    if update_state(before) in IN_PROGRESS and (previous := before.get("PreviousSpec")):
        # An earlier `up` has sent the new version.
        spec, since = previous, (before.get("UpdateStatus") or {}).get("StartedAt", "")
    old = spec["TaskTemplate"].get("ContainerSpec")
    for task in filter(_has_run, tasks):
        container = task["Spec"].get("ContainerSpec") or {}
        if container != old and created_at(task) >= since.rstrip("Z"):
            return True
        if any(mount.get("Source") in taken for mount in container.get("Mounts") or ()):
            return True
    return False


def _has_run(task: TaskObject) -> bool:
    status = task["Status"]
    if status["State"] == "failed":
        return any(words in status.get("Err", "") for words in _ERRORS_OF_A_RUN)
    has_stopped = status["State"] == "shutdown" and bool(container_id(task))
    return has_stopped or status["State"] in ("starting", "running", COMPLETED)


def restore_advice(spec: ServiceSpec) -> str:
    """Returns advice for when the old version fails after a rollback: restore the whole stack's
    volumes from a backup, because the data is often in a different service, such as a database."""
    stack = spec.get("Labels", {}).get(NAMESPACE_LABEL, "…")
    return (
        "data does not roll back, and the new version may have changed it; if you have a backup "
        f"from before the update, `{hint('restore', file='<file>', volumes=stack)}` brings the "
        "old data back"
    )
