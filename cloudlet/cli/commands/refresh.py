import click

from cloudlet import lifecycle
from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command


@command(Section.LAB)
@click.argument("then", type=click.Choice(["up"]), required=False, metavar="[up]")
@click.option("--before-up", is_flag=True, hidden=True, help="For make, which runs `up` itself.")
@options.stack
def run(then: str | None, before_up: bool, stack: str) -> int:
    """Show what somebody changed on the phones by hand.

    `refresh up` then repairs it, even if something could not be read.
    """
    prepare.stack(stack)
    status = lifecycle.refresh(stack, before_up=before_up or bool(then))
    return lifecycle.up(stack) if then and not status else status
