"""Arguments and options of the commands for one service, such as `exec` and `logs`."""

import re
from collections.abc import Callable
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
    except (ValueError, OverflowError):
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


wide = click.option("--wide", is_flag=True, help="Show all columns, and wrap no line.")
as_json = click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
phone = options.phone_option("Use the task on this phone.")
