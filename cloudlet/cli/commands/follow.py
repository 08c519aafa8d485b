import os
import sys
import time
from typing import TextIO

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.terminal.printing import say
from components.base.errors import CloudletError
from components.project.layout import current_layout
lazy from cloudlet.operations.following import report
lazy from cloudlet.operations.following.clone import CloneError, FetchError
lazy from cloudlet.operations.following.outcome import RoundResult
lazy from cloudlet.operations.following.rounds import Follower


def _log(message: object, file: TextIO | None = None) -> None:
    # As in `history`, so that the two can be compared.
    say(f"{time.strftime('%Y-%m-%d %H:%M:%S UTC', time.gmtime())}  {message}", file)


@command(Section.LAB)
@click.option("--update", is_flag=True, help="Also install new releases of stacks with autoUpdate.")
@click.option(
    "--upgrade-phones",
    is_flag=True,
    help="Also upgrade the phones' packages, with Docker, and reboot one phone at a time.",
)
@click.option("--retry", is_flag=True, help="Deploy the commit even if it has been tried before.")
@options.trial_seconds
@options.stack
def run(update: bool, upgrade_phones: bool, retry: bool, seconds: float | None, stack: str) -> int:
    """Pull from git, deploy a new commit, and push the lock file.

    It does one round, and exits. $CLOUDLET_REPORT_URL gets the result.
    """
    url = report.address()
    prepare.folder()
    # git gives pulled files these permissions, which are part of a mounted folder's content.
    os.umask(0o022)
    follower = Follower(
        layout=current_layout(),
        stack=PulumiStack.named(stack),
        options=["--seconds", str(int(seconds))] if seconds else [],
        echo=_log,
    )
    try:
        result = follower.run(update=update, retry=retry, upgrade=upgrade_phones)
    except CloudletError as error:
        _log(error, sys.stderr)
        summary = error.summary if isinstance(error, CloneError) else "the round has failed"
        status = os.EX_TEMPFAIL if isinstance(error, FetchError) else 1
        result = RoundResult(status=status, summary=f"{stack}: {summary}")
    _log(result.summary)
    if url:
        report.send(url, result, _log)
    return result.status
