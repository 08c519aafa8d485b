from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.APPLICATIONS)
@options.stack
def run(stack: str) -> None:
    """Record the exact version of each image in the lock file."""
    from cloudlet.operations import labs
    from cloudlet.operations.configuration import lock

    chosen = prepare.stack(stack)
    lock.lock(chosen, labs.configured(chosen), echo)
