"""Waits until a service runs, and rolls back an update that fails.

Swarm restarts a failing service forever, and many services use this to wait for a database. So a
service may fail while others are pulled or started, and for a while after that.
"""

import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cache
from typing import Any

from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import force_update, nodes_by_id, update_spec, wait_until

from .activity import Work, busy, idle_seconds
from .convergence import Progress, assess, explain, first_start_seconds, log_lines, retry_hint
from .convergence import start_seconds as healthy_after
from .health_checks import (
    UNHEALTHY,
    FailedCheck,
    Prober,
    has_health_check,
    hidden_test,
    last_failed_check,
)
from .one_time import has_ended_well, keep_ended
from .task_records import is_given_up, last_of_each

CONVERGE_SECONDS = 300.0
LOOK_SECONDS = 0.25
# A phone with a slow disk and wifi may take this long for a large image.
PULL_SECONDS = 1800.0
# A migration of data may take this long.
WORK_SECONDS = 3600.0
# A task that finds no phone now seldom finds one later.
WAITING_SECONDS = 45.0
# So many failures while nothing else starts mean that the service will not recover. A database
# needs about a minute on a phone to create its files.
FAILURES = 6
QUIET_SECONDS = 90.0
# Each of these tasks had all the time that its health check allows.
UNHEALTHY_FAILURES = 2
# A task that Swarm ends takes along what its health check printed.
CHECK_SECONDS = 3.0
_ENDED_EARLY = "it ended before it was ready"
_HEALTH_ADVICE = (
    "if the service needs more time, write a longer healthcheck.start_period; if the check is "
    "wrong, correct it, or write healthcheck: {disable: true}"
)
# If the command is missing, waiting for other services does not help.
HOPELESS_FAILURES = 3
_HOPELESS = re.compile(
    r"non-zero exit \((126|127)\)|executable file not found|no such file or directory"
    r"|permission denied|exec format error"
)
# When Swarm stops an update, the failed task may not be in its list yet, or not any more. The next
# task fails within this time.
REASON_SECONDS = 10.0
# Swarm deletes a failed task with its log after a quarter of a second, often before we ask. The
# next task fails within some seconds, so we ask for its log this often, ten times a second.
LOG_POLLS = 150
# A service that changed within this time was changed by this run.
FRESH_SECONDS = 20.0
# A process that fails at once has usually failed after this time. One that has just passed its
# health check did not fail at once.
STEADY_SECONDS = 1.0
# A short one-time task has ended after this time, even on a busy phone.
END_SECONDS = 5.0
# A process that has failed before may run for some seconds each time.
STEADY_AFTER_FAILURE_SECONDS = 10.0
# Swarm may roll back slowly, as the file asks for.
ROLLBACK_SECONDS = 120.0
_UNDER_WAY = ("updating", "paused")
_UNDONE = ("rollback_completed", "rollback_paused")


def progress_of(manager: Engine, name: str) -> Progress:
    """The present state of the service."""
    found = manager.get("/services", status=True, filters={"name": [name]})
    service = next(item for item in found if item["Spec"]["Name"] == name)
    tasks = manager.get("/tasks", filters={"service": [name]})
    progress = assess(service, tasks)
    if progress.updating and progress.running == progress.desired:
        nodes = nodes_by_id(manager).items()
        down = {key for key, node in nodes if node["Status"]["State"] == "down"}
        progress = assess(service, tasks, down)
    return progress


def wait_converged(
    manager: Engine,
    name: str,
    start_seconds: float = 0.0,
    *,
    until_done: bool = False,
    may_end: bool = False,
    echo: Callable[[str], None] = lambda _: None,
) -> None:
    """Returns when all tasks run and are healthy, or have ended well; for a job, when all have
    ended.

    ``start_seconds`` is the time for a task to become healthy, if it is longer than the health
    check allows. ``until_done``: wait until the tasks have ended, even if the service is not a job.
    ``may_end``: if a task ends well meanwhile, do not let Swarm start it again.

    Raises:
        PhoneError: the service fails; with Swarm's reason, the last task's error and the last lines
            of the log.
    """
    with busy() as work:
        _wait(manager, name, start_seconds, work, until_done=until_done, may_end=may_end, echo=echo)


def _wait(
    manager: Engine,
    name: str,
    start_seconds: float,
    work: Work,
    *,
    until_done: bool,
    may_end: bool,
    echo: Callable[[str], None],
) -> None:
    begun = time.monotonic()
    failures = _Failures(manager=manager, name=name, begun=begun)
    service = manager.get(f"/services/{name}")
    allowed = max(start_seconds, healthy_after(service))
    patience = CONVERGE_SECONDS + allowed
    is_probed = bool(hidden_test(service["Spec"]["TaskTemplate"]))
    # The manager may have the image only when the tasks run.
    is_checked = cache(lambda: has_health_check(manager, service))
    deadline = begun + patience
    steady_since = waiting_since = verdict_since = None
    placed: frozenset[tuple[str, str]] = frozenset()
    while True:
        progress = progress_of(manager, name)
        failures.add(progress)
        if is_probed and progress.converged:
            progress = failures.probe(progress)
        failed = failures.errors
        now = time.monotonic()
        reached = progress.done if until_done else progress.converged
        work.stuck = bool(failed) and not reached
        quiet = idle_seconds(work)
        to_end = until_done or progress.job
        waits = work.stuck and not quiet
        works = progress.running + progress.starting > progress.ended
        if progress.starting and not to_end and 0 < allowed < now - deadline + patience:
            echo(f"{name}: is not healthy yet; `up` waits up to {CONVERGE_SECONDS:.0f} s more")
        if progress.preparing or waits or (to_end and works):
            # Time for pulling an image or for other services does not count.
            deadline = max(deadline, now + patience)
        steady_since = (steady_since or now) if reached else None
        waiting_since = (waiting_since or now) if progress.waiting else None
        verdict_since = (verdict_since or now) if progress.verdict else None
        steady = STEADY_AFTER_FAILURE_SECONDS if failed else STEADY_SECONDS
        if may_end:
            steady = max(steady, END_SECONDS)
        if not progress.ended:
            steady = max(steady, first_start_seconds(service))
        # Right after an update, Swarm may not have counted the tasks that it needs.
        if (
            reached
            and progress.running
            and now - begun >= LOOK_SECONDS
            and not failed
            and is_checked()
        ):
            steady = 0.0
        enough = steady + progress.watched_seconds
        is_steady = steady_since is not None and now - steady_since >= enough
        # A busy phone reports the end of a task seconds late.
        suspects, placed = placed if is_steady else placed - progress.placed, progress.placed
        if may_end and any(has_ended_well(manager, *task) for task in suspects):
            keep_ended(manager, name)
            echo(f"{name}: has ended well, and does not run again until you change it")
            return
        if is_steady:
            return
        hopeless = (
            (
                verdict_since is not None
                and (failures.has_reason or now - verdict_since > REASON_SECONDS)
            )
            or progress.given_up
            or failures.is_hopeless(quiet)
            or (waiting_since is not None and now - waiting_since > WAITING_SECONDS)
        )
        longest = max(patience, WORK_SECONDS if to_end else PULL_SECONDS)
        if hopeless or now > min(deadline, begun + longest):
            raise PhoneError(failures.explain(progress))
        time.sleep(0.1 if now - begun < 1 else LOOK_SECONDS)


@dataclass(kw_only=True)
class _Failures:
    """Failures while we wait for a service. Swarm deletes old tasks with their logs and the output
    of their health checks, so we read these as soon as a task fails.

    ``errors`` are by task. ``unhealthy`` counts the tasks that failed their health check since
    ``begun``.
    """

    manager: Engine
    name: str
    begun: float
    errors: dict[str, str] = field(default_factory=dict[str, str])
    unhealthy: int = 0
    _log: list[str] = field(default_factory=list[str])
    _check: FailedCheck | None = None
    _looked: bool = False
    _is_failing: bool = False
    _asked: float = float("-inf")
    _starting: frozenset[str] = frozenset()
    _prober: Prober = field(default_factory=Prober)

    def probe(self, progress: Progress) -> Progress:
        """``progress`` as it would be if Docker ran the service's health check."""
        tasks = self._prober.not_healthy(self.manager, self.name)
        return replace(progress, running=progress.running - len(tasks), starting_tasks=tasks)

    def add(self, progress: Progress) -> None:
        now = time.monotonic()
        # Swarm lists a task that has failed for moments only.
        gone = dict.fromkeys(self._starting - progress.listed, _ENDED_EARLY)
        failed = {**gone, **progress.failed}
        new = [error for task, error in failed.items() if task not in self.errors]
        if new:
            self._read_log()
        unhealthy = [error for error in new if UNHEALTHY in error or error == _ENDED_EARLY]
        if unhealthy or (progress.starting and now - self._asked >= CHECK_SECONDS):
            self._asked = now
            self._check = last_failed_check(self.manager, self.name) or self._check
        if self._check and self._looked:
            self.unhealthy += len(unhealthy)
        self._looked = True
        self._is_failing = bool(new) or not (progress.starting or progress.running)
        self._starting = progress.starting_tasks
        self.errors = {**gone, **self.errors, **progress.failed}

    @property
    def has_reason(self) -> bool:
        """Whether we know why a task failed, and not only that it did."""
        return self._check is not None or any(
            error != _ENDED_EARLY for error in self.errors.values()
        )

    def is_hopeless(self, quiet: float) -> bool:
        """Whether waiting is useless: the service fails, and nothing else started for ``quiet``
        s."""
        hopeless = [error for error in self.errors.values() if _HOPELESS.search(error)]
        lacks_its_program = self.unhealthy and self._check and self._check.lacks_its_program
        if len(hopeless) >= HOPELESS_FAILURES or lacks_its_program:
            return True
        long_enough = time.monotonic() - self.begun >= QUIET_SECONDS
        enough = len(self.errors) >= FAILURES or (
            self.unhealthy >= UNHEALTHY_FAILURES and long_enough
        )
        # After many failures, the present task may be the one that starts slowly and works.
        return enough and quiet >= QUIET_SECONDS and self._is_failing

    def explain(self, progress: Progress) -> str:
        # Swarm stops an update after its first failure; otherwise we have read several logs.
        # Between two of our requests, Swarm may have listed the failed task and deleted it.
        ran = not self.errors or not all(map(_HOPELESS.search, self.errors.values()))
        for _ in range(LOG_POLLS if progress.verdict and ran else 1):
            if self._read_log():
                break
            time.sleep(0.1)
        check = self._check
        if progress.starting:
            found = self._prober.failure(self.manager) or last_failed_check(self.manager, self.name)
            check = found or check
        with_errors = replace(progress, failed=self.errors)
        if (self.errors or progress.verdict) and not check:
            # A task without a health check is "starting" for a moment, too.
            with_errors = replace(with_errors, starting_tasks=frozenset())
        log = (check and check.log) or self._log
        text = explain(self.name, with_errors, log, check.lines() if check else ())
        return f"{text}\n{_HEALTH_ADVICE}" if check else text

    def _read_log(self) -> bool:
        self._log = _last_log(self.manager, self.name) or self._log
        return bool(self._log)


def resume(manager: Engine, name: str, *, as_seen: bool, rolls_back: bool) -> None:
    """Continues an update that Swarm paused after a failure, because the cause may be gone.

    Does not resume an update that will be rolled back (``rolls_back``): Swarm would then forget the
    last working version.

    Also starts tasks again that the file's restart policy has given up, unless this run itself has
    just started them.

    ``as_seen``: a refresh has seen the service after its rollback. Then the plan has compared the
    old version with the file, and there is nothing to report.

    Raises:
        PhoneError: the last update was rolled back, so the old version runs instead of the new one.
    """
    service = manager.get(f"/services/{name}")
    state = _update_state(service)
    if state == "paused" and rolls_back and not as_seen and _can_roll_back(service):
        return
    if state == "paused" or (as_seen and state in _UNDONE):
        # The same spec does not start a task again that its restart policy has given up.
        last = last_of_each(manager.get("/tasks", filters={"service": [name]}))
        change = force_update if any(map(is_given_up, last)) else _no_change
        update_spec(manager, f"/services/{name}", change, even_unchanged=True)
    elif state in _UNDONE:
        raise PhoneError(explain(name, progress_of(manager, name), []))
    elif progress_of(manager, name).given_up and _age(manager, service) > FRESH_SECONDS:
        update_spec(manager, f"/services/{name}", force_update)


def _no_change(_spec: dict[str, Any]) -> None:
    pass


def _age(manager: Engine, service: dict[str, Any]) -> float:
    """How many seconds ago the service changed, by the manager's clock."""
    now, changed = manager.get("/info")["SystemTime"], service["UpdatedAt"]
    return (_time(now) - _time(changed)).total_seconds()


def _time(text: str) -> datetime:
    """Reads Docker's time, which has nanoseconds, in UTC; precise to the second."""
    return datetime.fromisoformat(text[: len("2026-11-30T09:00:00")])


def roll_back(manager: Engine, name: str) -> str:
    """Rolls back an update that is running or paused, and returns a message about it.

    If Swarm has already started a rollback, as the file may ask for, it only waits for that.
    """
    service = manager.get(f"/services/{name}")
    # Swarm completes an update without the health check that it does not see.
    is_unchecked = _update_state(service) == "completed" and _can_roll_back(service)
    is_unchecked = is_unchecked and bool(hidden_test(service["Spec"]["TaskTemplate"]))
    if (is_unchecked or _update_state(service) in _UNDER_WAY) and service.get("PreviousSpec"):
        manager.post(
            f"/services/{name}/update",
            service["Spec"],
            version=service["Version"]["Index"],
            rollback="previous",
        )

    def settled() -> bool:
        return _update_state(manager.get(f"/services/{name}")) != "rollback_started"

    wait_until(settled, ROLLBACK_SECONDS, every=0.5)
    if _update_state(manager.get(f"/services/{name}")) == "rollback_completed":
        return f"the old version runs again; {retry_hint()}"
    return ""


def _can_roll_back(service: dict[str, Any]) -> bool:
    before = service.get("PreviousSpec")
    return bool(before) and before["TaskTemplate"] != service["Spec"]["TaskTemplate"]


def _update_state(service: dict[str, Any]) -> str:
    status: dict[str, Any] = service.get("UpdateStatus") or {}
    return status.get("State", "")


def _last_log(manager: Engine, name: str) -> list[str]:
    try:
        stream = manager.request(
            "GET", f"/services/{name}/logs", {"stdout": True, "stderr": True, "tail": "5"}
        )
    except PhoneError:
        return []
    return log_lines(stream)[-8:]
