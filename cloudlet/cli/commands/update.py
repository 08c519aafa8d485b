from functools import partial

import click

from cloudlet import lifecycle
from cloudlet.cli import completers, options, prepare, questions
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from components.compose.identifiers import PROXY_STACKS
from components.project.hints import hint, option_hint
from components.project.own_program import is_own_program


@command(Section.APPLICATIONS)
@click.argument("app", default="", shell_complete=completers.stacks)
@click.option("--undo", is_flag=True, help="Roll back APP's last update, including its data.")
@click.option("--keep-data", is_flag=True, help="With --undo: roll back only the images.")
@click.option(
    "--service",
    default="",
    metavar="SERVICE",
    help="With --undo: roll APP back to before this service's last update.",
)
@click.option("--keep", is_flag=True, help="Write APP's installed versions into the lock file.")
@click.option(
    "--unattended", is_flag=True, help="Install new releases of the stacks that have autoUpdate."
)
@options.trial_seconds
@options.yes
@options.verbose
@options.stack
def run(  # noqa: PLR0913  one for each option
    *,
    app: str,
    undo: bool,
    keep_data: bool,
    service: str,
    keep: bool,
    unattended: bool,
    seconds: float | None,
    yes: bool,
    verbose: bool,
    stack: str,
) -> int:
    """List newer images, or update APP. A failed update is rolled back, with its data."""
    from cloudlet.operations.history import amending
    from cloudlet.operations.updates import listing, running_lab, update
    from cloudlet.operations.updates import undo as undoing
    from cloudlet.operations.updates.keep import keep as keep_installed

    options.refuse_empty("service")
    if (keep_data or service) and not undo:
        option = (
            option_hint("keep_data") if keep_data else option_hint("service", service, "update")
        )
        raise OperationError(f"{option} needs {option_hint('undo')}")
    if unattended:
        from cloudlet.cli import unattended as unattended_run

        unattended_run.refuse_options(yes=yes, undo=undo, keep=keep)
        return unattended_run.run(stack, releases=True, app=app, seconds=seconds, verbose=verbose)
    if undo and keep:
        raise OperationError(f"write either {option_hint('undo')} or {option_hint('keep')}")
    if not app:
        if undo or keep:
            example = f"{hint('update', app='wiki')} {option_hint('undo' if undo else 'keep')}"
            raise OperationError(f"name a stack, as in `{example}`")
        return listing.show(prepare.lab(stack), echo)
    lab = prepare.lab(stack)
    if undo and (is_own_program() or app in lab.configured.program_stacks):
        if keep_data:
            raise OperationError(
                f"{app} is a Stack of your program, without a lock file. To go back with today's "
                f"data, take the edit of its files back, and run `{hint('up')}`"
            )
        with running_lab.exclusively(lab, echo):
            undoing.undo_in_program(
                running_lab.RunningStack(lab=lab, stack=app, echo=echo), yes=yes, service=service
            )
        return 0
    prepare.deployment(lab.stack)
    if app in PROXY_STACKS:
        # Only the proxy's update deploys the whole lab.
        questions.before_up(lab.stack, yes=yes)
    deploy = partial(lifecycle.deploy, stack, app=app, yes=yes, verbose=verbose)
    with running_lab.locked(lab, app, deploy, echo, seconds) as opened:
        try:
            if keep:
                keep_installed(opened)
            elif undo:
                undoing.undo(opened, yes=yes, service=service, keeps_data=keep_data)
            else:
                update.update(opened, yes=yes)
        finally:
            amending.correct_held_back(lab)
    return 0
