"""Waits for a service after its spec was sent, and rolls back a failed update."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from components.compose.identifiers import EARLY_LABEL, OWNER_STOPPED_LABEL
from components.compose.model import UNKNOWN_DEFINITION
from components.compose.units import whole_numbers
from components.dynamic import echo_once, show
from components.handover.services import ServiceHandover
from components.images import pull_errors
from components.pulumi_compat import recorded_inputs
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import inspect_service
from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.services import image_volumes, job_runs, jobs, missed_stops, stopping
from components.services.readiness import filled_folders
from components.services.readiness.health_checks import declares_health_check
from components.services.readiness.port_probe import opened_ports
from components.services.readiness.ports import AwaitedPorts, ContainerPort, ServerPorts, excusing
from components.services.readiness.startup_dependencies import has_in_settings
from components.services.readiness.verdict import JOB_TIMEOUT_SECONDS
from components.services.readiness.waiting import (
    ServerCrashedError,
    ServiceFailedError,
    Startup,
    UnallocatedError,
    progress_of,
    wait_converged,
)
from components.services.rollback import resume, roll_back
from components.services.sending import replicas_of, wants_tasks
from components.services.specs import one_time
from components.services.specs.drift import changed_keys, touches
from components.storage.downgrades import downgrade_inputs
from components.storage.folders import mirror_undo
from components.storage.folders.last_deployment import image_record_in
from components.storage.updates import services as updated_services
from components.storage.updates.trial import Trial
from components.storage.volumes import renewal

from . import rollout_restarts, second_try
from .rollout_props import RolloutInputs, RolloutOutputs


@dataclass(frozen=True, kw_only=True)
class VersionPorts:
    """The awaited ports of the ``new`` version, and after a rollback of the ``old`` one."""

    new: AwaitedPorts = field(default_factory=AwaitedPorts)
    old: AwaitedPorts = field(default_factory=AwaitedPorts)


def await_job_runs(manager: Engine, spec: ServiceSpec, running: ServiceObject) -> None:
    """Waits for the runs that sending ``spec`` could break. `stop` does not wait."""
    if wants_tasks(running["Spec"]) and OWNER_STOPPED_LABEL not in spec.get("Labels", ()):
        job_runs.await_runs(manager, spec["Name"])


def wait_or_roll_back(
    manager: Engine,
    props: RolloutInputs,
    ports: VersionPorts,
    handover: ServiceHandover,
    trial: Trial | None,
    *,
    rolls_back: bool,
    was_running: bool,
) -> None:
    """Waits until the service's tasks run. On failure, rolls back if ``rolls_back`` is true, and
    raises PhoneError. ``was_running`` is true if the old version was running and healthy before the
    update; a new version that exits then counts as failed. A ``trial`` rolls back by itself."""
    name = props["service"]
    if jobs.schedule_of(props["spec"]):
        return
    if OWNER_STOPPED_LABEL in props["spec"].get("Labels", ()):
        stopping.await_no_tasks(manager, props["spec"])
        return
    if props["spec"]["Mode"].get("Replicated") == {"Replicas": 0}:
        missed_stops.repeat(manager, name)
    rolls_back = rolls_back and not handover.was_stopped
    handover.keeps_new_spec = not rolls_back
    has_old_version = rolls_back or (handover.has_old_version and props["takes_back"])
    startup = _startup(
        props, ports.new, rolls_back=has_old_version or trial is not None, was_running=was_running
    )
    migration_seconds = JOB_TIMEOUT_SECONDS if trial and trial.installation.plan.is_by_update else 0
    if trial:
        startup = replace(startup, listen_seconds=migration_seconds, check=trial.check)
    try:
        until_done = props.get("until_done", False)
        wait = partial(
            wait_converged,
            manager,
            name,
            max(props["start_seconds"], migration_seconds),
            until_done=until_done,
            startup=replace(startup, make_room=handover.make_room),
            echo=echo_once,
            show=show,
        )
        second_try.wait_with_retry(manager, props, wait, rolls_back=rolls_back)
    except ServiceFailedError as error:
        lines = [str(error), pull_errors.explain(str(error), manager, name, props.get("login", ""))]
        lines.append(filled_folders.read_only_advice(props.get("storage", {}), str(error)))
        # Also after a failed migration, because the services that wait for it keep their version.
        if props["takes_back"] and not trial and "storage" in props:
            lines += mirror_undo.undo(props["storage"], host_cache.all_hosts(manager))
        if rolls_back:
            outcome = roll_back(
                manager,
                name,
                has_crashed=isinstance(error, ServerCrashedError),
                is_unallocated=isinstance(error, UnallocatedError),
                may_have_new_data=handover.has_new_version_run(),
                ports=ports.old,
                show=show,
            )
            lines.append(outcome)
        if "built" in props and not renewal.wanted(props["spec"]):
            lines.append(renewal.advice(props["spec"]))
        lines.append(error.advice)
        if any(lines[1:]):
            raise PhoneError("\n".join(filter(None, lines))) from None
        raise
    for line in filled_folders.report(manager, props["spec"]):
        echo_once(line)
    _check_image_volumes(manager, props)


def _check_image_volumes(manager: Engine, props: RolloutInputs) -> None:
    """Asks a running task for the ``VOLUME`` paths that may have no volume."""
    name = props["service"]
    if image_record_in(props).get("definition") == UNKNOWN_DEFINITION:
        # The service is not rolled back here, which would delete what its task has written.
        image_volumes.refuse_unmounted(props["spec"], image_volumes.declared_by(manager, name))


def _startup(
    props: RolloutInputs, ports: AwaitedPorts, *, rolls_back: bool, was_running: bool
) -> Startup:
    if _is_no_server(props):
        return Startup(subnets=props.get("subnets", {}))
    return Startup(
        ports=ports,
        subnets=props.get("subnets", {}),
        rolls_back=rolls_back,
        may_end=bool(props.get("may_end")) and not was_running,
        may_serve=True,
        needs=props.get("needs", ()),
        check_start_period=props.get("check_start_period", float("inf")),
    )


def _is_no_server(props: RolloutInputs) -> bool:
    return bool(props.get("job") or props.get("until_done")) or downgrade_inputs.is_filler(
        props["spec"]
    )


def choose_ports(
    manager: Engine,
    props: RolloutInputs,
    handover: ServiceHandover,
    trial: Trial | None,
    before: RolloutOutputs | None = None,
    *,
    rolls_back: bool,
) -> VersionPorts:
    """Returns the ports to wait for. Call it before the new spec is sent, because it may ask the
    old task. ``before`` is the last rollout."""
    if _is_no_server(props) or OWNER_STOPPED_LABEL in props["spec"].get("Labels", ()):
        return VersionPorts()
    new = old = ServerPorts()
    if not _has_check(props):
        new = _server_ports(props)
    if before is not None and not _has_check(before):
        # An unchanged rollout keeps its old outputs, but Pulumi stores its new inputs.
        old = _server_ports(recorded_inputs() or before)
    opened = None
    if before is not None and (new or old):
        opened = _old_ports(manager, props["service"], handover, trial)
    awaited, of_old = new.awaited(opened or ()), old.awaited(opened or ())
    if before and opened is not None and of_old.without(opened):
        if _runs_last_deployment(manager, before, props):
            awaited = excusing(awaited, of_old, opened)
        of_old = replace(of_old, ports=of_old.ports.intersection(opened))
    if awaited and _skips_wait(props, before):
        awaited = AwaitedPorts()
    return VersionPorts(new=awaited, old=of_old if rolls_back else AwaitedPorts())


def _old_ports(
    manager: Engine, service: str, handover: ServiceHandover, trial: Trial | None
) -> frozenset[ContainerPort] | None:
    """Returns the ports of the service's old task, which may be stopped; ``None`` if unknown."""
    if trial and (old := trial.installation.old(service)):
        return updated_services.listened(old)
    return handover.listened or opened_ports(manager, service)


def _runs_last_deployment(manager: Engine, before: RolloutOutputs, props: RolloutInputs) -> bool:
    """Returns whether the running tasks are those of the last successful rollout, and not those of
    a failed one that was not rolled back. A restart for new files leaves no trace in the spec."""
    if rollout_restarts.is_due(before, props):
        return False
    if "spec" not in before:
        return True
    running = inspect_service(manager, props["service"])["Spec"]
    return not touches(changed_keys(whole_numbers(before["spec"]), running), "TaskTemplate")


def _has_check(props: Mapping[str, Any]) -> bool:
    return "spec" in props and declares_health_check(props["spec"]["TaskTemplate"])


def _server_ports(inputs: Mapping[str, Any]) -> ServerPorts:
    def numbers(key: str) -> list[int]:
        return [int(port) for port in inputs.get(key, ())]

    return ServerPorts(
        tcp=numbers("ports"), udp=numbers("udp_ports"), of_hostnames=numbers("hostname_ports")
    )


def _skips_wait(props: RolloutInputs, before: RolloutOutputs | None) -> bool:
    """Returns whether the service newly needs something that is set up after it, and says so."""
    for name in props.get("later_names", ()):
        if not _was_called(name, before):
            echo_once(
                f"{props['service']}: `up` does not wait until it listens, because it may need "
                f"{name}, which is set up after it"
            )
            return True
    return False


def _was_called(name: str, before: RolloutOutputs | None) -> bool:
    """Returns whether the last deployment had this name, so that an earlier `up` has set it up."""
    if before is None:
        return False
    if name in before.get("later_names", ()):
        return True
    # An unchanged rollout keeps its old outputs, but Pulumi stores its new inputs.
    if name in recorded_inputs().get("later_names", ()):
        return True
    # The states of older releases have only the spec.
    return "spec" in before and has_in_settings(before["spec"], [name])


def should_roll_back(
    manager: Engine, props: RolloutInputs, running: ServiceObject, trial: Trial | None
) -> bool:
    """Returns whether a failed update should be rolled back to the ``running`` service spec."""
    # The old version must not start before a trial has brought the old data back.
    if trial or not props["takes_back"] or props.get("until_done"):
        return False
    if OWNER_STOPPED_LABEL in running["Spec"].get("Labels", ()):
        return False
    return not one_time.is_one_time(manager, running)


def was_healthy(manager: Engine, running: ServiceObject, trial: Trial | None) -> bool:
    """Returns whether the service was healthy before this `up`, as a rollback requires."""
    if trial and (old := trial.installation.old(running["Spec"]["Name"])):
        return old.is_serving
    if not replicas_of(running) or EARLY_LABEL in (running["Spec"].get("Labels") or ()):
        return False
    progress = progress_of(manager, running["Spec"]["Name"])
    return progress.converged and progress.running > 0


def resume_update(manager: Engine, running: ServiceObject, *, rolls_back: bool) -> None:
    """Resumes the paused update of a service that already has the right spec, because the cause of
    the pause may be fixed by now."""
    status = running.get("UpdateStatus") or {}
    was_rolled_back = status.get("State", "").startswith("rollback")
    resume(manager, running["Spec"]["Name"], as_seen=was_rolled_back, rolls_back=rolls_back)
