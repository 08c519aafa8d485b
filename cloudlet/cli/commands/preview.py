from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.report import event_log
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.run import pulumi
from components.project.hints import DEFAULT_STACK


@command(Section.LAB)
@options.stack
def run(stack: str) -> None:
    """Show what `up` would change; reaches no phone.

    A `Drain` in the plan drains no phone. It stops one service before that service is deleted.
    """
    prepare.stack(stack, create=stack == DEFAULT_STACK)
    pulumi(current_layout(), event_log.logged(("preview", "--stack", stack, "--suppress-progress")))
