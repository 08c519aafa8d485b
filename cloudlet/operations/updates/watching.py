"""Polls a stack's Swarm tasks and web UIs, until ``trial.py`` finds it healthy or failed."""

from collections.abc import Callable, Collection
from dataclasses import replace

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.monitoring.page_problems import probe_pages
from cloudlet.operations.recorded import RecordedState
from cloudlet.program import stack_variables
from components.compose import StackSpec
from components.compose.identifiers import PAGE_LABEL
from components.names import proxy
from components.project.polling import Deadline, clock
from components.remote.ssh import PhoneError
from components.remote.swarm_api import any_manager
from components.services.failure_record import FailureRecord
from components.services.verdict import ROLLOUT_POLL_SECONDS
from components.services.waiting import progress_of

from .trial import HealthSample, Rules, Trial, judge

PAGE_POLL_SECONDS = 2.0
# How long all managers may be unreachable, as during an election.
OUTAGE_TIMEOUT_SECONDS = 60.0
REMINDER_SECONDS = 30.0


def answering_pages(lab: DeployedLab, recorded: RecordedState, spec: StackSpec) -> list[str]:
    """Returns the URLs of the stack's hostnames, web UIs and published ports that respond now."""
    titles = [
        title
        for service in spec.services.values()
        for label, title in service.labels.items()
        if label.startswith(PAGE_LABEL)
    ]
    ports = recorded.outputs.get("applications", {}).get(spec.name, {}).get("ports", ())
    served = lab.configured.stacks if spec.name == proxy.STACK else [spec.name]
    hosts = (
        host for stack in served for host in stack_variables.hosts(lab.configured, stack).values()
    )
    addresses = {
        *(f"https://{host}" for host in hosts),
        *(lab.pages[title] for title in titles if title in lab.pages),
        *(port for port in ports if port.startswith(("http://", "https://"))),
    }
    return sorted(address for address, fault in _probe(lab, addresses).items() if not fault)


def watch(
    lab: DeployedLab,
    services: Collection[str],
    pages: Collection[str],
    rules: Rules,
    remind: Callable[[str], None],
) -> str:
    """Watches an updated stack. Returns why it is unhealthy, or "" once it is healthy.

    Raises:
        PhoneError: no manager answers.
    """
    began = clock.now()
    outage, reminder = Deadline(OUTAGE_TIMEOUT_SECONDS), Deadline(REMINDER_SECONDS)
    trial, probed, faults = Trial(), float("-inf"), dict[str, str]()
    while True:
        try:
            with any_manager(lab.managers, lab.swarm_id) as manager:
                failures = {name: FailureRecord(manager=manager, name=name) for name in services}
                while not trial.has_passed:
                    if clock.now() - probed > PAGE_POLL_SECONDS:
                        faults, probed = _probe(lab, pages), clock.now()
                    progresses = {name: progress_of(manager, name) for name in services}
                    for name, progress in progresses.items():
                        failures[name].add(progress)
                    outage.restart()
                    sample = HealthSample(at=clock.now() - began, services=progresses, pages=faults)
                    trial = judge(rules, trial, sample)
                    if name := trial.culprit:
                        return f"{trial.fault}\n{failures[name].explain(progresses[name])}"
                    if trial.fault:
                        return trial.fault
                    if trial.awaited and reminder.expired:
                        remind(trial.awaited)
                        reminder.restart()
                    clock.sleep(ROLLOUT_POLL_SECONDS)
                return ""
        except PhoneError:
            if outage.expired:
                raise
            clock.sleep(1)


def _probe(lab: DeployedLab, addresses: Collection[str]) -> dict[str, str]:
    return (
        probe_pages(replace(lab, pages={address: address for address in addresses}))
        if addresses
        else {}
    )
