from cloudlet.cli import options, prepare, questions
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.phones import reboot


@command(Section.PHONES)
@options.phone
@options.seconds
@options.yes
@options.stack
def run(phone: str, seconds: float | None, yes: bool, stack: str) -> None:
    """Reboot a phone, and wait until it is back in the swarm.

    It asks before it reboots a real phone.
    """
    lab = prepare.lab(stack, phone=phone)
    lab.host(phone)  # refuses a phone that is not in the lab
    questions.before_reboot(lab.stack, phone, yes=yes)
    took = reboot.drill(lab, phone, echo, seconds or reboot.TIMEOUT_SECONDS)
    print(f"{phone} was back in the swarm {took:.0f} s after its reboot")
