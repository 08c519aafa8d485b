"""Options and arguments that several commands share."""

import os
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from cloudlet.operations.configuration import use
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import run_log, selection
from components.project.hints import LAB, hint, option_hint

from . import completers

# Click settings for a command that passes its remaining arguments and options to another program.
PASS_ON: Final = {"ignore_unknown_options": True, "allow_interspersed_args": False}
# Click does not check the path, because the operation has a better error message.
FILE: Final = click.Path(readable=False, path_type=Path)
_TAGS: Final = ("menu", "orders", "list")


def not_empty(what: str, **example: str) -> Callable[[click.Context, click.Parameter, Any], Any]:
    """Returns a Click callback that rejects the argument "", as make passes for unset variables."""

    def check(context: click.Context, _parameter: click.Parameter, value: Any) -> Any:
        if value in ("", ("",)):
            raise OperationError(f"name {what}, as in `{hint(str(context.info_name), **example)}`")
        return value

    return check


def refuse_empty(*names: str) -> None:
    """Raises OperationError if the user has given one of these parameters without a value. An unset
    shell variable must not choose the default, such as the newest backup or all volumes."""
    context = click.get_current_context()
    for name in names:
        is_given = context.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if is_given and not context.params[name].replace(",", " ").strip():
            shown = "FILE" if name == "file" else f"--{name}"
            raise OperationError(f"{shown} is empty; give it a value, or leave it out")


def phone_option(text: str) -> Any:
    """Declares the option --phone, with this help text."""
    return click.option("--phone", default="", shell_complete=completers.phones, help=text)


def announce(name: str) -> None:
    """Prints "Using the lab NAME" if the Pulumi project has several labs. It stays silent if a
    parent process has printed that line, or the user has given the lab's config file by path."""
    if os.environ.get(LAB) != name and run_log.CONFIG_FILE not in os.environ:
        known = use.labs()
        if len(known) > 1 and name in known:
            print(f"Using the lab {name}", file=sys.stderr, flush=True)


def names_lab() -> bool:
    """Returns whether the user has named the running command's lab, in any way."""
    source = click.get_current_context().get_parameter_source("stack")
    return source is ParameterSource.COMMANDLINE or selection.is_named()


def refuse_guess() -> None:
    """Raises OperationError if a command without `--stack` may mean any of several labs."""
    if stacks := selection.undecided():
        raise OperationError(
            f"this program has several Pulumi stacks: {', '.join(stacks)}. Name one with "
            f"{option_hint('stack', '<lab>')}, or select it with `{hint('use', name='<lab>')}`"
        )


def _choose_lab(context: click.Context, parameter: click.Parameter, name: str) -> str:
    if not context.resilient_parsing and not names_lab():
        refuse_guess()
    return _choose_lab_if_decided(context, parameter, name)


def _choose_lab_if_decided(context: click.Context, _parameter: click.Parameter, name: str) -> str:
    if not name:
        raise OperationError("--stack is empty; write the name of a lab, as in Pulumi.<lab>.yaml")
    if not context.resilient_parsing and (names_lab() or not selection.undecided()):
        announce(name)
    return enter_lab(name)


def enter_lab(name: str) -> str:
    """Makes hints and the debug log refer to the lab ``name``, and returns that name."""
    os.environ[LAB] = name
    PulumiStack.named(name).start_log()
    return name


def whole_seconds(text: str) -> float:
    """Parses the value of --seconds."""
    if not text.isdecimal() or not 1 <= int(text) <= 3600:
        raise OperationError(
            f"{text!r} is not a number of seconds from 1 to 3600; write one like 300"
        )
    return float(text)


def users(text: str) -> int:
    """Parses the value of --users."""
    if not text.isdecimal() or int(text) < 1:
        raise click.BadParameter(f"{text!r} is not a number of users; write one like 300")
    return int(text)


def tags(text: str) -> tuple[str, ...]:
    """Parses the value of --tags."""
    given = tuple(text.replace(",", " ").split())
    if unknown := [tag for tag in given if tag not in _TAGS]:
        raise click.BadParameter(f"there is no tag {unknown[0]}; write one of {', '.join(_TAGS)}")
    return given


_stack = partial(
    click.option,
    "--stack",
    metavar="LAB",
    default=selection.default_lab,
    is_eager=True,
    shell_complete=completers.labs,
    help="The lab of Pulumi.LAB.yaml, not an application's stack. "
    "Default: $STACK, the lab that `use` selected, or dev, the simulated lab.",
)
stack = _stack(callback=_choose_lab)
# For a command that also works without a lab.
optional_stack = _stack(callback=_choose_lab_if_decided)
phone = click.argument(
    "phone", callback=not_empty("a phone", phone="phone-2"), shell_complete=completers.phones
)
yes = click.option("--yes", is_flag=True, help="Answer yes to every question.")
verbose = click.option("--verbose", is_flag=True, help="Show Pulumi's own display.")
force = click.option(
    "--force",
    metavar="APP",
    default="",
    shell_complete=completers.stacks,
    help="Deploy these stacks even with an older version, or an empty volume.",
)
seconds = click.option(
    "--seconds", type=whole_seconds, metavar="N", help="How long a reboot may take. Default: 180."
)
volumes = click.option("--volumes", default="", help="Only these volumes or stacks, or `none`.")
trial_seconds = click.option(
    "--seconds",
    type=whole_seconds,
    metavar="N",
    help="How long `update` and unattended runs watch a new version. Default: 60.",
)
