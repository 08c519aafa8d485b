import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command
lazy from cloudlet.operations.services import task_exec


@command(Section.APPLICATIONS, cls=daily_options.EndsAtCommand)
@daily_options.service()
@daily_options.command_words
@daily_options.phone
@click.option("--index", type=click.IntRange(min=1), metavar="N", help="Use this replica.")
@daily_options.user
@daily_options.variables
@daily_options.workdir
@click.option("-d", "--detach", is_flag=True, help="Leave it running in the background.")
@click.option("--privileged", is_flag=True, help="Give it all capabilities.")
@daily_options.terminal
@options.stack
def run(  # noqa: PLR0913, PLR0917  one for each option
    service: str,
    cmd: tuple[str, ...],
    phone: str,
    index: int | None,
    user: str,
    env: dict[str, str],
    workdir: str,
    detach: bool,
    privileged: bool,
    no_tty: bool,
    stack: str,
) -> int:
    """Run a command in a task of a service. The default is `sh`."""
    terminal = daily_options.has_terminal(no_tty=no_tty)
    host, task = task_exec.find(prepare.reach(stack, phone=phone), service, phone, index or 0)
    asked = task_exec.Exec(
        command=cmd,
        user=user,
        workdir=workdir,
        variables=env,
        is_detached=detach,
        is_privileged=privileged,
    )
    return task_exec.exec_in_task(host, task, asked, terminal=terminal)
