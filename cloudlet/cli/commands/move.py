import click

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.labs import as_declared
lazy from cloudlet.operations.volumes.move import move

_BOTH = options.not_empty("a volume and a phone", volume="go_coffee_postgres", phone="phone-2")


@command(Section.DATA)
@click.argument("volume", callback=_BOTH)
@click.argument("phone", callback=_BOTH, shell_complete=completers.phones)
@click.option("--no-copy", is_flag=True, help="Use PHONE's existing copy, or start empty.")
@options.yes
@options.stack
def run(volume: str, phone: str, no_copy: bool, yes: bool, stack: str) -> None:
    """Move a volume with its services to a different phone."""
    move(
        as_declared(prepare.lab(stack, phone=phone)), volume, phone, echo, copy=not no_copy, yes=yes
    )
