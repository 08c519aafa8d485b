"""Runs a scheduled job now, and waits for its result."""

from collections.abc import Callable
from contextlib import suppress

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from components.base.polling import Deadline, clock
from components.compose.identifiers import NOWHERE
from components.remote.engine_api import Engine, engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import force_update, inspect_service, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services import job_runs, jobs
from components.services.jobs import JobRun, obstacle
from components.services.log_stream import read_log
from components.services.readiness.verdict import SCHEDULING_TIMEOUT_SECONDS

from . import running, service_lookup
from .logs import LINES

POLL_SECONDS = 0.5


def run_if_scheduled(lab: RecordedLab, name: str, echo: Callable[[str], None]) -> bool:
    """Runs the job ``name``, and returns False if that service is no scheduled job. Raises
    OperationError if the job cannot start, or fails."""
    manager, snapshot = running.ask_manager(lab.managers)
    service = service_lookup.service(name, snapshot, lab.recorded)
    # A stopped job has no schedule, but is the only replicated service with this constraint.
    if NOWHERE in service.constraints and "Replicated" in snapshot.spec_of(service)["Mode"]:
        service_lookup.refuse_stopped(service)
    if service.scheduled is None:
        return False
    with engine(manager) as client:
        run_once(client, service.name, echo)
    return True


def run_once(
    manager: Engine, name: str, echo: Callable[[str], None], *, replaces: bool = False
) -> None:
    """Starts a run, waits for its end, and prints its output. With ``replaces``, it first stops an
    unfinished run. Raises OperationError if the run cannot start, or fails."""
    before: JobRun | None = None

    def start(spec: ServiceSpec) -> None:
        # Checked here, because this is repeated if the leader starts a run at the same moment.
        nonlocal before
        job = job_runs.state(manager, spec)
        before = job and job.last
        if job and (why := obstacle(name, job, replaces=replaces)):
            raise OperationError(f"{name} cannot run: {why}")
        spec["Mode"] = {"Replicated": {"Replicas": 1}}
        if before:
            jobs.record(spec, before)
        # The time identifies the run.
        now = job_runs.time_of(manager)
        jobs.set_run_time(spec, now + (now == jobs.last_run_time(spec)))
        force_update(spec)

    update_spec(manager, f"/services/{name}", start)
    echo(f"running {name}; it goes on if you press Ctrl-C")
    ended = _await_end(manager, name, before)
    if ended.task:
        with suppress(PhoneError):
            for line in read_log(manager, f"/tasks/{ended.task}", LINES):
                print(line)
    if ended.result == "failed":
        raise OperationError(f"{name} has failed: {ended.error}")
    echo(f"{name} has completed")


def _await_end(manager: Engine, name: str, before: JobRun | None) -> JobRun:
    no_start = Deadline(SCHEDULING_TIMEOUT_SECONDS)
    while True:
        job = job_runs.state(manager, inspect_service(manager, name)["Spec"])
        last = job and job.last
        new_run = None if last and before and last.label == before.label else last
        if new_run and new_run.has_ended:
            return new_run
        if job and new_run and new_run.result == "unreachable":
            raise OperationError(f"{name}: {obstacle(name, job)}")
        if new_run and not new_run.error:
            no_start.restart()
        if no_start.expired:
            why = (
                f"waits for a phone: {new_run.error}"
                if new_run
                else "was stopped by another command"
            )
            raise OperationError(f"the run of {name} {why}")
        clock.sleep(POLL_SECONDS)
