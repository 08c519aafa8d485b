from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations import labs
lazy from cloudlet.operations.configuration import lock


@command(Section.APPLICATIONS)
@options.stack
def run(stack: str) -> None:
    """Record the exact version of each image in the lock file."""
    chosen = prepare.stack(stack)
    lock.lock(chosen, labs.configured(chosen), echo)
