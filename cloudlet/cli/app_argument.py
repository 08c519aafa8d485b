"""The argument APP of the commands that work on the whole lab without it."""

from collections.abc import Sequence
from typing import Any

import click

from cloudlet.operations.errors import OperationError
from components.project.folder import lab_folder
from components.project.hints import hint, option_hint

from . import completers, daily_options


def _check(context: click.Context, _parameter: click.Parameter, words: tuple[str, ...]) -> Any:
    return checked(context, words)


def checked(context: click.Context, words: tuple[str, ...]) -> tuple[str, ...]:
    """Refuses a lab's name, a file, and an empty word, which must not mean the whole lab."""
    if context.resilient_parsing:
        return words
    if not all(names([word]) for word in words):
        raise click.UsageError("APP is empty; name a stack, or leave it out for the whole lab")
    for name in names(words):
        if _is_file(name):
            raise click.UsageError(
                f"APP is the name of a stack, not a file such as {name}"
                + _advice(context, name, words)
            )
        is_lab = (lab_folder() / f"Pulumi.{name}.yaml").exists()
        if is_lab and name not in (daily_options.lab_settings(context).get("stacks") or ()):
            raise click.UsageError(f"to choose the lab, write {option_hint('stack', name)}")
    return words


def _is_file(word: str) -> bool:
    return "/" in word or word.endswith(".age")


def _advice(context: click.Context, file: str, words: Sequence[str]) -> str:
    """Returns the right form for a command that takes a file. `restore` has taken its first word
    for that file."""
    apps = [word for word in names(words) if not _is_file(word)]
    if context.info_name == "backup":
        return f"; write `{hint('backup', file=file, app=','.join(apps))}`"
    if context.info_name == "restore":
        if _is_file(context.params["file"]):
            return "; name only one file"
        first = [word for word in names([context.params["file"]]) if not _is_file(word)]
        return f"; write `{hint('restore', file=file, app=','.join([*first, *apps]))}`"
    return ""


argument = click.argument("app", nargs=-1, callback=_check, shell_complete=completers.stacks)


def names(words: Sequence[str]) -> list[str]:
    """Returns each named stack once. make passes several in one word."""
    return [*dict.fromkeys(" ".join(words).replace(",", " ").split())]


def refuse_others(apps: Sequence[str], **options: str) -> None:
    """Raises OperationError if an option names a stack, service or volume outside the ``apps``."""
    for option, value in options.items() if apps else ():
        for name in names([value]):
            if not any(name == app or name.startswith(f"{app}_") for app in apps):
                raise OperationError(
                    f"{option_hint(option, value)} names {name}, but this command deploys only "
                    f"{', '.join(apps)}; leave it out, or name its stack, too"
                )


def volumes(words: Sequence[str], option: str) -> str:
    """Returns the value of --volumes, for which APP is short. Raises OperationError for both."""
    if words and option:
        raise OperationError(f"write either {words[0]} or {option_hint('volumes', option)}")
    return " ".join(words) or option
