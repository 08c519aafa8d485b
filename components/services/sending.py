"""Sends a service's complete spec through Docker's API, as ``docker stack deploy`` does."""

import json

from components.base.retries import attempts
from components.compose.identifiers import KEPT_LABELS, MARK_LABEL, NOWHERE
from components.project.hints import hint
from components.remote.engine_api import Engine, EngineError, auth_headers
from components.remote.ssh import PhoneError
from components.remote.swarm_api import CONFLICT_PAUSES, inspect_service
from components.remote.swarm_objects import ModeSpec, ServiceObject, ServiceSpec

from . import carriers, disks, job_runs, jobs, one_off, task_history
from .specs import marks, privileges
from .specs.docker_spec import constraints_of
from .specs.drift import changed_keys


def update_service(
    manager: Engine, service: str, spec: ServiceSpec, login: str, *, restarts: bool = False
) -> None:
    """Updates the service, and retries if it was changed concurrently.

    ``login`` is the ``X-Registry-Auth`` header for pulls. If it is empty, the old login stays.
    With ``restarts``, Swarm replaces the tasks even if they match the spec.
    """
    privileges.check(manager, spec)
    _refuse_during_one_off(manager, spec)
    sent: ServiceSpec | None = None
    for is_last in attempts(CONFLICT_PAUSES):
        running = inspect_service(manager, service)
        if sent and _has_spec(running, sent):
            # The conflict was with this very update, whose first reply was lost. A second one would
            # overwrite the spec that Swarm rolls back to.
            return
        if task_history.clear_before_start(manager, running["Spec"]):
            running = inspect_service(manager, service)
        # `docker service update --force` increases this number. Keep it, because another number
        # restarts all tasks.
        forced = running["Spec"]["TaskTemplate"].get("ForceUpdate", 0)
        if restarts or _would_keep_old_ports(running["Spec"], spec):
            forced += 1
        full_spec = disks.guarded(manager, spec, running["Spec"])
        full_spec = _with_run_time(manager, full_spec, running["Spec"])
        job_runs.record(manager, running["Spec"])
        full_spec = full_spec.copy()
        labels = running["Spec"].get("Labels", {})
        if kept := {name: labels[name] for name in KEPT_LABELS if labels.get(name)}:
            full_spec["Labels"] = full_spec["Labels"] | kept
        full_spec["TaskTemplate"] = full_spec["TaskTemplate"].copy()
        full_spec["TaskTemplate"]["ForceUpdate"] = forced
        sent = None if _has_spec(running, full_spec) else full_spec
        try:
            version = {"version": running["Version"]["Index"]}
            path = f"/services/{running['ID']}/update"
            manager.request("POST", path, version, full_spec, auth_headers(login))
            return
        except EngineError as error:
            if "out of sequence" not in error.reason or is_last:
                raise


def _refuse_during_one_off(manager: Engine, spec: ServiceSpec) -> None:
    """Raises PhoneError while `run` has the service's data. The guard port would only make the
    rollout fail late, and a new name or new ports would give the service a different one."""
    if not ((data := one_off.written_sources(spec)) and wants_tasks(spec)):
        return
    for carrier in filter(one_off.is_sole_writer, carriers.sweep(manager)):
        if shared := data & one_off.written_sources(carrier):
            raise PhoneError(
                f"{spec['Name']} is not changed, because a command of `run` writes to "
                f"{min(shared)}; run `{hint('up')}` again when that command has ended"
            )


def _has_spec(service: ServiceObject, spec: ServiceSpec) -> bool:
    running = service["Spec"]
    forced = [one["TaskTemplate"].get("ForceUpdate", 0) for one in (spec, running)]
    return forced[0] == forced[1] and not changed_keys(spec, running)


def _with_run_time(manager: Engine, spec: ServiceSpec, running: ServiceSpec) -> ServiceSpec:
    """Keeps a job's missed run due across an edit. A new schedule begins now."""
    if (schedule := jobs.schedule_of(spec)) is None:
        return spec
    spec = jobs.without_runs(spec)
    kept = jobs.last_run_time(running) if jobs.schedule_of(running) == schedule else 0
    jobs.set_run_time(spec, kept or job_runs.time_of(manager))
    return spec


def _would_keep_old_ports(old: ServiceSpec, new: ServiceSpec) -> bool:
    """Returns whether Swarm would miss a change of host ports, so the update must be forced.

    Swarm keeps a task whose node meets changed constraints, without comparing its ports:
    https://github.com/moby/swarmkit/blob/master/manager/orchestrator/task.go (``IsTaskDirty``).
    Both change together with ``routing: host``, where publishing a first port adds a constraint.
    Nothing is forced if the service has no task yet, or if other mounts replace its tasks anyway.
    """
    if _host_ports(old) == _host_ports(new) or constraints_of(old) == constraints_of(new):
        return False
    return wants_tasks(old) and "volumes" not in changed_keys(new, old)


def wants_tasks(spec: ServiceSpec) -> bool:
    """Returns whether a service with this spec is neither idle nor stopped."""
    return _replicas(spec["Mode"]) != 0 and NOWHERE not in constraints_of(spec)


def _host_ports(spec: ServiceSpec) -> set[tuple[str, int, int]]:
    ports = spec.get("EndpointSpec", {}).get("Ports") or []
    return {
        (port["Protocol"], port["TargetPort"], port.get("PublishedPort", 0))
        for port in ports
        if port.get("PublishMode") == "host"
    }


def create_service(manager: Engine, spec: ServiceSpec, login: str) -> str:
    """Creates a service and returns its id."""
    privileges.check(manager, spec)
    spec = disks.guarded(manager, spec).copy()
    mark = marks.of_service(spec["Name"], next(iter(spec["Mode"])))
    spec["Labels"] = spec["Labels"] | {MARK_LABEL: mark}
    answer = manager.request("POST", "/services/create", {}, spec, auth_headers(login))
    return json.loads(answer)["ID"]


def replicas_of(service: ServiceObject) -> int:
    """Returns the service's replica count; -1 for a global service."""
    return _replicas(jobs.without_runs(service["Spec"])["Mode"])


def _replicas(mode: ModeSpec) -> int:
    if "ReplicatedJob" in mode:
        return mode["ReplicatedJob"].get("MaxConcurrent", 1)
    return mode["Replicated"].get("Replicas", 1) if "Replicated" in mode else -1
