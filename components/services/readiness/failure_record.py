"""Collects the failures of a service's tasks during a rollout, and explains the last one."""

from contextlib import suppress
from dataclasses import dataclass, field, replace

from components.base.polling import clock
from components.remote.engine_api import Engine
from components.remote.host_cache import engine_of_node
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import TaskObject
from components.services.log_stream import read_log

from . import out_of_memory
from .convergence import Progress
from .explanation import explain, quote_output
from .health_checks import FailedCheck, Prober, last_failed_check
from .log_excerpt import SEARCHED_LINES, excerpt
from .task_records import UNHEALTHY, container_id, created_at
from .verdict import Failures

HEALTH_POLL_SECONDS = 3.0
_HEALTH_ADVICE = (
    "if the service needs more time, write a longer healthcheck.start_period; if the check is "
    "wrong, correct it, or write healthcheck: {disable: true}"
)
_MISSING_PROGRAM_ADVICE = (
    "the image lacks the health check's program; write a healthcheck.test that the image can run. "
    "If the service installs the program when it starts, write a longer healthcheck.start_period"
)
_LOG_LINES = 8


@dataclass(kw_only=True)
class FailureRecord:
    """Collects the task failures since the first poll. Swarm also lists older ones, which may be
    from last month, or from an earlier attempt at the same update.

    ``errors`` are by task id, oldest first. ``unhealthy`` counts those of a health check.
    """

    manager: Engine
    name: str
    errors: dict[str, str] = field(default_factory=dict[str, str])
    unhealthy: int = 0
    _earlier: frozenset[str] | None = None
    _last_failed: TaskObject | None = None
    _is_failing: bool = False
    _check: FailedCheck | None = None
    _check_read_at: float = float("-inf")
    _prober: Prober = field(default_factory=Prober)

    def probe(self, progress: Progress) -> Progress:
        """Runs a health check that Swarm ignores. The result counts failing tasks as starting."""
        tasks = self._prober.not_healthy(self.manager, self.name)
        # The output costs a second run of the check, so it is read only while it can end the wait.
        needs_output = self._check is None or self._check.lacks_its_program
        if not tasks:
            self._check = None
        elif needs_output and self._is_check_due():
            self._set_check(self._prober.failure(self.manager))
        return replace(progress, running=progress.running - len(tasks), starting_tasks=tasks)

    def add(self, progress: Progress) -> None:
        new = self._new_failures(progress)
        for task in new:
            self._add_failure(task, progress.failed[task["ID"]])
        if progress.starting and self._is_check_due():
            starting = [progress.tasks[key] for key in progress.starting_tasks]
            self._set_check(last_failed_check(self.manager, starting))
        self._is_failing = bool(new) or not (progress.starting or progress.running)

    def _new_failures(self, progress: Progress) -> list[TaskObject]:
        if self._earlier is None:
            self._earlier = frozenset(progress.failed)
        failed = [progress.tasks[key] for key in progress.failed if key not in self.errors]
        if not self.errors and (progress.stop_message or progress.given_up):
            # The failure that has stopped Swarm may precede the first poll.
            return failed[-1:]
        return [task for task in failed if task["ID"] not in self._earlier]

    def _add_failure(self, task: TaskObject, error: str) -> None:
        self.errors[task["ID"]] = error
        self._last_failed = task
        if UNHEALTHY in error:
            self.unhealthy += 1
            self._set_check(last_failed_check(self.manager, [task]))
        else:
            # The task ended by itself, so its health check is not to blame.
            self._check = None

    def _is_check_due(self) -> bool:
        return clock.now() - self._check_read_at >= HEALTH_POLL_SECONDS

    def _set_check(self, check: FailedCheck | None) -> None:
        self._check_read_at = clock.now()
        self._check = check

    def summary(self) -> Failures:
        return Failures(
            errors=tuple(self.errors.values()),
            unhealthy=self.unhealthy,
            check_lacks_program=self._check is not None and self._check.lacks_its_program,
            is_failing=self._is_failing,
        )

    def explain(self, progress: Progress) -> str:
        """Returns why the service does not run, with the log of the task that failed last."""
        check = self._check_to_blame(progress)
        shown = replace(progress, failed=self._last_error())
        if (self.errors or progress.stop_message) and not check:
            # A task without a health check is "starting" for a moment, too.
            shown = replace(shown, starting_tasks=frozenset())
        if check is None:
            return explain(self.name, shown, self._read_log(progress))
        text = explain(self.name, shown, check.log or self._read_log(progress), check.lines())
        return f"{text}\n{_advice_for(check)}"

    @property
    def has_failed_check(self) -> bool:
        return self._check is not None

    def describe_check(self) -> str:
        """Returns the last failed health check's output and remedy, as lines to append."""
        if self._check is None:
            return ""
        return f"{quote_output(self._check.lines())}\n{_advice_for(self._check)}"

    def _check_to_blame(self, progress: Progress) -> FailedCheck | None:
        task = self._last_failed
        if task and UNHEALTHY in self.errors[task["ID"]]:
            return last_failed_check(self.manager, [task]) or self._check
        if task and (self._is_failing or progress.stop_message):
            # A crash has ended the rollout, even if other replicas are not healthy yet.
            return None
        if progress.starting:
            return self._prober.failure(self.manager) or self._check
        return None

    def _last_error(self) -> dict[str, str]:
        task = self._last_failed
        if task is None:
            return {}
        limit = out_of_memory.limit_of(task)
        if self._ran_out_of_memory(task):
            error = f"{out_of_memory.describe(limit)}; {out_of_memory.advice(limit)}"
        else:
            error = out_of_memory.with_suspicion(self.errors[task["ID"]], limit)
        return {task["ID"]: error}

    def _ran_out_of_memory(self, task: TaskObject) -> bool:
        if task["Status"]["State"] != "failed" or not container_id(task):
            return False
        with suppress(PhoneError), engine_of_node(self.manager, task.get("NodeID", "")) as phone:
            return out_of_memory.was_killed(phone, container_id(task))
        return False

    def _read_log(self, progress: Progress) -> list[str]:
        """Returns the log of the last failed task or, if none has failed, of the newest one."""
        placed = [progress.tasks[key] for key, _node in progress.placed]
        task = self._last_failed or max(filter(container_id, placed), key=created_at, default=None)
        if task is None:
            return []
        with suppress(PhoneError):
            lines = read_log(self.manager, f"/tasks/{task['ID']}", SEARCHED_LINES)
            return excerpt(lines, _LOG_LINES)
        return []


def _advice_for(check: FailedCheck) -> str:
    return _MISSING_PROGRAM_ADVICE if check.lacks_its_program else _HEALTH_ADVICE
