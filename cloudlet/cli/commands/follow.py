import os
import sys

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.terminal import say
from components.project.errors import CloudletError


@command(Section.LAB)
@click.option("--update", is_flag=True, help="Also install new releases of stacks with autoUpdate.")
@click.option("--retry", is_flag=True, help="Deploy the commit even if it has been tried before.")
@options.trial_seconds
@options.stack
def run(update: bool, retry: bool, seconds: float | None, stack: str) -> int:
    """Pull from git, deploy a new commit, and push the lock file.

    It does one round, and exits. $CLOUDLET_REPORT_URL gets the result.
    """
    from cloudlet.operations.following import report
    from cloudlet.operations.following.clone import CloneError, FetchError
    from cloudlet.operations.following.rounds import Follower, RoundResult

    url = report.address()
    prepare.folder()
    # git gives pulled files these permissions, which are part of a mounted folder's content.
    os.umask(0o022)
    follower = Follower(
        layout=current_layout(),
        stack=PulumiStack.named(stack),
        options=["--seconds", str(int(seconds))] if seconds else [],
        echo=echo,
    )
    try:
        result = follower.run(update=update, retry=retry)
    except CloudletError as error:
        say(error, file=sys.stderr)
        summary = error.summary if isinstance(error, CloneError) else "the round has failed"
        status = os.EX_TEMPFAIL if isinstance(error, FetchError) else 1
        result = RoundResult(status=status, summary=f"{stack}: {summary}")
    echo(result.summary)
    if url:
        report.send(url, result, echo)
    return result.status
