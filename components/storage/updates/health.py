"""Judges an updated stack's health from samples of its Swarm tasks and web UIs. Does no I/O.

Task exits count as failures, but a slow web UI does not: a data migration can take a long time.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from components.base.durations import format_duration
from components.services.readiness.convergence import Progress
from components.services.readiness.task_records import COMPLETED, has_failed

# In `up`, a new version must stay healthy for this long.
TRIAL_SECONDS = 15.0
# A service may fail while its database migrates.
MAX_EXITS = 3
# A proxy answers 502, and an application in maintenance 503. Only 500 is the application's fault.
_BROKEN = "error 500"


@dataclass(frozen=True, kw_only=True)
class Rules:
    """An update passes if the stack stays healthy for ``healthy_seconds``. That period must begin
    within ``timeout_seconds``. ``serving`` names the services that must not exit."""

    healthy_seconds: float
    timeout_seconds: float
    serving: Collection[str] = ()


@dataclass(frozen=True, kw_only=True)
class HealthSample:
    """One poll of a stack, ``at`` seconds into its health check. ``pages`` maps the URL of each of
    its web UIs to the request's error, which is empty after a success."""

    at: float
    services: Mapping[str, Progress]
    pages: Mapping[str, str] = frozendict()


@dataclass(frozen=True, kw_only=True)
class Health:
    """The progress of the health check after an update. It ends when ``has_passed`` or the error
    ``fault`` is set. ``culprit`` names the failed service, ``awaited`` what is not healthy yet."""

    has_passed: bool = False
    fault: str = ""
    culprit: str = ""
    awaited: str = ""
    healthy_since: float | None = None
    broken_since: float | None = None
    tasks: Mapping[str, frozenset[str]] = frozendict()
    ends: Counter[str] = field(default_factory=Counter[str])


def judge(rules: Rules, before: Health, seen: HealthSample) -> Health:
    """Returns the health watch's state after one more observation. Start with ``Health()``."""
    tasks = {
        name: frozenset(task for task, _ in progress.placed)
        for name, progress in seen.services.items()
    }
    gone = {name: before.tasks.get(name, ids) - ids for name, ids in tasks.items()}
    exits = Counter(
        name for name, ids in gone.items() for task in ids if _has_exited(seen.services[name], task)
    )
    ended = any(gone.values())
    awaited = _awaited(seen)
    broken = [address for address, fault in seen.pages.items() if _BROKEN in fault]
    health = Health(
        awaited=awaited,
        healthy_since=None if awaited or ended else _since(before.healthy_since, seen.at),
        broken_since=_since(before.broken_since, seen.at) if broken else None,
        tasks=tasks,
        ends=before.ends + exits,
    )
    for name, progress in seen.services.items():
        if fault := _fault(progress, health.ends[name], must_run=name in rules.serving):
            return replace(health, fault=f"{name} {fault}", culprit=name)
    if health.healthy_since is not None:
        return replace(health, has_passed=seen.at - health.healthy_since >= rules.healthy_seconds)
    if health.broken_since is not None and seen.at - health.broken_since > _broken_seconds(rules):
        return replace(health, fault=f"{broken[0]} keeps reporting the {_BROKEN}")
    if seen.at > rules.timeout_seconds:
        waited = format_duration(int(rules.timeout_seconds))
        return replace(health, fault=f"after {waited}, {awaited or 'tasks still end'}")
    return health


def _has_exited(progress: Progress, task_id: str) -> bool:
    """Returns false for a task that Swarm has replaced, as after a wifi drop."""
    task = progress.tasks.get(task_id)
    return task is None or has_failed(task) or task["Status"]["State"] == COMPLETED


def _broken_seconds(rules: Rules) -> float:
    """Returns how long an updated stack may answer with HTTP 500, to allow for a data migration."""
    return max(2 * rules.healthy_seconds, rules.timeout_seconds / 12)


def _since(before: float | None, now: float) -> float:
    return now if before is None else before


def _awaited(seen: HealthSample) -> str:
    lines = [
        *(
            f"{name} does not run all tasks"
            for name, progress in seen.services.items()
            if not progress.converged
        ),
        *(f"{address} does not answer ({fault})" for address, fault in seen.pages.items() if fault),
    ]
    return next(iter(lines), "")


def _fault(progress: Progress, ends: int, *, must_run: bool) -> str:
    if progress.given_up or progress.stop_message:
        return "has failed"
    if ends >= MAX_EXITS * max(progress.desired, 1):
        return f"keeps failing: {ends} of its tasks have ended"
    # `up` scales a service to 0 if it mistakes it for a one-time task.
    is_idle = not progress.desired and progress.phones is None
    if must_run and (progress.ended or is_idle):
        return "has ended, but it kept running before the update"
    return ""
