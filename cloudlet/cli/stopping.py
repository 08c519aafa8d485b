"""What the commands `stop` and `start` share."""

from cloudlet import lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.cli.root import echo
from components.project.layout import current_layout
lazy from cloudlet.operations.configuration.stopped import set_stopped


def set_and_deploy(stack: str, app: str, *, stopped: bool, yes: bool, verbose: bool) -> int:
    """Writes the application's key ``stopped`` into the lab's file, and runs `up`."""
    prepared = prepare.stack(stack)
    set_stopped(prepared, app, current_layout().root, echo, stopped=stopped)
    prepare.deployment(prepared)
    questions.before_up(prepared, yes=yes)
    return lifecycle.deploy(stack, yes=yes, verbose=verbose)
