"""Collects the status of the whole lab, and finds its problems."""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, partial

from cloudlet.operations.backup import backup_status, unsaved
from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover import standbys
from cloudlet.operations.history import verdict
from cloudlet.operations.labs import DeployedLab, RecordedLab
from cloudlet.operations.lifecycle.summary import forward_hint
from cloudlet.operations.problems import Problem
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.operations.recorded import RecordedState, not_up
from cloudlet.operations.services import failed_tasks, foreign, one_off_place, running
from cloudlet.operations.services.running import SwarmSnapshot
from cloudlet.operations.updates.problems import failed, unfinished
from cloudlet.operations.volumes import conflicts
from components.history import store
from components.history.record import History
from components.project.hints import hint
from components.project.selection import SIMULATED_NETWORKS
from components.remote.parallel import in_background
from components.remote.ssh import PhoneError
from components.state.phones import DeployedPhone
from components.storage.backups.backup_lineage import Comparison
from components.storage.failover.standby import Protected

from . import (
    charge_limits,
    folder_notes,
    https_status,
    job_problems,
    package_problems,
    page_problems,
    phone_problems,
    service_problems,
    status,
    task_reports,
)
from .task_reports import TaskReport

# The problems of a service that can keep the pages of its stack from answering.
_OUTAGES = (
    "service-missing",
    "service-lacks-tasks",
    "service-restarts",
    "service-scaled-down",
    "service-unhealthy",
    "name-lost",
)


@dataclass(frozen=True, kw_only=True)
class HealthReport:
    """Everything that `status` has collected. The secrets in ``lab`` are placeholders.

    ``running`` has the swarm's services; ``None`` if no manager answers. ``reports`` has each
    phone's failed tasks and DNS results. ``pages`` maps the title of each service's web UI to its
    error, or to "". ``copied`` describes each volume's newest scheduled backup. If none leaves
    its phone, ``saved`` has the time of each volume's last backup file.
    """

    lab: DeployedLab
    recorded: RecordedState
    cluster: status.ClusterStatus
    running: SwarmSnapshot | None
    reports: Mapping[str, TaskReport | PhoneError]
    pages: Mapping[str, str]
    copied: Sequence[backup_status.LastCopy]
    protected: Mapping[str, Protected] = frozendict()
    in_doubt: Sequence[Problem] = ()
    compared: Sequence[Comparison] = ()
    unknown_copies: Sequence[str] = ()
    folder_notes: Sequence[str] = ()
    saved: Mapping[str, int] = frozendict()
    deployments: store.RecordReading | None = None

    @property
    def history(self) -> History | None:
        """The record of deployments; None if it cannot be read, or may be outdated."""
        return self.deployments.history if self.deployments and not self.deployments.doubt else None

    @cached_property
    def answered(self) -> dict[str, TaskReport]:
        return _answered(self.reports)

    @cached_property
    def service_faults(self) -> list[Problem]:
        """The services' problems, which the checks of names and pages need, too."""
        return [*_services(self)]

    @cached_property
    def name_faults(self) -> list[Problem]:
        """The problems of service names that do not resolve."""
        return [*_dns(self)]

    @property
    def repairs(self) -> list[tuple[int, str, str]]:
        """The time, phone and reason of each Docker restart by a watchdog in the last day."""
        surveys = self.cluster.surveys.items()
        return sorted((at, name, why) for name, survey in surveys for at, why in survey.repairs)


def collect(lab: RecordedLab) -> HealthReport:
    """Queries phones, managers and URLs in parallel. Only reachable managers get a long timeout."""
    seen = _collect(lab)
    return _collect(lab) if status.await_new_leader(seen.cluster, lab.managers) else seen


def _collect(lab: RecordedLab) -> HealthReport:
    swarm = in_background(partial(_swarm, lab))
    pages = in_background(partial(page_problems.probe_pages, lab))
    kept = in_background(
        lambda: backup_status.collect_reports(lab) if lab.configured.backup else {}
    )
    saved = in_background(partial(unsaved.collect, lab))
    protected = in_background(partial(standbys.collect, lab))
    in_doubt = in_background(partial(conflicts.collect, lab, lab.recorded.volumes))
    deployments = in_background(partial(store.read, lab.managers))
    cluster = status.collect(list(lab.hosts.values()), lab.managers)
    unknown: Mapping[str, TaskReport | PhoneError] = {}
    snapshot, reports = (None, unknown) if cluster.nodes is None else swarm()
    homes: Mapping[str, Sequence[str]] = lab.recorded.volumes.get("homes") or {}
    copied = backup_status.newest(kept(), lab.hosts)
    return HealthReport(
        lab=lab,
        recorded=lab.recorded,
        cluster=cluster,
        running=snapshot,
        reports=reports,
        pages=pages(),
        copied=[*copied, *backup_status.without_backup(kept(), copied, homes)],
        protected=protected(),
        in_doubt=in_doubt(),
        compared=backup_status.comparisons(kept(), homes),
        unknown_copies=[*backup_status.unknown_on(lab, kept())],
        folder_notes=folder_notes.collect(lab.configured, lab.recorded, ROOT),
        saved=saved(),
        deployments=deployments(),
    )


def _swarm(lab: DeployedLab) -> tuple[SwarmSnapshot | None, Mapping[str, TaskReport | PhoneError]]:
    snapshot, reports = _ask_swarm(lab)
    answered = _answered(reports)
    # A silent phone would cost its timeout a second time.
    if snapshot is None or len(answered) < len(reports):
        return snapshot, reports
    if any(task_reports.unresolved_services(snapshot, answered)):
        # A task may have ended between the manager's answer and the lookup of its name.
        later, later_reports = _ask_swarm(lab)
        if later is not None:
            return later, later_reports
    return snapshot, reports


def _ask_swarm(
    lab: DeployedLab,
) -> tuple[SwarmSnapshot | None, Mapping[str, TaskReport | PhoneError]]:
    try:
        _, snapshot = running.ask_manager(
            lab.managers, status.SLOW_TIMEOUT_SECONDS, phones=lab.hosts
        )
    except OperationError:
        return None, {}
    reports = in_background(partial(task_reports.collect, lab.hosts, snapshot))
    return failed_tasks.with_causes(lab.hosts, snapshot, failed_tasks.newest(snapshot)), reports()


def _answered(reports: Mapping[str, TaskReport | PhoneError]) -> dict[str, TaskReport]:
    return {name: report for name, report in reports.items() if isinstance(report, TaskReport)}


def _phones(seen: HealthReport) -> Iterable[Problem]:
    configured = seen.lab.configured
    deployed = [phone.name for phone in DeployedPhone.all(seen.recorded.resources)]
    return phone_problems.problems(
        configured.phones, seen.cluster, configured.registry_phone, deployed
    )


def _services(seen: HealthReport) -> Iterator[Problem]:
    if seen.running is not None:
        failures = task_reports.failures(seen.reports, seen.running)
        yield from service_problems.of_stacks(
            seen.lab.configured.stacks, seen.running, seen.recorded
        )
        # The update's own problem says what to do.
        updating = {
            problem.subject for problem in _updates(seen) if problem.kind == "update-unfinished"
        }
        off = seen.cluster.out_of_service
        for problem in service_problems.of_services(seen.running, seen.recorded, failures, off):
            stack = seen.recorded.stacks.get(problem.subject)
            is_by_update = problem.kind in ("service-scaled-down", "service-image-changed")
            if not is_by_update or stack not in updating:
                yield problem
        yield from task_reports.unhealthy_services(seen.answered)
        stacks = seen.lab.configured.all_stacks
        yield from task_reports.endangered_data(seen.running, seen.answered, stacks)
        yield from foreign.unpinned_volumes(seen.running, seen.recorded)


def _updates(seen: HealthReport) -> list[Problem]:
    configured, snapshot = seen.lab.configured, seen.running or running.NOTHING
    open_updates = [*unfinished(configured, snapshot.updating, snapshot.service_objects)]
    stacks = {problem.subject for problem in open_updates}
    ended = failed(configured, snapshot.service_objects, seen.history and seen.history.held_back)
    return [*open_updates, *(problem for problem in ended if problem.subject not in stacks)]


def _deployments(seen: HealthReport) -> Iterator[Problem]:
    if seen.history and (problem := verdict.problem(seen.history)):
        yield problem
    # Managers that do not answer at all have their own problems.
    if seen.deployments and seen.deployments.doubt and seen.running is not None:
        text = f"{seen.deployments.doubt}; try again in a minute"
        yield Problem(kind="not-checked", subject="", message=text)


def _dns(seen: HealthReport) -> Iterable[Problem]:
    """Yields a problem for each service whose name does not resolve. Skips services that keep
    restarting or run only on unreachable phones, because the problem's advice, to reboot a phone,
    would not help them."""
    snapshot = seen.running or running.NOTHING
    unreachable = seen.cluster.phones.keys() - seen.cluster.surveys.keys()
    restarting = {
        fault.subject for fault in seen.service_faults if fault.kind == "service-restarts"
    }
    for problem in task_reports.unresolved_services(snapshot, seen.answered):
        reachable = {*map(snapshot.phone_of, snapshot.of(problem.subject))} - unreachable
        if reachable and problem.subject not in restarting:
            yield problem


def _pages(seen: HealthReport) -> Iterable[Problem]:
    if not any(seen.pages.values()):
        return ()
    snapshot, off = seen.running or running.NOTHING, seen.cluster.out_of_service
    stacks = {
        **seen.recorded.stacks,
        **{service.name: service.stack for service in snapshot.services},
    }
    faults = (*seen.service_faults, *seen.name_faults)
    broken = sorted({fault.subject for fault in faults if fault.kind in _OUTAGES})
    services = page_problems.services_by_page(seen.lab, snapshot)
    causes = {
        title: [subject for subject in broken if stacks.get(subject) == stack]
        for title, service in services.items()
        if (stack := stacks.get(service))
    }
    return page_problems.of_pages(
        seen.lab.pages, seen.pages, snapshot, off, causes, services=services
    )


def _copies(seen: HealthReport) -> Iterable[Problem]:
    yield from backup_status.behind(seen.compared)
    configured = seen.lab.configured
    yield from unsaved.problems(configured, seen.saved, time.time())
    if backup := configured.backup:
        yield from unsaved.on_own_disk(configured, seen.copied)
        yield from backup_status.problems(backup.every, seen.copied, time.time())
        yield from backup_status.with_old_password(seen.recorded.resources)


def _certificate(seen: HealthReport) -> Iterator[Problem]:
    for text in https_status.expiring(seen.lab.configured, seen.recorded.outputs):
        yield Problem(kind="certificate-expires", subject="", message=text)
    for phone, survey in seen.cluster.surveys.items():
        for text in https_status.not_renewed(phone, survey.certificate, time.time()):
            yield Problem(kind="certificate-expires", subject=phone, message=text)


def _unchecked(seen: HealthReport) -> Iterator[Problem]:
    """Yields a problem for each check that could not run, so that it does not count as passed."""
    if seen.running is None and seen.cluster.nodes is not None:
        text = "no manager can list the services; try again in a minute"
        yield Problem(kind="not-checked", subject="", message=text)
    for phone, report in seen.reports.items():
        if isinstance(report, PhoneError) and phone in seen.cluster.surveys:
            text = (
                f"the names and failed tasks on {phone} cannot be checked: {report}; "
                f"`{hint('refresh up')}` repairs the phone"
            )
            yield Problem(kind="not-checked", subject=phone, message=text)


# To report a new kind of problem in the text, the JSON and the page, add a function here.
CHECKS: Sequence[Callable[[HealthReport], Iterable[Problem]]] = (
    _phones,
    lambda seen: seen.in_doubt,
    _updates,
    lambda seen: seen.service_faults,
    lambda seen: job_problems.of_jobs(seen.running or running.NOTHING, time.time()),
    lambda seen: seen.name_faults,
    _pages,
    _copies,
    lambda seen: standbys.problems(seen.protected, seen.cluster.nodes or ()),
    _certificate,
    lambda seen: package_problems.problems(seen.cluster.surveys),
    _deployments,
    _unchecked,
)


def problems(seen: HealthReport) -> list[Problem]:
    """Returns all problems of the lab; empty if it is healthy."""
    found = [problem for check in CHECKS for problem in check(seen)]
    if seen.recorded.outputs:
        return found
    # No phone is in a swarm before `up` or after `down`. Otherwise the lab may run, and
    # only this computer lacks its state.
    cause = Problem(kind="not-up", subject="", message=not_up(seen.lab.stack.name))
    may_run = any(survey.swarm.node_id for survey in seen.cluster.surveys.values())
    return [cause, *found] if may_run else [cause]


def notes(seen: HealthReport) -> list[str]:
    """Returns notes about conditions that are worth knowing, but may be intended."""
    unmanaged = foreign.services(seen.running or running.NOTHING, seen.recorded)
    stopped = {
        service.stack
        for service in (seen.running or running.NOTHING).services
        if service.is_stopped
    }
    simulated = [
        name
        for name, phone in seen.lab.configured.phones.items()
        if phone.address.startswith(SIMULATED_NETWORKS)
    ]
    return [
        *(
            f"{stack} is stopped; `{hint('start', app=stack)}` starts it"
            for stack in sorted(stopped)
        ),
        *(
            f'the page "{title}" is closed to the network; `{forward_hint(page)}` opens it here'
            for title, page in seen.lab.closed_pages.items()
        ),
        *one_off_place.notes(seen.running or running.NOTHING),
        *foreign.note(service.name for service in unmanaged),
        *charge_limits.notes(seen.lab.configured.battery.ceiling, seen.cluster.surveys, simulated),
        *phone_problems.unproven_probes(seen.cluster),
        *package_problems.notes(seen.cluster.surveys),
        *(comparison.message() for comparison in seen.compared if not comparison.newer),
        *foreign.old_fillers(seen.running or running.NOTHING, seen.recorded),
        *seen.folder_notes,
        *unsaved.bind_mounts(
            seen.lab.configured, (seen.running or running.NOTHING).service_objects
        ),
        *backup_status.with_unknown_password(seen.recorded.resources),
        *backup_status.room_notes(seen.copied),
        *backup_status.shrink_warnings(seen.copied, time.time()),
        *(
            f"{time.ctime(at)}: {phone} restarted Docker, as {why}"
            for at, phone, why in seen.repairs
        ),
    ]
