from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command
lazy from cloudlet.operations.services import task_exec


@command(Section.APPLICATIONS, cls=daily_options.EndsAtCommand)
@daily_options.service()
@daily_options.command_words
@daily_options.phone
@daily_options.user
@daily_options.terminal
@options.stack
def run(
    service: str, cmd: tuple[str, ...], phone: str, user: str, no_tty: bool, stack: str
) -> None:
    """Run a command in a task of a service. The default is `sh`."""
    terminal = daily_options.has_terminal(no_tty=no_tty)
    host, task = task_exec.find(prepare.reach(stack, phone=phone), service, phone)
    task_exec.exec_in_task(host, task, cmd, terminal=terminal, user=user)
