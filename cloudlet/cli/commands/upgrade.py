import click

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.phones.reboot import TIMEOUT_SECONDS
lazy from cloudlet.operations.phones.upgrade import upgrade


@command(Section.PHONES)
@click.argument("phone", default="", shell_complete=completers.phones)
@options.seconds
@options.yes
@options.stack
def run(phone: str, seconds: float | None, yes: bool, stack: str) -> None:
    """Upgrade the system packages, one phone at a time.

    The command first drains the phone: it moves all tasks off that phone.
    """
    done = upgrade(
        prepare.lab(stack, phone=phone), phone, echo, seconds=seconds or TIMEOUT_SECONDS, yes=yes
    )
    newest = f"{phone} has" if phone else "all phones have"
    print(f"upgraded {', '.join(done)}" if done else f"{newest} the newest packages")
