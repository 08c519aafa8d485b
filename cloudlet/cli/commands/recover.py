from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.swarm.recover import recover


@command(Section.PHONES)
@options.phone
@options.yes
@options.stack
def run(phone: str, yes: bool, stack: str) -> None:
    """If the quorum is lost, let one manager continue alone."""
    recover(prepare.lab(stack, phone=phone), phone, echo, yes=yes)
