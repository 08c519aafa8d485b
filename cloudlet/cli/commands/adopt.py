import click

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from components.project.hints import hint, option_hint
lazy from cloudlet.operations.phones.adopt import CABLE, adopt
lazy from cloudlet.operations.phones.adopt_all import adopt_all


@command(Section.PHONES)
@click.argument("phone", required=False, shell_complete=completers.phones)
@click.option("--all", "every", is_flag=True, help="Adopt and name all phones on USB.")
@click.option("--cable", metavar="ADDRESS", help="The phone's address there. Default: 172.16.42.1.")
@options.yes
@options.stack
def run(phone: str | None, every: bool, cable: str | None, yes: bool, stack: str) -> None:
    """Set up SSH and wifi on one new phone, or on all, over USB."""
    if every and (phone or cable):
        extra = option_hint("phone", phone) if phone else option_hint("usb", cable or "")
        raise click.UsageError(f"{option_hint('all')} finds the phones itself; leave out {extra}")
    if every:
        adopt_all(prepare.stack(stack), echo, yes=yes)
    elif phone:
        adopt(prepare.stack(stack), phone, cable or CABLE, echo, yes=yes)
    else:
        advice = (
            f"name a phone, as in `{hint('adopt', phone='phone-2')}`, or run "
            f"`{hint('adopt', all=True)}`"
        )
        # make passes an empty argument for an unset variable.
        raise click.UsageError(advice) if phone is None else OperationError(advice)
