"""Lets the run of a scheduled job end before a change, or records and reports that it did not."""

from collections.abc import Callable, Iterator
from datetime import datetime

from components.base.durations import format_duration
from components.base.polling import poll
from components.compose.identifiers import NEEDS_LABEL, TIMEOUT_LABEL, TIMETABLE_LABEL
from components.dynamic import echo_once
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.swarm_api import down_node_ids, inspect_service, update_spec
from components.remote.swarm_objects import ServiceSpec

from . import jobs
from .activity import busy

# For a job without a timeout, whose run may hang.
WAIT_TIMEOUT_SECONDS = 600
_POLL_SECONDS = 1.0
# A run may begin during the wait for another. Busy jobs may never all rest at once.
_WAIT_ROUNDS = 3
# The leader starts a job with dependencies in its second round, ten seconds after the first.
_START_TIMEOUT_SECONDS = 30


def time_of(manager: Engine) -> int:
    """Returns the Unix time by the manager's clock."""
    return int(datetime.fromisoformat(manager.get("/info")["SystemTime"]).timestamp())


def state(manager: Engine, spec: ServiceSpec) -> jobs.JobState | None:
    """Returns a deployed job's state; ``None`` for any other service."""
    if not jobs.schedule_of(spec):
        return None
    down = down_node_ids(manager.get("/nodes"))
    return jobs.state_of(spec, manager.get("/tasks", filters={"service": [spec["Name"]]}), down)


def await_runs(manager: Engine, service: str) -> None:
    """Waits for the current or due run of the job ``service``, and of each dependent job."""
    awaited: set[str] = set()
    for _ in range(_WAIT_ROUNDS):
        before = len(awaited)
        for spec in _affected_jobs(manager, service):
            if (task := _imminent_task(manager, spec)) and task not in awaited:
                awaited.add(task)
                _await_run(manager, spec, task, service)
        if len(awaited) == before:
            return


def _affected_jobs(manager: Engine, service: str) -> Iterator[ServiceSpec]:
    for job in manager.get("/services", filters={"label": [TIMETABLE_LABEL]}):
        needs = job["Spec"].get("Labels", {}).get(NEEDS_LABEL, "")
        if job["Spec"]["Name"] == service or f" {service}:" in f" {needs}":
            yield job["Spec"]


def _await_run(manager: Engine, spec: ServiceSpec, task: str, service: str) -> None:
    name = spec["Name"]
    limit = spec["Labels"].get(TIMEOUT_LABEL, "").removesuffix("s")
    seconds = int(limit) if limit.isdecimal() else WAIT_TIMEOUT_SECONDS
    echo_once(f"{service}: waiting up to {format_duration(seconds)} for the run of {name} to end")
    with busy():
        for _ in poll(seconds, every=_POLL_SECONDS):
            if _active_task(_present_state(manager, name)) != task:
                return
    echo_once(
        f"warning: {name} still runs after {format_duration(seconds)}, and {service} changes now; "
        "x-cloudlet-schedule.timeout sets that time"
    )


def _present_state(manager: Engine, name: str) -> jobs.JobState | None:
    return state(manager, inspect_service(manager, name)["Spec"])


def _imminent_task(manager: Engine, spec: ServiceSpec) -> str:
    """Returns the task of the current run. If one is due, the leader may have decided on it
    already, so this waits for its start."""
    for _ in poll(_START_TIMEOUT_SECONDS, every=_POLL_SECONDS):
        job = _present_state(manager, spec["Name"])
        if task := _active_task(job):
            return task
        if not job or jobs.obstacle(spec["Name"], job) or job.due > time_of(manager):
            break
    return ""


def _active_task(job: jobs.JobState | None) -> str:
    run = job and job.last
    # A waiting run has an error if no phone can take it.
    return run.task if run and run.result in ("waiting", "running") and not run.error else ""


def record(manager: Engine, spec: ServiceSpec, echo: Callable[[str], None] = echo_once) -> None:
    """Writes a job's last run into its deployed ``spec``, before an update removes the task."""
    job, name = state(manager, spec), spec.get("Name", "")
    if job and job.last and jobs.record(spec, job.last) and not job.last.has_ended:
        echo(
            f"warning: the run of {name} is stopped before its end; "
            f"`{hint('run', service=name)}` repeats it while the job is deployed"
        )


def stop(
    manager: Engine,
    service: str,
    change: Callable[[ServiceSpec], None],
    echo: Callable[[str], None] = echo_once,
) -> None:
    """Applies a ``change`` that stops the tasks of a service, which may be a job."""

    def record_and_change(spec: ServiceSpec) -> None:
        record(manager, spec, echo)
        change(spec)

    update_spec(manager, f"/services/{service}", record_and_change)
