from cloudlet import lifecycle
from cloudlet.cli import options, prepare, questions
from cloudlet.cli.root import Section, command
from components.project.hints import DEFAULT_STACK


@command(Section.LAB)
@options.yes
@options.stack
def run(yes: bool, stack: str) -> int:
    """Start the lab, or change it, as its file says."""
    prepared = prepare.stack(stack, create=stack == DEFAULT_STACK)
    prepare.authority(prepared)
    questions.before_up(prepared, yes=yes)
    return lifecycle.up(stack)
