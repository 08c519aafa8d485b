import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.errors import OperationError
from components.project.hints import hint


def _complete(context: click.Context, _parameter: click.Parameter, start: str) -> list[str]:
    return [
        name
        for name in lab_secrets.names(daily_options.lab_settings(context))
        if name.startswith(start)
    ]


_name = click.argument("name", shell_complete=_complete)


@command(Section.APPLICATIONS, cls=click.Group)
def run() -> None:
    """Read or write a secret of the lab's file.

    NAME is a name under `secrets`, such as POSTGRES_PASSWORD; `STACK.NAME` for a stack's own
    secret, where STACK is an application and not the lab; or `password`, `wifiPassword`,
    `backupPassword`, `certificate`, `dnsToken`, `phonePasswords.PHONE`,
    `namePasswords.NAME` or `logins.REGISTRY.password`. Setting `previousSecrets.backupPassword`
    adds an earlier password that some scheduled backups still have.
    """


@run.command("get")
@_name
@options.stack
def get(name: str, stack: str) -> None:
    """Print a secret as plain text."""
    print(lab_secrets.get(prepare.stack(stack), name))


@run.command("set", context_settings={"allow_extra_args": True})
@_name
@options.stack
def store(name: str, stack: str) -> None:
    """Ask for a value, or read it from a pipe, and write it encrypted."""
    if click.get_current_context().args:
        raise OperationError(
            "a value in the command line stays in your shell's history; run "
            f"`{hint('secret', set=name)}` and type the value, or send it through a pipe"
        )
    print(f"{lab_secrets.store(prepare.stack(stack), name)}; `{hint('up')}` brings it to the lab")
