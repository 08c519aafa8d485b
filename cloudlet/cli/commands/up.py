import click

from cloudlet import lifecycle
from cloudlet.cli import daily_options, options, prepare, questions
from cloudlet.cli.root import Section, command
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.toolchain import lab_files
from cloudlet.toolchain.layout import current_layout
from components.project.hints import DEFAULT_STACK
from components.project.selection import is_simulated


@command(Section.LAB)
@click.option("--refresh", is_flag=True, hidden=True, help="For `make refresh up`.")
@options.force
@click.option(
    "--prune", metavar="VOLUME", default="", help="Remove the files that these mirrors have kept."
)
@click.option(
    "--renew",
    "-V",
    metavar="APP",
    default="",
    shell_complete=daily_options.services_and_stacks,
    help="Fill the anonymous volumes of these stacks or services from their images again.",
)
@click.option(
    "--unattended",
    is_flag=True,
    help="Answer no to every question, and do not try a version again that has failed.",
)
@options.trial_seconds
@options.yes
@options.verbose
@options.stack
def run(  # noqa: PLR0913  one for each option
    *,
    refresh: bool,
    force: str,
    prune: str,
    renew: str,
    unattended: bool,
    seconds: float | None,
    yes: bool,
    verbose: bool,
    stack: str,
) -> int:
    """Create or update the lab from its file."""
    if unattended:
        from cloudlet.cli import unattended as unattended_run

        unattended_run.refuse_options(
            yes=yes, force=force, prune=prune, renew=renew, refresh=refresh
        )
        return unattended_run.run(stack, releases=False, seconds=seconds, verbose=verbose)
    prepared = prepare.stack(stack, create=stack == DEFAULT_STACK, install=False)
    is_first = not current_layout().report.is_file()
    # Simulated phones may start during the installation, unless the lab still needs its certificate
    # authority: `prepare.authority` validates the whole file, and no phone may start before that.
    early = is_first and is_simulated(stack) and not lab_files.lacks_authority(prepared.file)
    if is_first and is_simulated(stack) and not early:
        from cloudlet.simulator import commands as simulator

        simulator.check(SimulatedLab(name=stack))
    if is_first:
        from cloudlet import first_up

        if not first_up.install(current_layout(), prepared.file if early else None):
            return 1
    prepare.pulumi()
    prepare.authority(prepared)
    questions.force(prepared, force)
    questions.prune(prepared, prune)
    questions.renew(prepared, renew, yes=yes)
    questions.before_up(prepared, yes=yes)
    return lifecycle.up(stack, phones_run=early, yes=yes, refresh_first=refresh, verbose=verbose)
