import sys

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command


class _EndsAtCommand(click.Command):
    """A Click command that passes all words from the argument COMMAND on to the container. Its own
    options may come before or after the argument SERVICE."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        valued = {
            name
            for option in self.params
            if isinstance(option, click.Option) and not option.is_flag
            for name in option.opts
        }
        before_dashes = args[: args.index("--")] if "--" in args else args
        plain = [
            place
            for place, word in enumerate(before_dashes)
            if not word.startswith("-") and not (place and before_dashes[place - 1] in valued)
        ]
        if len(plain) > 1:
            if any(word.partition("=")[0] == "--stack" for word in before_dashes[plain[1] :]):
                raise click.UsageError(
                    "write --stack before the command that you run. If it is that command's own "
                    "option, write -- before the command"
                )
            args = [*args[: plain[1]], "--", *args[plain[1] :]]
        return super().parse_args(ctx, args)


@command(Section.APPLICATIONS, cls=_EndsAtCommand)
@daily_options.service()
@click.argument("cmd", nargs=-1, metavar="[COMMAND]...")
@daily_options.phone
@click.option("-u", "--user", default="", help="Run it as this user of the container.")
@click.option("-T", "--no-tty", is_flag=True, help="Give the command no terminal.")
# Accepts -it out of habit from Docker; cloudlet detects a terminal automatically.
@click.option("-i", "interactive", is_flag=True, hidden=True, expose_value=False)
@click.option("-t", "tty", is_flag=True, hidden=True, expose_value=False)
@options.stack
def run(
    service: str, cmd: tuple[str, ...], phone: str, user: str, no_tty: bool, stack: str
) -> None:
    """Run a command in a task of a service. The default is `sh`."""
    from cloudlet.operations.services import task_exec

    # A pseudo-terminal would change the line endings of a dump that is redirected to a file.
    terminal = sys.stdin.isatty() and sys.stdout.isatty() and not no_tty
    host, task = task_exec.find(prepare.reach(stack, phone=phone), service, phone)
    task_exec.exec_in_task(host, task, cmd, terminal=terminal, user=user)
