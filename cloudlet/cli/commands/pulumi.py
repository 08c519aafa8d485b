import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.report import event_log
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.run import pulumi


@command(Section.TOOLS, context_settings=options.PASS_ON, add_help_option=False)
@click.argument("arguments", nargs=-1)
def run(arguments: tuple[str, ...]) -> None:
    """Run Pulumi with the lab's engine, state and passphrase."""
    prepare.folder()
    if not current_layout().report.is_file():
        prepare.pulumi()
    pulumi(current_layout(), event_log.logged(arguments))
