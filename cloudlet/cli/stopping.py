"""What the commands `stop` and `start` share."""

from cloudlet import lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.root import echo
from components.project.layout import current_layout
lazy from cloudlet.operations.configuration.stopped import set_stopped


def set_and_deploy(stack: str, app: str, *, stopped: bool, yes: bool, verbose: bool) -> int:
    """Writes the application's key ``stopped`` into the lab's file, and deploys only it."""
    prepared = prepare.stack(stack)
    set_stopped(prepared, app, current_layout().root, echo, stopped=stopped)
    prepare.deployment(prepared)
    return lifecycle.deploy(stack, app=app, yes=yes, verbose=verbose)
