from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.monitoring import alert_test


@command(Section.LAB)
@options.stack
def run(stack: str) -> None:
    """Send a test alert, and check that its destination accepts it.

    The phones send it, as they send a real one.
    """
    alert_test.send(prepare.reach(stack), echo)
