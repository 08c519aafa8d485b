"""Prints the summary of `up`, and checks that the services run.

Pulumi compares its state only with the lab's configuration and compose files, so it misses a
service that has failed or was removed since the last `up`.
"""

import json
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import service_problems, task_reports
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import failed_tasks, running
from cloudlet.toolchain import terminal
from cloudlet.toolchain.layout import current_layout
from components.project.hints import hint
from components.remote import logins
from components.remote.parallel import query_all
from components.remote.ssh import Host, HostKeyError

from . import checked_lab, last_screen, stand_ins, summary
from .checked_lab import CheckedLab
from .summary import Row

TIMEOUT_SECONDS = 5.0
# Each `up` waits this long for a phone that is off.
_LOGIN_TIMEOUT_SECONDS = 3.0


def show(stack: PulumiStack, state: RecordedState) -> None:
    """Prints the lab's URLs and phones. Warnings come last, so that they stay on the screen."""
    try:
        lab = checked_lab.read(stack, state)
    except OperationError as error:
        check = partial(_unchecked, error)
    else:
        refuse_replaced_phones(lab)
        check = partial(warnings, lab)
    outputs = state.outputs
    whole = summary.of(outputs, stack.name)
    replaced = stand_ins.summary(current_layout(), stack.name)
    known = _remember(stack, str(outputs.get("swarmId")), last_screen.facts(whole, replaced))
    if terminal.is_live(sys.stdout):
        screen = shutil.get_terminal_size()
        lines = last_screen.lines(whole, replaced, check(), known, screen)
    else:
        print(*summary.summary(outputs, stack.name), sep="\n")
        lines = [*replaced, *check()]
    for line in lines:
        terminal.say(line)


def _remember(stack: PulumiStack, swarm: str, facts: Sequence[Row]) -> list[Row]:
    """Records what this summary says, and returns what the last one said about the same swarm.
    Pulumi's state cannot tell, because a failed `up` changes it without printing a summary."""
    file = stack.file.parent / ".cloudlet" / f"{stack.name}-summary.json"
    known: list[Row] = []
    # Without the file, `up` only prints more.
    with suppress(OSError, ValueError, LookupError, TypeError):
        known = [tuple(row) for row in json.loads(file.read_bytes())[swarm]]
    with suppress(OSError):
        file.parent.mkdir(exist_ok=True)
        file.write_text(json.dumps({swarm: facts}), "utf-8")
    return known


def refuse_replaced_phones(lab: CheckedLab) -> None:
    """Raises OperationError if a phone has a different host key, as after it was flashed again.

    Pulumi contacts only phones that need a change. Unlike a phone that is off, a blank one never
    returns to the swarm by itself.
    """
    answers = query_all(_log_in, lab.hosts, _LOGIN_TIMEOUT_SECONDS).values()
    if replaced := [str(answer) for answer in answers if isinstance(answer, HostKeyError)]:
        raise OperationError("\n".join(replaced))


def _log_in(host: Host) -> None:
    # Not only a handshake, because sshd penalizes clients that leave without a login.
    with logins.connect(host):
        pass


def warnings(lab: CheckedLab) -> list[str]:
    """Returns warnings about services that do not run. A failed query is only a warning, too."""
    if not lab.recorded.stacks:
        return []
    try:
        _, snapshot = running.ask_manager(lab.managers, TIMEOUT_SECONDS, phones=lab.hosts)
        if not any(service_problems.of_services(snapshot, lab.recorded)):
            return []
        # Only the phones have the tasks' errors, and a healthy lab should not wait for their logs.
        failures = task_reports.failures(task_reports.collect(lab.hosts, snapshot), snapshot)
        snapshot = failed_tasks.with_causes(lab.hosts, snapshot, failed_tasks.newest(snapshot))
        lines = [
            problem.message
            for problem in service_problems.of_services(snapshot, lab.recorded, failures)
        ]
    except OperationError as error:
        return _unchecked(error)
    return _as_warnings(*lines)


def _unchecked(error: OperationError) -> list[str]:
    return _as_warnings(f"cloudlet cannot check the services: {error}")


def _as_warnings(*lines: str) -> list[str]:
    more = f"`{hint('status')}` checks the whole lab."
    return ["", *(f"warning: {line}" for line in lines), more]
