from cloudlet.cli import options, power
from cloudlet.cli.root import Section, command


@command(Section.PHONES)
@options.phone
@options.stack
def run(phone: str, stack: str) -> None:
    """Switch a simulated phone on again."""
    power.switch(stack, phone, "on")
