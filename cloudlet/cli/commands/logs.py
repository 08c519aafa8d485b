import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command
lazy from cloudlet.operations.services import logs


@command(Section.APPLICATIONS)
@daily_options.service(daily_options.services_and_stacks)
@click.option(
    "--since",
    type=daily_options.since,
    default="",
    metavar="TIME",
    help="Only newer lines: 10m, 2h, 1d or 2026-12-24T18:00.",
)
@click.option(
    "-n",
    "--tail",
    type=daily_options.tail,
    default="",
    metavar="N",
    help="How many old lines for each task, or `all`. Default: 100; all with --since.",
)
@click.option("--no-follow", is_flag=True, help="Exit after the old lines.")
@click.option("-t", "--timestamps", is_flag=True, help="Begin each line with its time.")
@click.option("-f", "--follow", is_flag=True, hidden=True, expose_value=False)
@options.stack
def run(service: str, since: str, tail: str, no_follow: bool, timestamps: bool, stack: str) -> int:
    """Print and follow the log of a service, or of a whole stack."""
    lab = prepare.reach(stack)
    return logs.show(
        lab, service, since=since, tail=tail, follow=not no_follow, timestamps=timestamps
    )
