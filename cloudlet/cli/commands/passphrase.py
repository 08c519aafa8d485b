import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.terminal.printing import say
from components.project.hints import option_hint


@command(Section.LAB)
@click.option("--forget", is_flag=True, help="Remove it from the keyring.")
@click.option("--change", is_flag=True, help="Ask for a new one, or read it from a pipe.")
@options.stack
def run(forget: bool, change: bool, stack: str) -> None:
    """Keep the lab's passphrase in the keyring, or change it."""
    if forget and change:
        raise OperationError(f"choose either {option_hint('forget')} or {option_hint('change')}")
    if change:
        say(passphrase.change(prepare.stack(stack)))
        return
    lab = prepare.stack(stack, install=False, secrets=False)
    say(passphrase.forget(lab) if forget else passphrase.keep(lab))
