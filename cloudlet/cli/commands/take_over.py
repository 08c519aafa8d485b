from cloudlet import lifecycle
from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.LAB)
@options.yes
@options.stack
def run(yes: bool, stack: str) -> int:
    """Replace an old state by one from the running lab, then `up`."""
    from cloudlet.operations.take_over import forget_state

    forget_state(prepare.lab(stack), echo, yes=yes)
    return lifecycle.up(stack)
