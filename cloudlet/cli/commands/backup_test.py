from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.DATA)
@options.stack
def run(stack: str) -> None:
    """Check that the newest scheduled copies can be restored."""
    from cloudlet.operations.volumes import copies

    copies.check(prepare.lab(stack), echo)
