"""Offers `update` at a terminal, when `up` has held a stack whose new tag would meet its data."""

from functools import partial

from cloudlet import lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.root import echo
from cloudlet.operations.prompts import agrees
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.terminal import plain


def offer(question: str, *, stack: str, seconds: float | None = None, verbose: bool) -> bool:
    """Updates the stacks for which the program's ``question`` advises that, if the user agrees.
    Returns whether the user did. Raises OperationError if an update fails."""
    from cloudlet.operations.configuration import lock
    from cloudlet.operations.configuration.stopped import set_stopped
    from cloudlet.operations.updates import running_lab, update
    from components.services import stack_order
    from components.volumes.version_messages import is_update_offered

    if not is_update_offered(question):
        return False
    lab = prepare.lab(stack)
    order = stack_order.arrange(lock.stacks_of(lab.configured)).order
    names = [name for name in order if is_update_offered(question, name)]
    echo(plain(question))
    if not agrees(f"Update {', '.join(names)} now, with a backup?"):
        return False
    deploy = partial(lifecycle.deploy, stack, verbose=verbose)
    for name in names:
        try:
            with running_lab.locked(lab, name, deploy, echo, seconds) as app:
                update.update(app, yes=False)
        finally:
            # The trial has started the stack.
            if lab.configured.stacks[name].stopped:
                set_stopped(lab.stack, name, current_layout().root, echo, stopped=True)
    return True
