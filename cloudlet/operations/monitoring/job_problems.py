"""Decides which scheduled jobs have failed or are overdue. Does no I/O."""

from collections.abc import Iterator

from cloudlet.operations.problems import Problem
from cloudlet.operations.services import failed_tasks
from cloudlet.operations.services.running import SwarmSnapshot
from components.base.durations import format_duration
from components.project.hints import hint
from components.services.jobs import JobState, obstacle

# Enough for a reboot or an election, after which the leader makes up for the run.
# run_jobs.sh has the same number.
LATE_SECONDS = 180


def of_jobs(running: SwarmSnapshot, now: float) -> Iterator[Problem]:
    """Yields a problem for each job whose last run has failed, or whose next run is overdue."""
    for service in running.services:
        name, job = service.name, service.scheduled
        if job is None:
            continue
        if job.last and job.last.result == "failed":
            logs = f"`{hint('logs', service=name)}` shows what it printed, and "
            error = failed_tasks.explain(job.last.error, name, running)
            text = (
                f"the last run of {name}, {format_duration(int(now - job.last.began))} ago, has "
                f"failed: {error}; {logs if job.last.task else ''}"
                f"`{hint('run', service=name)}` runs it again"
            )
            yield Problem(kind="job-failed", subject=name, message=text)
        due, why = _delay(name, job)
        if now - due > LATE_SECONDS:
            text = f"a run of {name} is overdue by {format_duration(int(now - due))}: {why}"
            yield Problem(kind="job-overdue", subject=name, message=text)


def _delay(name: str, job: JobState) -> tuple[float, str]:
    """Returns when the job should start, and what to say if it does not."""
    last = job.last
    if last and last.result == "waiting" and last.error and not job.is_held:
        return last.began, f"no phone can take it: {last.error}; start the phone that it needs"
    broken = f"no manager has started it; `{hint('refresh up')}` repairs the scheduler"
    if job.needs:
        broken = f"it waits for {', '.join(job.needs)}; if `{hint('ps')}` shows no fault, {broken}"
    return job.due, obstacle(name, job) or broken
