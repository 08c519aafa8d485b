import click

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.volumes.delete import delete


@command(Section.DATA)
@click.argument("volume", callback=options.not_empty("a volume", volume="notes_data"))
@click.argument("phone", default="", shell_complete=completers.phones)
@options.yes
@options.stack
def run(volume: str, phone: str, yes: bool, stack: str) -> None:
    """Delete an unused volume, or replaced data that cloudlet kept.

    The command first lists what it will delete. With PHONE, it deletes only the copy on that phone.
    """
    delete(prepare.lab(stack, phone=phone), volume, phone, echo, yes=yes)
