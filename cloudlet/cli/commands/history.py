import sys

import click

from cloudlet.cli import completers, daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from cloudlet.terminal.printing import plain, say
from components.project.hints import hint, option_hint
lazy from cloudlet.operations.history import listing
lazy from components.history import store


@command(Section.LAB)
@click.argument("app", default="", shell_complete=completers.stacks)
@click.option("--back", metavar="ID", default="", help="Print the steps back to this entry.")
@daily_options.as_json
@daily_options.wide
@options.stack
def run(app: str, back: str, as_json: bool, wide: bool, stack: str) -> None:
    """List who has deployed which commit, to the lab or to APP."""
    if back and (app or as_json):
        raise OperationError(
            f"{option_hint('back', back)} prints steps for the whole lab, as text; write only "
            f"`{hint('history', back=back, stack=stack)}`"
        )
    reading = store.read(prepare.reach(stack).managers)
    if reading.doubt and not reading.history.runs:
        raise OperationError(f"{reading.doubt}; `{hint('status')}` shows why")
    if reading.doubt:
        say(f"warning: {reading.doubt}, so the last runs may be missing", file=sys.stderr)
    if back:
        echo(plain("\n".join(listing.steps_back(reading.history, back))))
    elif as_json:
        print(listing.as_json(reading, app))
    else:
        (print if wide else echo)(plain(listing.text(reading.history, app, wide=wide)))
