from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.terminal.printing import say
lazy from cloudlet.operations.services import foreign_lookup
lazy from cloudlet.operations.volumes.listing import listing
lazy from components.remote.parallel import in_background


@command(Section.DATA)
@daily_options.wide
@options.stack
def run(wide: bool, stack: str) -> None:
    """List each copy of each volume, with its phone, size and age."""
    lab = prepare.lab(stack)
    # Runs in parallel, so that an unreachable manager's timeout does not add to the phones'.
    warnings = in_background(lambda: foreign_lookup.warnings(lab.stack))
    say("\n".join([listing(lab, wide=wide), *warnings()]))
