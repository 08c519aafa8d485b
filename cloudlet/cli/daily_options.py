"""Arguments and options of the commands for one service, such as `exec` and `logs`."""

import os
import re
import sys
from collections.abc import Callable, Container
from datetime import datetime
from typing import Any, Final

import click

from cloudlet.operations import plain_file
from cloudlet.operations.errors import OperationError
from components.project.folder import lab_folder
from components.project.hints import hint
from components.project.selection import default_lab

from . import completers, options

_DURATION: Final = re.compile(r"([0-9]{1,6}(ms|[hms]))+")
_VARIABLE: Final = re.compile(r"\w[\w.:/-]*")


class EndsAtCommand(click.Command):
    """A Click command that passes all words from the argument COMMAND on to the container. Its own
    options may come before or after the argument SERVICE."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        # Compose spells the option in both ways.
        ctx.token_normalize_func = lambda name: "no-tty" if name == "no-TTY" else name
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
            if not word.startswith("-")
            and not (place and _awaits_value(before_dashes[place - 1], valued))
        ]
        if len(plain) > 1:
            if any(word.partition("=")[0] == "--stack" for word in before_dashes[plain[1] :]):
                raise click.UsageError(
                    "write --stack before the command that you run. If it is that command's own "
                    "option, write -- before the command"
                )
            args = [*args[: plain[1]], "--", *args[plain[1] :]]
        return super().parse_args(ctx, args)


def _awaits_value(word: str, valued: Container[str]) -> bool:
    """Returns whether the next word is the value of this option, as after `-u` or `-itu`."""
    if word.startswith("--") or not word.startswith("-"):
        return word in valued
    takes_value = [f"-{letter}" in valued for letter in word[1:]]
    return takes_value[-1:] == [True] and not any(takes_value[:-1])


def lab_settings(context: click.Context) -> dict[str, Any]:
    """Returns cloudlet's settings in the chosen lab's Pulumi.<lab>.yaml, for shell completion."""
    lab = context.params.get("stack") or default_lab()
    return plain_file.settings(lab_folder() / f"Pulumi.{lab}.yaml") or {}


def services_and_stacks(
    context: click.Context, parameter: click.Parameter, start: str
) -> list[str]:
    """Completes the name of a service or of a stack."""
    stacks = lab_settings(context).get("stacks")
    known: list[str] = list(stacks) if isinstance(stacks, dict) else []  # pyright: ignore[reportUnknownArgumentType]
    stack_names = [name for name in known if name.startswith(start)]
    return sorted([*stack_names, *completers.services(context, parameter, start)])


def service(complete: Callable[..., list[str]] = completers.services, **example: str) -> Any:
    """Declares the Click argument SERVICE. If it is empty, the error shows a sample command line,
    for which ``example`` supplies the other arguments."""
    check = options.not_empty("a service", service="go_coffee_web", **example)
    return click.argument("service", callback=check, shell_complete=complete)


def since(text: str) -> str:
    """Parses --since. A date becomes a Unix time, because the phone's time zone may differ."""
    if days := re.fullmatch(r"([0-9]{1,4})d", text):
        return f"{int(days[1]) * 24}h"
    if not text or _DURATION.fullmatch(text) or re.fullmatch(r"[0-9]{10}", text):
        return text
    try:
        return str(max(1, int(datetime.fromisoformat(text).timestamp())))
    except ValueError, OverflowError:
        raise click.BadParameter(
            f"{text!r} is not a time; write one like 10m, 2h, 1d or 2026-12-24T18:00"
        ) from None


def tail(text: str) -> str:
    """Validates the value of --tail."""
    if not re.fullmatch(r"[0-9]{0,9}|all", text):
        raise click.BadParameter(f"{text!r} is not a number of lines; write one like 20, or all")
    return text


def ports(text: str) -> str:
    """Validates an argument of the form ``[LOCAL:]PORT``."""
    if not text:
        example = hint("forward", service="postgres", port="5432")
        raise OperationError(f"name a port, as in `{example}`")
    match = re.fullmatch(r"(?:([0-9]{1,5}):)?([0-9]{1,5})", text)
    if not match or not all(1 <= int(port) <= 65535 for port in match.groups() if port):
        raise click.BadParameter(
            f"{text!r} is not a port; write the task's port, as in 5432, or first a port of your "
            "computer, as in 15432:5432"
        )
    return text


def ignored(*names: str, is_flag: bool = True) -> Any:
    """Declares an option of Compose that would change nothing here, for lines from manuals."""
    return click.option(*names, is_flag=is_flag, hidden=True, expose_value=False)


def refused(*names: str, remedy: str, is_flag: bool = True) -> Any:
    """Declares an option of Compose that cloudlet lacks, whose error says what to do instead."""

    def refuse(_context: click.Context, _parameter: click.Parameter, value: object) -> None:
        if value:
            raise click.UsageError(f"{names[-1]} is not supported; {remedy}")

    return click.option(*names, is_flag=is_flag, hidden=True, expose_value=False, callback=refuse)


def terminal(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Declares --no-tty. Accepts -it out of habit from Docker, as a terminal is detected anyway."""
    handler = ignored("-t", "--tty")(ignored("-i", "--interactive")(handler))
    text = "Give the command no terminal."
    return click.option("-T", "--no-tty", is_flag=True, help=text)(handler)


def _variables(
    _context: click.Context, _parameter: click.Parameter, pairs: tuple[str, ...]
) -> dict[str, str]:
    """Parses each -e. As in Docker, a lone name gets this computer's value, if it has one. No error
    has a value, which may be a secret."""
    values: dict[str, str] = {}
    for pair in pairs:
        name, equals, value = pair.partition("=")
        if not _VARIABLE.fullmatch(name):
            raise click.BadParameter("it does not begin with a name; write NAME=VALUE, or NAME")
        if equals or name in os.environ:
            values[name] = value if equals else os.environ[name]
    for name, value in values.items():
        if re.search("[\ud800-\udfff]", value):
            raise click.BadParameter(f"the value of {name} is not UTF-8")
    return values


def _absolute(path: str) -> str:
    if path and not path.startswith("/"):
        raise click.BadParameter(f"{path!r} is not an absolute path; write one like /app")
    return path


def has_terminal(*, no_tty: bool) -> bool:
    """Returns whether a container's command gets a pseudo-terminal. That would change the line
    endings of a dump that is redirected to a file."""
    return sys.stdin.isatty() and sys.stdout.isatty() and not no_tty


command_words = click.argument("cmd", nargs=-1, metavar="[COMMAND]...")
user = click.option("-u", "--user", default="", help="Run it as this user of the container.")
variables = click.option(
    "-e",
    "--env",
    multiple=True,
    callback=_variables,
    metavar="NAME[=VALUE]",
    help="Set a variable. Without VALUE, it gets the one on your computer.",
)
workdir = click.option(
    "-w", "--workdir", default="", type=_absolute, metavar="PATH", help="Run it in this folder."
)
wide = click.option("--wide", is_flag=True, help="Show all columns, and wrap no line.")
as_json = click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
phone = options.phone_option("Use the task on this phone.")
