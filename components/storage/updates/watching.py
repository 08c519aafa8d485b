"""Polls a stack's Swarm tasks and web UIs, until ``health.py`` finds it healthy or failed."""

from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager

from components.base.polling import Deadline, clock
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.services.readiness.failure_record import FailureRecord
from components.services.readiness.verdict import ROLLOUT_POLL_SECONDS
from components.services.readiness.waiting import progress_of

from .health import Health, HealthSample, Rules, judge

PAGE_POLL_SECONDS = 2.0
# How long all managers may be unreachable, as during an election.
OUTAGE_TIMEOUT_SECONDS = 60.0
REMINDER_SECONDS = 30.0


def watch(
    open_manager: Callable[[], AbstractContextManager[Engine]],
    services: Collection[str],
    rules: Rules,
    remind: Callable[[str], None],
    probe_pages: Callable[[], Mapping[str, str]] = dict[str, str],
) -> str:
    """Watches an updated stack. Returns why it is unhealthy, or "" once it is healthy.
    ``probe_pages`` returns the error of each of its URLs, which is empty after a success.

    Raises:
        PhoneError: no manager answers.
    """
    began = clock.now()
    outage, reminder = Deadline(OUTAGE_TIMEOUT_SECONDS), Deadline(REMINDER_SECONDS)
    health, probed, faults = Health(), float("-inf"), dict[str, str]()
    while True:
        try:
            with open_manager() as manager:
                failures = {name: FailureRecord(manager=manager, name=name) for name in services}
                while not health.has_passed:
                    if clock.now() - probed > PAGE_POLL_SECONDS:
                        faults, probed = {**probe_pages()}, clock.now()
                    progresses = {name: progress_of(manager, name) for name in services}
                    for name, progress in progresses.items():
                        failures[name].add(progress)
                    outage.restart()
                    sample = HealthSample(at=clock.now() - began, services=progresses, pages=faults)
                    health = judge(rules, health, sample)
                    if name := health.culprit:
                        return f"{health.fault}\n{failures[name].explain(progresses[name])}"
                    if health.fault:
                        return health.fault
                    if health.awaited and reminder.expired:
                        remind(health.awaited)
                        reminder.restart()
                    clock.sleep(ROLLOUT_POLL_SECONDS)
                return ""
        except PhoneError:
            if outage.expired:
                raise
            clock.sleep(1)
