"""Checks at the end of `up` that the services run.

Pulumi compares its state only with the lab's configuration and compose files, so it misses a
service that has failed or was removed since the last `up`.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import service_problems, task_reports
from cloudlet.operations.problems import Problem
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import failed_tasks, running
from cloudlet.operations.services.running import SwarmService, SwarmSnapshot
from components.base.polling import poll
from components.project.hints import hint

from .checked_lab import CheckedLab

TIMEOUT_SECONDS = 5.0
# A task may just be starting, as on a phone that has returned, or the managers may elect a leader.
SETTLE_TIMEOUT_SECONDS = 30.0
_SETTLE_POLL_SECONDS = 3.0
_PASSING_KINDS = ("service-lacks-tasks", "service-restarts")
# With any other problem, such as an image that was changed by hand, the service runs.
_FAILING_KINDS = (*_PASSING_KINDS, "service-missing", "service-scaled-down")


@dataclass(frozen=True, kw_only=True)
class CheckResult:
    """``errors`` make `up` fail. ``may_pass`` says that waiting may end all of them."""

    warnings: Sequence[str] = ()
    errors: Sequence[str] = ()
    may_pass: bool = False

    @property
    def lines(self) -> list[str]:
        lines = [f"warning: {text}" for text in self.warnings]
        lines += [f"error: {text}" for text in self.errors]
        return ["", *lines, f"`{hint('status')}` checks the whole lab."] if lines else []


def run(lab: CheckedLab, only: Collection[str] = ()) -> CheckResult:
    """Returns the services' problems, after a wait for those that may pass by themselves. If
    ``only`` names stacks, the problems of the others are no errors."""
    result = CheckResult()
    if not lab.recorded.stacks:
        return result
    for _ in poll(SETTLE_TIMEOUT_SECONDS, every=_SETTLE_POLL_SECONDS):
        try:
            result = _check(lab, only, has_seen_errors=bool(result.errors))
        except OperationError as error:
            result = unchecked(error)
        if not result.may_pass:
            break
    return result


def unchecked(error: OperationError) -> CheckResult:
    """Returns the result for a lab that cannot be asked, which is not known to run."""
    return CheckResult(errors=[f"cloudlet cannot check the services: {error}"], may_pass=True)


def _check(lab: CheckedLab, only: Collection[str], *, has_seen_errors: bool) -> CheckResult:
    _, snapshot = running.ask_manager(lab.managers, TIMEOUT_SECONDS, phones=lab.hosts)
    # To a manager, a service in a crash loop looks healthy during each task's short life.
    if not has_seen_errors and not any(service_problems.of_services(snapshot, lab.recorded)):
        return CheckResult()
    # Only the phones have the tasks' errors, and a healthy lab should not wait for their logs.
    failures = task_reports.failures(task_reports.collect(lab.hosts, snapshot), snapshot)
    snapshot = failed_tasks.with_causes(lab.hosts, snapshot, failed_tasks.newest(snapshot))
    problems = list(service_problems.of_services(snapshot, lab.recorded, failures))
    errors = [problem for problem in problems if _is_error(problem, snapshot, lab.recorded)]
    if only:
        errors = [problem for problem in errors if lab.recorded.stacks[problem.subject] in only]
    return CheckResult(
        warnings=[problem.message for problem in problems if problem not in errors],
        errors=[problem.message for problem in errors],
        may_pass=bool(errors) and all(problem.kind in _PASSING_KINDS for problem in errors),
    )


def _is_error(problem: Problem, snapshot: SwarmSnapshot, recorded: RecordedState) -> bool:
    """Returns whether a service of the lab does not run, for any reason but a phone that is off
    or drained. The owner drains a phone to maintain it, and knows that its services stop."""
    if problem.kind not in _FAILING_KINDS or problem.subject not in recorded.stacks:
        return False
    if problem.kind not in _PASSING_KINDS:
        return True
    # A service may also fail because its database's phone is off.
    stack = recorded.stacks[problem.subject]
    neighbours = (item for item in snapshot.services if recorded.stacks.get(item.name) == stack)
    return not any(_waits_for_phone(service, snapshot) for service in neighbours)


def _waits_for_phone(service: SwarmService, snapshot: SwarmSnapshot) -> bool:
    off = {
        node.id
        for node in snapshot.nodes
        if node.joined and (node.state != "ready" or node.availability == "drain")
    }
    if not off or service.running >= service.wanted:
        return False
    if any(task.state == "pending" or task.node in off for task in snapshot.of(service.name)):
        return True
    # A restart policy may keep Swarm from replacing a task that has lost its phone.
    lost = (task for task in snapshot.other_tasks if task.service == service.name)
    return service.given_up and any(task.node in off for task in lost)
