from contextlib import suppress

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.services import forward


@command(Section.APPLICATIONS)
@daily_options.service(port="8888")
@click.argument("port", type=daily_options.ports, metavar="[LOCAL:]PORT")
@daily_options.phone
@options.stack
def run(service: str, port: str, phone: str, stack: str) -> None:
    """Open a TCP port of a service at 127.0.0.1, until Ctrl-C.

    The service need not publish PORT. The local port is LOCAL; the default is PORT, if it is free.
    """
    local, _, inside = port.rpartition(":")
    ports = int(local) if local else None, int(inside)
    with suppress(KeyboardInterrupt):
        forward.serve(prepare.reach(stack, phone=phone), service, ports, phone, echo)
