import shlex
import sys
from functools import partial

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.terminal.printing import say
lazy from cloudlet.operations.services import run_job, run_one_off
lazy from components.services.one_off import OneOff

# Docker and shells end with these if they cannot start the program.
_NOT_STARTED = (126, 127)
_NO_PORTS = "the container gets no requests, so write ports in the compose file"


def _words(line: str) -> list[str]:
    try:
        return shlex.split(line)
    except ValueError:
        raise click.BadParameter("a quote or backslash is left open") from None


@command(Section.APPLICATIONS, cls=daily_options.EndsAtCommand)
@daily_options.service()
@daily_options.command_words
@click.option("--entrypoint", type=_words, metavar="TEXT", help="Replace the entrypoint.")
@click.option("--read-only", is_flag=True, help="Only read its data, so that the service goes on.")
@options.phone_option("Start the container on this phone.")
@daily_options.user
@daily_options.variables
@daily_options.workdir
@daily_options.terminal
# The container is always removed, and no other service starts for it.
@daily_options.ignored("--rm")
@daily_options.ignored("--no-deps")
@daily_options.ignored("--remove-orphans")
@daily_options.ignored("--quiet-pull")
@daily_options.ignored("--name", is_flag=False)
@daily_options.refused("-d", "--detach", remedy="for long work, declare a job in the compose file")
@daily_options.refused("--build", remedy="`up` builds the image, so run that first")
@daily_options.refused("-P", "--service-ports", remedy=_NO_PORTS)
@daily_options.refused("-p", "--publish", is_flag=False, remedy=_NO_PORTS)
@daily_options.refused(
    "-v",
    "--volume",
    is_flag=False,
    remedy="give the command a file on standard input, or copy it into a volume with `cp`",
)
@options.yes
@options.stack
def run(  # noqa: PLR0913, PLR0917  one for each option
    service: str,
    cmd: tuple[str, ...],
    entrypoint: list[str] | None,
    read_only: bool,
    phone: str,
    user: str,
    env: dict[str, str],
    workdir: str,
    no_tty: bool,
    yes: bool,
    stack: str,
) -> int:
    """Run a command in a new container of a service, or run a job.

    The container has the service's image, environment, secrets, networks and volumes. A service
    that writes to a volume stops until the command ends. Without COMMAND, the service's own command
    runs; a scheduled job then runs as at its time, and its output is printed.
    """
    if entrypoint == [] and not cmd:
        raise click.UsageError("with an empty --entrypoint, write a command")
    lab = prepare.reach(stack, phone=phone)
    asked = OneOff(
        command=cmd,
        entrypoint=entrypoint,
        user=user,
        workdir=workdir,
        variables=env,
        phone=phone,
        read_only=read_only,
    )
    if asked == OneOff() and run_job.run_if_scheduled(lab, service, echo):
        return 0
    terminal = daily_options.has_terminal(no_tty=no_tty)
    note = partial(say, file=sys.stderr)
    code = run_one_off.run(lab, service, asked, note, terminal=terminal, yes=yes)
    if code in _NOT_STARTED and len(cmd) == 1 and " " in cmd[0]:
        note(f"No shell splits COMMAND; for a shell's line, write: sh -c {shlex.quote(cmd[0])}")
    return code
