"""Collects why a service's tasks fail, before Swarm deletes them."""

from collections import deque
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace

from components.project.polling import clock, wait_until
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError

from .convergence import Progress
from .explanation import explain
from .health_checks import (
    UNHEALTHY,
    FailedCheck,
    Prober,
    last_failed_check,
)
from .log_excerpt import SEARCHED_LINES, excerpt
from .log_stream import follow_log, read_log
from .verdict import (
    ENDED_EARLY,
    Failures,
    never_ran,
)

# When Swarm removes a task, the output of its health check is lost, so it is read this often.
HEALTH_POLL_SECONDS = 3.0
_HEALTH_ADVICE = (
    "if the service needs more time, write a longer healthcheck.start_period; if the check is "
    "wrong, correct it, or write healthcheck: {disable: true}"
)
# Swarm deletes a failed task and its log after a quarter of a second, often before the log is read.
# The next task fails within seconds, so the explanation waits this long for a log.
LOG_TIMEOUT_SECONDS = 15.0
# A stack trace arrives line by line, and may end with the error.
_REST_OF_LOG_SECONDS = 1.0
_LOG_LINES = 8


@dataclass(kw_only=True)
class FailureRecord:
    """Collects a service's task failures. Swarm soon deletes failed tasks with their logs and
    health check output, so these are read as soon as a task fails.

    ``errors`` are by task id. ``unhealthy`` counts failed health checks since the first poll.
    Once a task has ended, the log is followed until ``streams`` closes. It omits the tasks that an
    update replaces, because their lines would pass for those of the failed task.
    """

    manager: Engine
    name: str
    streams: ExitStack
    errors: dict[str, str] = field(default_factory=dict[str, str])
    unhealthy: int = 0
    _log: list[str] = field(default_factory=list[str])
    _followed: deque[str] | None = None
    _check: FailedCheck | None = None
    _has_polled: bool = False
    _is_failing: bool = False
    _check_read_at: float = float("-inf")
    _starting: frozenset[str] = frozenset()
    _placed: frozenset[tuple[str, str]] = frozenset()
    _outdated: frozenset[str] = frozenset()
    _prober: Prober = field(default_factory=Prober)

    def probe(self, progress: Progress) -> Progress:
        """Runs a health check that Swarm ignores. The result counts failing tasks as starting."""
        tasks = self._prober.not_healthy(self.manager, self.name)
        return replace(progress, running=progress.running - len(tasks), starting_tasks=tasks)

    def add(self, progress: Progress) -> None:
        now = clock.now()
        self._outdated |= progress.outdated
        # Swarm lists a failed task only briefly.
        vanished = dict.fromkeys(self._starting - progress.listed, ENDED_EARLY)
        failed = {**vanished, **progress.failed}
        new = [error for task, error in failed.items() if task not in self.errors]
        if new:
            self._read_log()
        unhealthy = [error for error in new if UNHEALTHY in error or error == ENDED_EARLY]
        if unhealthy or (progress.starting and now - self._check_read_at >= HEALTH_POLL_SECONDS):
            self._check_read_at = now
            self._check = last_failed_check(self.manager, self.name) or self._check
        if self._check and self._has_polled:
            self.unhealthy += len(unhealthy)
        if self._followed is None and (new or self._placed - progress.placed):
            self._follow_log()
        self._has_polled = True
        self._placed = progress.placed
        self._is_failing = bool(new) or not (progress.starting or progress.running)
        self._starting = progress.starting_tasks
        self.errors = {**vanished, **self.errors, **progress.failed}

    def summary(self) -> Failures:
        return Failures(
            errors=tuple(self.errors.values()),
            unhealthy=self.unhealthy,
            check_failed=self._check is not None,
            check_lacks_program=self._check is not None and self._check.lacks_its_program,
            is_failing=self._is_failing,
        )

    def explain(self, progress: Progress) -> str:
        # Swarm stops an update at its first failure, and may have deleted that task between two
        # polls. In all other cases, several logs have been read already.
        ran = not self.errors or not all(map(never_ran, self.errors.values()))
        timeout = LOG_TIMEOUT_SECONDS if progress.stop_message and ran else 0
        had_lines = bool(self._followed)
        wait_until(self._read_log, timeout, every=0.1)
        if self._followed and not had_lines:
            clock.sleep(_REST_OF_LOG_SECONDS)
        check = self._check
        if progress.starting:
            found = self._prober.failure(self.manager) or last_failed_check(self.manager, self.name)
            check = found or check
        with_errors = replace(progress, failed=self.errors)
        if (self.errors or progress.stop_message) and not check:
            # A task without a health check is "starting" for a moment, too.
            with_errors = replace(with_errors, starting_tasks=frozenset())
        followed = excerpt(list(self._followed or ()), _LOG_LINES)
        log = (check and check.log) or followed or self._log
        text = explain(self.name, with_errors, log, check.lines() if check else ())
        return f"{text}\n{_HEALTH_ADVICE}" if check else text

    def _follow_log(self) -> None:
        self._followed = deque()
        with suppress(PhoneError):
            log = follow_log(self.manager, f"/services/{self.name}", SEARCHED_LINES, self._outdated)
            self._followed = self.streams.enter_context(log)

    def _read_log(self) -> bool:
        """Polls the log unless its stream has lines. The stream stays empty if the service has
        a terminal, or sshd refuses a session."""
        if self._followed:
            return True
        with suppress(PhoneError):
            lines = read_log(self.manager, f"/services/{self.name}", SEARCHED_LINES, self._outdated)
            self._log = excerpt(lines, _LOG_LINES) or self._log
        return bool(self._log)
