"""What `up --unattended` and `update --unattended` share: their checks, and their exit code."""

import os
import sys
from contextlib import suppress
from functools import partial

from cloudlet import lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.cli.root import echo
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.history import amending
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import obstacles, unfinished_down
from cloudlet.operations.recorded import not_up
from cloudlet.operations.updates import outages, running_lab, unattended
from cloudlet.pulumi_run.process import SIGNALLED
from cloudlet.terminal.printing import say
from components.base.errors import CloudletError
from components.dynamic.lab_lock import LabBusyError
from components.history.record import Result
from components.project.hints import option_hint
from components.remote.swarm_api import NoManagerError
from components.state.saved_state import UnreadableStateError

_PASSING = (LabBusyError, NoManagerError, RegistryOutageError, UnreadableStateError)


def refuse_options(**given: object) -> None:
    """Raises OperationError if the user has given one of these options, which overrule a check."""
    if names := [name for name, value in given.items() if value]:
        raise OperationError(
            f"{option_hint('unattended')} leaves each decision to a person, so it does not go with "
            f"{option_hint(names[0]).removesuffix('=1')}; remove one of the two"
        )


def run(stack: str, *, releases: bool, app: str = "", seconds: float | None, verbose: bool) -> int:
    """Deploys the files, or with the flag ``releases`` installs new releases. Returns the exit
    code, which is 75 if the same command may succeed later."""
    try:
        status = _run(stack, releases=releases, app=app, seconds=seconds, verbose=verbose)
    except CloudletError:
        if not releases:
            _record_failure(stack, Result.REFUSED)
        raise
    if status == 1 and not releases:
        _record_failure(stack, Result.FAILED)
    return status


def _record_failure(stack: str, result: Result) -> None:
    # The command has its own error, which may be the cause of this one.
    with suppress(CloudletError):
        amending.add_failure(prepare.stack(stack, check=False, secrets=False), result)


def _run(stack: str, *, releases: bool, app: str, seconds: float | None, verbose: bool) -> int:
    try:
        lab = prepare.lab(stack)
    except UnreadableStateError as error:
        return try_later(str(error))
    if not lab.swarm_id:
        raise OperationError(not_up(stack))
    if obstacle := obstacles.other_run(lab):
        return try_later(obstacle)
    unfinished_down.check(lab.stack)
    prepare.authority(lab.stack)
    questions.refuse_removals(lab.stack)
    if obstacle := obstacles.no_manager(lab):
        return try_later(obstacle)

    deploy = partial(lifecycle.deploy, stack, unattended=True, verbose=verbose)
    open_stack = partial(running_lab.locked, lab, deploy=deploy, echo=echo, seconds=seconds)
    try:
        if releases:
            failed, status = unattended.install_releases(lab, open_stack, echo, app), 0
        else:
            failed = unattended.install_edited_tags(lab, open_stack, echo)
            status = lifecycle.up(stack, unattended=True, verbose=verbose)
        amending.correct_held_back(lab)
        return _exit_code(lab, failed, status)
    except _PASSING as error:
        return try_later(str(error))


def _exit_code(lab: DeployedLab, failed: unattended.Failures, status: int) -> int:
    if status >= SIGNALLED or not (failed or status):
        return status
    for name in failed:
        say(f"{name} was not updated; the reason and the next step are above", file=sys.stderr)
    # An obstacle may have ended since it made an update fail.
    passing = [str(error) for error in failed.values() if isinstance(error, _PASSING)]
    obstacle = (
        "\n".join(passing)
        or obstacles.after_failure(lab)
        or outages.find(lab, lock.stacks_of(lab.configured).values())
    )
    return try_later(obstacle) if obstacle else 1


def try_later(obstacle: str) -> int:
    """Prints the obstacle, and returns the exit code for one that may pass."""
    say(f"{obstacle}\nThe same command may succeed later.", file=sys.stderr)
    return os.EX_TEMPFAIL
