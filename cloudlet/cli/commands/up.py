import click

from cloudlet import lifecycle
from cloudlet.cli import app_argument, daily_options, options, prepare, questions
from cloudlet.cli.root import Section, command
from cloudlet.lab_file import lab_files
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator.topology import SimulatedLab
from components.project.hints import DEFAULT_STACK
from components.project.layout import current_layout
from components.project.selection import is_simulated
lazy from cloudlet import first_up
lazy from cloudlet.cli import unattended as unattended_run
lazy from cloudlet.operations.plan import limited
lazy from cloudlet.simulator import commands as simulator


@command(Section.LAB)
@app_argument.argument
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
    app: tuple[str, ...],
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
    """Create or update the lab from its file, or only APP.

    With APP, the edits of other stacks, of the phones and of the lab's settings wait.
    """
    apps = app_argument.names(app)
    app_argument.refuse_others(apps, force=force, prune=prune, renew=renew)
    if unattended:
        unattended_run.refuse_options(
            yes=yes, force=force, prune=prune, renew=renew, refresh=refresh
        )
        if apps:
            raise OperationError(f"an unattended run deploys the whole lab; leave out {apps[0]}")
        return unattended_run.run(stack, releases=False, seconds=seconds, verbose=verbose)
    prepared = prepare.stack(stack, create=stack == DEFAULT_STACK, install=False)
    is_first = not current_layout().report.is_file() and not apps
    # Simulated phones may start during the installation, unless the lab still needs its certificate
    # authority: `prepare.authority` validates the whole file, and no phone may start before that.
    early = is_first and is_simulated(stack) and not lab_files.lacks_authority(prepared.file)
    if is_first and is_simulated(stack) and not early:
        simulator.check(SimulatedLab(name=stack))
    if is_first and not first_up.install(current_layout(), prepared.file if early else None):
        return 1
    prepare.pulumi()
    if apps:
        limited.check_names(prepared, apps)
    prepare.deployment(prepared)
    questions.force(prepared, force)
    questions.prune(prepared, prune)
    questions.renew(prepared, renew, yes=yes)
    if apps:
        return _up_only(prepared, apps, refresh=refresh, yes=yes, verbose=verbose)
    questions.before_up(prepared, yes=yes)
    return lifecycle.up(stack, phones_run=early, yes=yes, refresh_first=refresh, verbose=verbose)


def _up_only(lab: PulumiStack, apps: list[str], *, refresh: bool, yes: bool, verbose: bool) -> int:
    # First, because what it finds decides which resources the stacks need.
    if refresh and (status := lifecycle.refresh(lab.name, before_up=True, verbose=verbose)):
        return status
    only = limited.prepare(lab, apps)
    questions.before_limited_up(lab, only.plan, yes=yes)
    return lifecycle.up(lab.name, yes=yes, verbose=verbose, only=only)
