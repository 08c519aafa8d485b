import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.PHONES)
@options.phone
@click.option("--cable", metavar="ADDRESS", help="The phone's address there. Default: 172.16.42.1.")
@options.yes
@options.stack
def run(phone: str, cable: str | None, yes: bool, stack: str) -> None:
    """Make the first contact with a phone over its USB cable."""
    from cloudlet.operations.adopt import CABLE, adopt

    adopt(prepare.stack(stack), phone, cable or CABLE, echo, yes=yes)
