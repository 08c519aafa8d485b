"""Prints the summary of `up`, and the result of its last check."""

import json
import os
import shutil
import sys
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState
from cloudlet.terminal import printing
from components.history.origin import FOLLOWING
from components.project.layout import current_layout
from components.remote import logins
from components.remote.parallel import query_all
from components.remote.ssh import Host, HostKeyError
from components.state.storage import DeployedCopies
lazy from cloudlet.operations import labs
lazy from cloudlet.operations.backup import unsaved

from . import checked_lab, last_check, last_screen, stand_ins, summary
from .checked_lab import CheckedLab
from .summary import Row

# Each `up` waits this long for a phone that is off.
_LOGIN_TIMEOUT_SECONDS = 3.0


def show(stack: PulumiStack, state: RecordedState, only: Collection[str] = ()) -> int:
    """Prints the lab's URLs and phones, and returns the exit code of `up`. Problems come last, so
    that they stay on the screen. If ``only`` names stacks, those of the others are warnings."""
    reminder: list[str] = []
    try:
        lab = checked_lab.read(stack, state)
    except OperationError as error:
        check = partial(last_check.unchecked, error)
    else:
        refuse_replaced_phones(lab)
        check = partial(last_check.run, lab, only)
        reminder = _ask_for_copy(stack, lab, state)
    outputs = state.outputs
    whole = summary.of(outputs, stack.name)
    replaced = stand_ins.summary(current_layout(), stack.name)
    facts = last_screen.facts(whole, replaced)
    known = _remember(stack, str(outputs.get("swarmId")), facts)
    if printing.is_live(sys.stdout):
        screen = shutil.get_terminal_size()
        result = check()
        lines = last_screen.lines(whole, replaced, [*reminder, *result.lines], known, screen)
    elif os.environ.get(FOLLOWING) and known == facts:
        result = check()
        lines = result.lines
    else:
        print(*summary.summary(outputs, stack.name), sep="\n")
        result = check()
        lines = [*replaced, *reminder, *result.lines]
    for line in lines:
        printing.say(line)
    return 1 if result.errors else 0


def _ask_for_copy(stack: PulumiStack, lab: CheckedLab, state: RecordedState) -> list[str]:
    """Returns the lines to print if the data of a lab's only phone has no copy elsewhere."""
    # Only such a lab waits for its configuration to load.
    if len(lab.hosts) != 1 or not DeployedCopies.all(state.resources):
        return []
    # The deployment has succeeded, and `status` reports a configuration that does not load.
    with suppress(OperationError):
        if lines := [*unsaved.reminder(labs.open_without_secrets(stack, state), time.time())]:
            return ["", *lines]
    return []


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
