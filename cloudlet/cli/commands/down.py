from cloudlet import lifecycle
from cloudlet.cli import options, prepare, questions
from cloudlet.cli.root import Section, command
from cloudlet.toolchain.layout import current_layout


@command(Section.LAB)
@options.yes
@options.stack
def run(yes: bool, stack: str) -> int:
    """Remove what `up` made, simulated phones too."""
    has_state = lifecycle.has_state(current_layout())
    prepared = prepare.stack(stack, install=has_state)
    if has_state:
        questions.before_down(prepared, yes=yes)
    return lifecycle.down(current_layout(), stack)
