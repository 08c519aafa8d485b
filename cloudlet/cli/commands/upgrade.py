import click

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.cli import unattended as checks
lazy from cloudlet.operations.phones import pending, unattended_upgrade
lazy from cloudlet.operations.phones.reboot import TIMEOUT_SECONDS
lazy from cloudlet.operations.phones.upgrade import upgrade


@command(Section.PHONES)
@click.argument("phone", default="", shell_complete=completers.phones)
@click.option("--list", "show", is_flag=True, help="Only list the pending updates.")
@click.option(
    "--unattended",
    is_flag=True,
    help="Ask nothing, and begin only in a healthy lab. Exit code 75 means: try again later.",
)
@options.seconds
@options.yes
@options.stack
def run(
    phone: str, show: bool, unattended: bool, seconds: float | None, yes: bool, stack: str
) -> int:
    """Upgrade the system packages, one phone at a time.

    The command first drains the phone: it moves all tasks off that phone.
    """
    if show:
        pending.show(prepare.reach(stack, phone=phone), phone, echo)
        return 0
    if unattended:
        checks.refuse_options(yes=yes)
    lab, seconds = prepare.lab(stack, phone=phone), seconds or TIMEOUT_SECONDS
    if unattended:
        try:
            done = unattended_upgrade.run(lab, phone, echo, seconds=seconds)
        except unattended_upgrade.NotNowError as error:
            return checks.try_later(str(error))
    else:
        done = upgrade(lab, phone, echo, seconds=seconds, yes=yes)
    newest = f"{phone} has" if phone else "all phones have"
    print(f"upgraded {', '.join(done)}" if done else f"{newest} the newest packages")
    return 0
