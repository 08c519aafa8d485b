"""Waits until a service runs, and rolls back an update that fails.

Swarm restarts a failing service forever, and many services use this to wait for a database. So a
service may fail while others are pulled or started, and for a while after that.
"""

from __future__ import annotations

import re
import time
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cache
from typing import Any

from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import force_update, nodes_by_id, update_spec, wait_until

from .activity import Work, at_work, quiet_seconds
from .convergence import Progress, explain, first_start_seconds, judge, log_lines, retry_hint
from .convergence import start_seconds as healthy_after
from .health_checks import UNHEALTHY, FailedCheck, has_health_check, last_failed_check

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
LOG_LOOKS = 150
# A service that changed within this time was changed by this run.
FRESH_SECONDS = 20.0
# A process that fails at once has usually failed after this time. One that has just passed its
# health check did not fail at once.
STEADY_SECONDS = 1.0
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
    progress = judge(service, tasks)
    if progress.updating and progress.running == progress.desired:
        nodes = nodes_by_id(manager).items()
        down = {key for key, node in nodes if node["Status"]["State"] == "down"}
        progress = judge(service, tasks, down)
    return progress


def wait_converged(
    manager: Engine, name: str, start_seconds: float = 0.0, *, until_done: bool = False
) -> None:
    """Returns when all tasks run and are healthy, or have ended well; for a job, when all have
    ended.

    ``start_seconds`` is the time for a task to become healthy, if it is longer than the health
    check allows. ``until_done``: wait until the tasks have ended, even if the service is not a job.

    Raises:
        PhoneError: the service fails; with Swarm's reason, the last task's error and the last lines
            of the log.
    """
    with at_work() as work:
        _wait(manager, name, start_seconds, work, until_done=until_done)


def _wait(
    manager: Engine, name: str, start_seconds: float, work: Work, *, until_done: bool
) -> None:
    begun = time.monotonic()
    failures = _Failures(manager=manager, name=name, begun=begun)
    service = manager.get(f"/services/{name}")
    patience = CONVERGE_SECONDS + max(start_seconds, healthy_after(service))
    # The manager may have the image only when the tasks run.
    is_checked = cache(lambda: has_health_check(manager, service))
    deadline = begun + patience
    steady_since = waiting_since = verdict_since = None
    while True:
        progress = progress_of(manager, name)
        failures.add(progress)
        failed = failures.errors
        now = time.monotonic()
        reached = progress.done if until_done else progress.converged
        work.stuck = bool(failed) and not reached
        quiet = quiet_seconds(work)
        to_end = until_done or progress.job
        waits = work.stuck and not quiet
        if progress.preparing or waits or (to_end and progress.running > progress.ended):
            # Time for pulling an image or for other services does not count.
            deadline = max(deadline, now + patience)
        steady_since = (steady_since or now) if reached else None
        waiting_since = (waiting_since or now) if progress.waiting else None
        verdict_since = (verdict_since or now) if progress.verdict else None
        steady = STEADY_AFTER_FAILURE_SECONDS if failed else STEADY_SECONDS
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
        if steady_since is not None and now - steady_since >= enough:
            return
        hopeless = (
            (
                verdict_since is not None
                and (failures.has_reason or now - verdict_since > REASON_SECONDS)
            )
            or progress.given_up
            or failures.go_on_for_ever(quiet)
            or (waiting_since is not None and now - waiting_since > WAITING_SECONDS)
        )
        longest = WORK_SECONDS if to_end else PULL_SECONDS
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
    _asked: float = float("-inf")
    _starting: frozenset[str] = frozenset()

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
        self._starting = progress.starting_tasks
        self.errors = {**gone, **self.errors, **progress.failed}

    @property
    def has_reason(self) -> bool:
        """Whether we know why a task failed, and not only that it did."""
        return self._check is not None or any(
            error != _ENDED_EARLY for error in self.errors.values()
        )

    def go_on_for_ever(self, quiet: float) -> bool:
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
        return enough and quiet >= QUIET_SECONDS

    def explain(self, progress: Progress) -> str:
        # Swarm stops an update after its first failure; otherwise we have read several logs.
        ran = any(not _HOPELESS.search(error) for error in self.errors.values())
        for _ in range(LOG_LOOKS if progress.verdict and ran else 1):
            if self._read_log():
                break
            time.sleep(0.1)
        check = self._check
        if progress.starting:
            check = last_failed_check(self.manager, self.name) or check
        with_errors = replace(progress, failed=self.errors)
        return explain(self.name, with_errors, self._log, check.lines() if check else ())

    def _read_log(self) -> bool:
        self._log = _last_log(self.manager, self.name) or self._log
        return bool(self._log)


def resume(manager: Engine, name: str, *, as_seen: bool, takes_back: bool) -> None:
    """Continues an update that Swarm paused after a failure, because the cause may be gone.

    Does not resume an update that will be rolled back (``takes_back``): Swarm would then forget the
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
    if state == "paused" and takes_back and not as_seen and _can_go_back(service):
        return
    if state == "paused" or (as_seen and state in _UNDONE):
        update_spec(manager, f"/services/{name}", lambda _spec: None, even_unchanged=True)
    elif state in _UNDONE:
        raise PhoneError(explain(name, progress_of(manager, name), []))
    elif progress_of(manager, name).given_up and _age(manager, service) > FRESH_SECONDS:
        update_spec(manager, f"/services/{name}", force_update)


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
    if _update_state(service) in _UNDER_WAY and service.get("PreviousSpec"):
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


def _can_go_back(service: dict[str, Any]) -> bool:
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
