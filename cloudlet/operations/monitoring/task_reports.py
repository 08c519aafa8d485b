"""Queries the phones for failed tasks and unresolvable service names, which managers do not track.

Swarm keeps only a few tasks of a replica, and does not tell a crash from a restart of Docker. So
crash loops are counted in each phone's Docker log. The log lacks the tasks that exit with 0, which
are taken from Swarm's history.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from cloudlet.operations.problems import Problem
from cloudlet.operations.services.running import SwarmSnapshot, Task, seconds_of
from components.project.hints import hint
from components.remote import logins, pace
from components.remote.parallel import gather
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError
from components.services import unnamed_data
from components.services.readiness.task_records import UNHEALTHY_EXIT

from .service_problems import EARLY_EXIT, TaskFailure

SCRIPT = "tasks.sh"
TIMEOUT_SECONDS = 30.0
# Older failures say nothing about a service now.
MAX_FAILURE_AGE_SECONDS = 3600.0
# A worker may exit with 0 on purpose, for example to free its memory. So a replica is in a crash
# loop only if it does so three times within this time.
MAX_EARLY_EXIT_AGE_SECONDS = 120.0
# Around its start, Docker reports the tasks that ended with it. Their services are not at fault.
DOCKER_START_SECONDS = 30.0
# Docker needs a moment to propagate a new task's DNS name to all phones.
DNS_PROPAGATION_SECONDS = 5.0
_FIELD = re.compile(r'([\w.]+)=(?:"((?:[^"\\]|\\.)*)"|(\S*))')


@dataclass(frozen=True, kw_only=True)
class TaskReport:
    """One phone's task failures and DNS results. ``addresses`` has what each service name
    resolved to. ``now`` is the phone's clock, and ``docker_starts`` are by that clock. ``stopped``
    has the ids of the tasks that failover has stopped."""

    now: float
    failures: Sequence[TaskFailure]
    addresses: Mapping[str, set[str]]
    unhealthy: Sequence[str] = ()
    unnamed: Sequence[unnamed_data.UnnamedData] = ()
    docker_starts: Sequence[float] = ()
    stopped: Collection[str] = ()


def collect(
    hosts: Mapping[str, Host], running: SwarmSnapshot
) -> dict[str, TaskReport | PhoneError]:
    """Returns the task report, or the error, of each phone that is a ready swarm node."""
    jobs = {
        node.phone: partial(_read_report, hosts[node.phone], dns_queries(running, node.id))
        for node in running.nodes
        if node.phone in hosts and node.state == "ready"
    }
    answers = gather(jobs, TIMEOUT_SECONDS)
    late = f"is slow, and did not answer within {TIMEOUT_SECONDS:.0f} s"
    return {name: answers.get(name) or PhoneError(f"{name} {late}") for name in jobs}


def failures(
    reports: Mapping[str, TaskReport | PhoneError], running: SwarmSnapshot
) -> list[TaskFailure]:
    """Returns the failed tasks of all phones that gave a report."""
    failed: list[TaskFailure] = []
    for phone, report in reports.items():
        if isinstance(report, TaskReport):
            failed += [*report.failures, *_unlogged_failures(phone, report, running)]
    return failed


def _unlogged_failures(
    phone: str, report: TaskReport, running: SwarmSnapshot
) -> Iterator[TaskFailure]:
    """Yields the failures that Docker does not log, because their tasks exited with 0."""
    services = {service.name: service for service in running.services}
    for task in (task for task in running.ended if running.phone_of(task) == phone):
        service, ago = services[task.service], report.now - task.since
        failure = partial(TaskFailure, service_id=service.id, phone=phone, at=task.since, ago=ago)
        if task.error == UNHEALTHY_EXIT and ago < MAX_FAILURE_AGE_SECONDS:
            yield failure(error=UNHEALTHY_EXIT)
        elif task.id in service.early_exits and _counts_as_failure(task, report):
            yield failure(error=EARLY_EXIT, slot=task.slot)


def _counts_as_failure(early_exit: Task, report: TaskReport) -> bool:
    if early_exit.id in report.stopped or _is_near(report.docker_starts, early_exit.since):
        return False
    return report.now - early_exit.since < MAX_EARLY_EXIT_AGE_SECONDS


def _is_near(docker_starts: Sequence[float], at: float) -> bool:
    return any(abs(at - start) <= DOCKER_START_SECONDS for start in docker_starts)


def dns_queries(running: SwarmSnapshot, node: str) -> list[str]:
    """Returns the DNS checks for a node. Each is ``PID,CONTAINER,NAME``: a task's process ID and
    container ID, and a service name that the task must resolve. Docker keeps one DNS table for each
    network on a phone, so one task is enough to check each name."""
    # A job's run may end at any moment, and its name goes with it.
    jobs = {service.name for service in running.services if service.scheduled}
    serving = [
        task for task in running.tasks if task.state == "running" and task.service not in jobs
    ]
    asking: dict[str, Task] = {}
    for task in serving:
        if task.node == node and task.pid:
            for network in task.addresses:
                for other in serving:
                    if network in other.addresses:
                        asking.setdefault(other.service, task)
    return [f"{task.pid},{task.container},{name}" for name, task in sorted(asking.items())]


def _read_report(host: Host, asked: Sequence[str]) -> TaskReport:
    with logins.connect(host) as session:
        extra = {"EXTRA_SECONDS": f"{pace.for_answer(host.name):.0f}"}
        printed = run_script(
            session, SCRIPT, "report", *asked, settings=extra, seconds=TIMEOUT_SECONDS
        )
    return parse(host.name, printed)


def parse(phone: str, text: str) -> TaskReport:
    """Parses the output of ``tasks.sh report``."""
    now = 0.0
    failed: list[TaskFailure] = []
    addresses_by_name: dict[str, set[str]] = {}
    stopped = " ".join(re.findall(r"^stopped (.*)", text, re.MULTILINE)).split()
    for line in text.splitlines():
        match line.split():
            case ["now", seconds]:
                now = float(seconds)
            case ["name", name, *addresses]:
                addresses_by_name[name] = set(addresses)
            case words if any(f"task.id={task}" in words for task in stopped):
                continue
            case _:
                # The owner may have given Docker's log a different format.
                with suppress(KeyError, ValueError):
                    failed.append(_failure(phone, line, now))
    starts = [*map(seconds_of, re.findall(r'time="(\S+)" \S+ msg="API listen on', text))]
    task_failures = [failure for failure in failed if not _is_near(starts, failure.at)]
    recent = [failure for failure in task_failures if failure.ago < MAX_FAILURE_AGE_SECONDS]
    unhealthy = re.findall(r"^unhealthy (\S+)$", text, re.MULTILINE)
    return TaskReport(
        now=now,
        failures=recent,
        addresses=addresses_by_name,
        unhealthy=unhealthy,
        unnamed=unnamed_data.parse(text),
        docker_starts=starts,
        stopped=stopped,
    )


def _failure(phone: str, line: str, now: float) -> TaskFailure:
    fields = {
        key: re.sub(r"\\(.)", r"\1", text) or word for key, text, word in _FIELD.findall(line)
    }
    at = seconds_of(fields["time"])
    return TaskFailure(
        service_id=fields["service.id"], phone=phone, at=at, ago=now - at, error=fields["error"]
    )


def unresolved_services(
    running: SwarmSnapshot, reports: Mapping[str, TaskReport]
) -> Iterator[Problem]:
    """Yields the running services whose name does not resolve correctly on some phone."""
    for service in running.services:
        tasks = running.of(service.name)
        right = {
            *service.addresses,
            *(address for task in tasks for address in task.addresses.values()),
        }
        oldest = min((task.since for task in tasks if task.state == "running"), default=0.0)
        phones = [
            phone
            for phone, report in reports.items()
            if service.name in report.addresses
            and not report.addresses[service.name] & right
            and report.now - oldest > DNS_PROPAGATION_SECONDS
        ]
        if phones:
            # If most phones cannot resolve the name, the service's own phone fails to announce it.
            most = 2 * len(phones) > sum(
                service.name in report.addresses for report in reports.values()
            )
            reboot = hint("drill-reboot", phone=running.phone_of(tasks[0]) if most else phones[0])
            yield Problem(
                kind="name-lost",
                subject=service.name,
                message=f"the name {service.name} does not resolve on {', '.join(phones)}; if "
                f"this does not change in three minutes, run `{reboot}`",
            )


def unhealthy_services(reports: Mapping[str, TaskReport]) -> Iterator[Problem]:
    """Yields the services with a task that has turned unhealthy, but is not replaced."""
    for name, phone in {service: at for at in reports for service in reports[at].unhealthy}.items():
        text = f"{name} fails its health check on {phone}; run `{hint('restart', service=name)}`"
        yield Problem(kind="service-unhealthy", subject=name, message=text)


def endangered_data(
    running: SwarmSnapshot, reports: Mapping[str, TaskReport], stacks: Collection[str]
) -> Iterator[Problem]:
    """Yields the services of ``stacks`` whose only task has files in an anonymous volume."""
    services = {
        service.name
        for service in running.services
        if service.stack in stacks and service.keeps_image_volumes
    }
    for data in (data for report in reports.values() for data in report.unnamed):
        if data.service in services:
            yield Problem(
                kind="data-unnamed", subject=data.service, message=unnamed_data.advice(data)
            )
