from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.phones.identify import identify


@command(Section.PHONES)
@options.phone
@options.stack
def run(phone: str, stack: str) -> None:
    """Make a phone show its name on its screen, blink and vibrate."""
    identify(prepare.lab(stack, phone=phone).host(phone), echo)
