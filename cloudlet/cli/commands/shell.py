import sys

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command


@command(Section.PHONES)
@options.phone
@click.argument("cmd", nargs=-1, metavar="[-- COMMAND]")
@options.stack
def run(phone: str, cmd: tuple[str, ...], stack: str) -> None:
    """Open a shell on a phone, or run a command there."""
    from cloudlet.operations.phones import ssh_command

    ssh_command.exec_ssh(
        prepare.lab(stack, phone=phone).host(phone), cmd, terminal=sys.stdin.isatty()
    )
