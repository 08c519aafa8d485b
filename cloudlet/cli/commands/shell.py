import sys

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.errors import OperationError
from components.project.program_terms import phone_setting
lazy from cloudlet.operations.phones import ssh_command
lazy from cloudlet.operations.recorded import not_up


@command(Section.PHONES)
@options.phone
@click.argument("cmd", nargs=-1, metavar="[-- COMMAND]")
@options.stack
def run(phone: str, cmd: tuple[str, ...], stack: str) -> None:
    """Open a shell on a phone, or run a command there."""
    lab = prepare.lab(stack, phone=phone)
    host = lab.host(phone)
    if not host.host_key and not lab.swarm_id:
        key = phone_setting(phone, "hostKey")
        raise OperationError(f"{not_up(lab.stack.name)}. Until then, a shell needs {key}")
    ssh_command.exec_ssh(host, cmd, terminal=sys.stdin.isatty())
