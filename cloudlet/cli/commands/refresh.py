import click

from cloudlet import lifecycle
from cloudlet.cli import options, prepare, questions
from cloudlet.cli.root import Section, command


@command(Section.LAB)
@click.argument("then", type=click.Choice(["up"]), required=False, metavar="[up]")
@click.option("--before-up", is_flag=True, hidden=True, help="For make, which runs `up` itself.")
@options.force
@options.yes
@options.stack
def run(then: str | None, before_up: bool, force: str, yes: bool, stack: str) -> int:
    """Show what somebody changed on the phones by hand.

    `refresh up` then repairs it, even if something could not be read.
    """
    prepared = prepare.stack(stack)
    status = lifecycle.refresh(stack, before_up=before_up or bool(then))
    if status or not then:
        return status
    prepare.authority(prepared)
    questions.force(prepared, force)
    questions.before_up(prepared, yes=yes)
    return lifecycle.up(stack, yes=yes)
