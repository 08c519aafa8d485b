import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.failover.switchover import fail_over


@command(Section.DATA)
@click.argument("app", callback=options.not_empty("a stack with failover", app="notes"))
@options.yes
@options.stack
def run(app: str, yes: bool, stack: str) -> None:
    """Switch a stack with failover to its standby phone."""
    fail_over(prepare.lab(stack, app=app), app, echo, yes=yes)
