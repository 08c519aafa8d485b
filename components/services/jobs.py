"""Reads and edits the specs of scheduled jobs. Does no I/O.

A job is a replicated service that Swarm does not restart. `up` deploys it with no replica. A run
sets one replica, and its time as the container label RUN_LABEL, so that Swarm starts a new task.
The replica stays, because its task has the result and the log. ``programs/run_jobs.sh`` starts the
runs; components/services/README.md has the reasons.

Whoever replaces or removes that task puts ``TIME:OUTCOME`` in front of the label RESULTS_LABEL, in
the same update. ``idle.py`` writes the other labels.
"""

import re
from collections.abc import Collection, Sequence
from copy import deepcopy
from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from components.compose import cron
from components.compose.identifiers import (
    GUARDED_LABEL,
    NEEDS_LABEL,
    NOWHERE,
    RESULTS_LABEL,
    RUN_LABEL,
    SCHEDULE_LABEL,
    TIMETABLE_LABEL,
    TIMEZONE_LABEL,
)
from components.compose.model import Schedule
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.swarm_objects import ServiceSpec, TaskObject

from .readiness.task_records import COMPLETED, FAILED, created_at, is_wanted
from .specs.docker_spec import constraints_of, set_constraints

RunResult = Literal["waiting", "running", "unreachable", "succeeded", "failed"]
_KEPT_RESULTS = 10
_ERRORS = {
    "succeeded": "",
    "failed": "Docker could not run it",
    "lost": "it lost its phone",
    "repeated": "it lost its phone, and was repeated",
    "stopped": "a deployment or another command stopped it",
    "timeout": "it exceeded its timeout",
}


@dataclass(frozen=True, kw_only=True)
class JobRun:
    """One run of a job. ``began`` is a Unix time. ``error`` says why it has failed, or waits.
    ``label`` is its value of RUN_LABEL. ``task`` is empty if Swarm no longer has the task."""

    task: str
    label: str = ""
    began: float
    result: RunResult
    error: str = ""

    @property
    def has_ended(self) -> bool:
        return self.result in ("succeeded", "failed")


@dataclass(frozen=True, kw_only=True)
class JobState:
    """A deployed job. ``due`` is the Unix time of its next run, which is past if that is late.
    ``results`` are the runs that have ended, newest first. ``needs`` are its dependencies."""

    schedule: Schedule
    due: float
    is_held: bool = False
    last: JobRun | None = None
    results: Sequence[JobRun] = ()
    needs: Sequence[str] = ()


def schedule_of(spec: ServiceSpec) -> Schedule | None:
    """Returns the schedule of a job; ``None`` for any other service, and for a stopped job."""
    labels = spec.get("Labels") or {}
    if not {SCHEDULE_LABEL, TIMEZONE_LABEL, TIMETABLE_LABEL} <= labels.keys():
        return None
    return Schedule(cron=labels[SCHEDULE_LABEL], timezone=labels[TIMEZONE_LABEL])


def state_of(
    spec: ServiceSpec, tasks: Sequence[TaskObject], down: Collection[str] = ()
) -> JobState | None:
    """Returns a job's state; ``None`` for any other service. ``down`` are ids of dead nodes."""
    if (schedule := schedule_of(spec)) is None:
        return None
    try:
        due = cron.next_run(schedule, last_run_time(spec))
    except ValueError, KeyError:
        # Somebody has edited the labels. The job counts as overdue, and `refresh up` repairs it.
        schedule, due = Schedule(cron=schedule.cron), 0
    last = _last_run(spec, tasks, down)
    results = _recorded(spec)
    if last and last.has_ended and all(run.label != last.label for run in results):
        results = [last, *results][:_KEPT_RESULTS]
    if results and (not last or last.has_ended):
        last = results[0]
    return JobState(
        schedule=schedule,
        due=due,
        is_held=is_held(spec),
        last=last,
        results=results,
        needs=[need.partition(":")[0] for need in spec["Labels"].get(NEEDS_LABEL, "").split()],
    )


def _last_run(
    spec: ServiceSpec, tasks: Sequence[TaskObject], down: Collection[str]
) -> JobRun | None:
    """Returns the newest run that has a task, but no earlier run that has ended. Swarm keeps the
    tasks of those even when it removes that of the last run."""
    is_guarded = GUARDED_LABEL in spec["Labels"]
    for task in sorted(tasks, key=created_at, reverse=True):
        run = _run(task, down, is_guarded=is_guarded)
        if not run.has_ended or run.label == str(last_run_time(spec)):
            return run
    return None


def _recorded(spec: ServiceSpec) -> list[JobRun]:
    entries = re.findall(r"\b(\d{1,10}):([a-z0-9-]+)", spec["Labels"].get(RESULTS_LABEL, ""))
    return [
        JobRun(
            task="",
            label=label,
            began=int(label),
            result="succeeded" if outcome == "succeeded" else "failed",
            error=_ERRORS.get(outcome, outcome.replace("-", " code ")),
        )
        for label, outcome in entries
    ]


def record(spec: ServiceSpec, run: JobRun) -> bool:
    """Records a run whose task is about to go. Returns false if it was recorded before."""
    if any(recorded.label == run.label for recorded in _recorded(spec)):
        return False
    outcome = run.result if run.has_ended else "stopped"
    if code := re.search(r"exit \((\d+)", run.error):
        outcome = f"exit-{code[1]}"
    elif run.error == _ERRORS["lost"]:
        outcome = "lost"
    entries = [f"{run.label}:{outcome}", *spec["Labels"].get(RESULTS_LABEL, "").split()]
    spec["Labels"][RESULTS_LABEL] = " ".join(entries[:_KEPT_RESULTS])
    return True


def _run(task: TaskObject, down: Collection[str], *, is_guarded: bool) -> JobRun:
    state, error = task["Status"]["State"], task["Status"].get("Err", "")
    result: RunResult
    if state == COMPLETED:
        result = "succeeded"
    elif state in FAILED:
        result = "failed"
    elif state not in ("shutdown", "orphaned") and task.get("NodeID") in down and not is_guarded:
        result = "unreachable"
    elif state == "running" and task.get("NodeID") not in down:
        result = "running"
    elif is_wanted(task) and state not in ("running", "shutdown"):
        result = "waiting"
    else:
        result, error = "failed", _ERRORS["lost"]
    began = datetime.fromisoformat(task["CreatedAt"]).timestamp()
    labels = task["Spec"].get("ContainerSpec", {}).get("Labels") or {}
    label = labels.get(RUN_LABEL, f"{began:.0f}")
    return JobRun(task=task["ID"], label=label, began=began, result=result, error=error)


def obstacle(name: str, job: JobState, *, replaces: bool = False) -> str:
    """Returns why no run of the job may start now, and what to do; empty if one may."""
    result = job.last and job.last.result
    if job.is_held:
        return "`update`, `restore` or `move` holds the volume; let that command finish"
    if result == "unreachable":
        return (
            "its last run may still go on, on a phone that is down; switch that phone on, or "
            f"remove it from {lab_source()} and run `{hint('up')}`"
        )
    if result in ("waiting", "running") and not replaces:
        return (
            f"its last run has not ended; `{hint('logs', service=name)}` shows what it prints, "
            f"and `{hint('restart', service=name)}` replaces it"
        )
    return ""


def last_run_time(spec: ServiceSpec) -> int:
    """Returns the Unix time of the job's last run, or at which it got its schedule; or 0."""
    text = (spec["TaskTemplate"]["ContainerSpec"].get("Labels") or {}).get(RUN_LABEL, "")
    return int(text) if text.isdecimal() else 0


def set_run_time(spec: ServiceSpec, at: int) -> None:
    """Records that no run up to the Unix time ``at`` is due any more."""
    spec["TaskTemplate"]["ContainerSpec"].setdefault("Labels", {})[RUN_LABEL] = str(at)


def without_runs(spec: ServiceSpec) -> ServiceSpec:
    """Returns the spec without what the runs of a job change in it, which is no drift."""
    if schedule_of(spec) is None:
        return spec
    spec = deepcopy(spec)
    spec["Mode"] = {"Replicated": {"Replicas": 0}}
    spec["TaskTemplate"]["ContainerSpec"].get("Labels", {}).pop(RUN_LABEL, None)
    return spec


def is_held(spec: ServiceSpec) -> bool:
    """Returns whether :func:`hold` keeps the job from running."""
    return NOWHERE in constraints_of(spec)


def hold(spec: ServiceSpec) -> None:
    """Ends the job's run, and prevents new ones. Zero replicas alone would not, because the leader
    may be starting a run just now; but it never changes a constraint."""
    spec["Mode"] = {"Replicated": {"Replicas": 0}}
    if not is_held(spec):
        set_constraints(spec, [*constraints_of(spec), NOWHERE])


def release(spec: ServiceSpec) -> None:
    """Lets a held job run on its schedule again."""
    spec["Mode"] = {"Replicated": {"Replicas": 0}}
    set_constraints(
        spec, [constraint for constraint in constraints_of(spec) if constraint != NOWHERE]
    )
