"""What the commands `stop` and `start` share."""

from cloudlet import lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.root import echo
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.process import SIGNALLED
from components.project.hints import hint
from components.project.layout import current_layout
lazy from cloudlet.operations import labs
lazy from cloudlet.operations.configuration.stopped import set_stopped
lazy from cloudlet.operations.services import direct_stop
lazy from cloudlet.operations.updates.running_lab import exclusively

# No run of Pulumi has this exit code.
_DECLINED = -1


def set_and_deploy(stack: str, app: str, *, stopped: bool, yes: bool, verbose: bool) -> int:
    """Writes the application's key ``stopped`` into the lab's file, and deploys only it."""
    prepared = prepare.stack(stack)
    set_stopped(prepared, app, current_layout().root, echo, stopped=stopped)
    prepare.deployment(prepared)
    status = lifecycle.deploy(stack, app=app, yes=yes, verbose=verbose, if_declined=_DECLINED)
    if status == _DECLINED:
        return 1
    if stopped and 0 < status < SIGNALLED and _stop_directly(prepared, app):
        echo(f"{app} is stopped all the same. Its other edits wait for `{hint('up')}`")
        return 0
    return status


def _stop_directly(stack: PulumiStack, app: str) -> bool:
    lab = labs.open_lab(stack)
    if not lab.swarm_id:
        # The deployment has said that the lab is not up.
        return False
    with exclusively(lab, echo), lab.manager() as manager:
        return direct_stop.stop(manager, app, echo)
