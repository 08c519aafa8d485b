"""Accepts make's form of a command, such as ``cloudlet up STACK=school``, as the manual has it."""

import os
import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import chdir
from itertools import pairwise, takewhile
from typing import Final

import click

from cloudlet.make import checks
from cloudlet.make.targets import TARGETS, WITH_SHELL_LINE, MakeCall, UsageError, command
from cloudlet.make.typos import intended_name
from components.project import run_log
from components.project.folder import lab_folder
from components.project.selection import default_lab, is_named

_ASSIGNMENT: Final = re.compile(r"([A-Za-z_][\w-]*)=(.*)", re.DOTALL)
# The first argument of these commands may be a path, and so may contain `=`.
_WITH_PATH: Final = ("add", "cp", "restore")
# Any text can be an argument of these commands, also one that looks like their own variables.
_WITH_FREE_TEXT: Final = ("cp", "search", "secret", *WITH_SHELL_LINE)
# The variables of docs/reference/settings.md. A prefix would also admit their misspellings.
_SETTINGS: Final = frozenset(
    """
    CLOUDLET_BACKUP_PASSPHRASE CLOUDLET_CLEANUP CLOUDLET_CLOSED_LAB CLOUDLET_DEBUG CLOUDLET_FORCE
    CLOUDLET_LISTEN_TIMEOUT CLOUDLET_MADE_UP_SECRETS CLOUDLET_OFFLINE CLOUDLET_PHONE_PASSWORD
    CLOUDLET_PRUNE CLOUDLET_RENEW CLOUDLET_REPORT_URL CLOUDLET_ROLLOUT_TIMEOUT CLOUDLET_TAKE_OVER
    CLOUDLET_WIFI_PASSWORD CLOUDLET_ALERTS_TO
    PULUMI_ACCESS_TOKEN PULUMI_BACKEND_URL PULUMI_CONFIG_PASSPHRASE PULUMI_CONFIG_PASSPHRASE_FILE
    PULUMI_HOME PULUMI_OPTION_CONFIG_FILE PULUMI_OPTION_STACK PULUMI_PARALLEL PULUMI_STACK
    """.split()  # noqa: SIM905  a list would take twenty lines
)


class MakeFormError(click.ClickException):
    """A mistake in a command line that has make's form."""

    exit_code = 2


def translate(words: Sequence[str]) -> Sequence[str]:
    """Returns the command line that make would run for ``words``, and like make, puts the
    variables into the environment. A line in cloudlet's own form stays as it is."""
    # The manual has `make -s` wherever a script reads the output.
    if words[0] == "-s" and any(word in TARGETS for word in words[1:]):
        if (lab_folder() / f"Pulumi.{words[1]}.yaml").exists():
            raise MakeFormError(f"to choose the lab, write --stack {words[1]} after the command")
        words = words[1:]
    others = [word for word in words if not _ASSIGNMENT.fullmatch(word)]
    goals = others[:2] if others[:2] == ["refresh", "up"] else others[:1]
    if not (goals and goals[0] in TARGETS and _begins_with_variable(words, goals)):
        _refuse_late_variable(words)
        return words
    if "--help" in others or "-h" in others:
        return [goals[0], "--help"]
    try:
        return _translate(goals, others[len(goals) :], _variables(words))
    except UsageError as error:
        raise MakeFormError(_for_cloudlet(str(error))) from None


def explain_extra_variable(error: click.UsageError) -> click.ClickException:
    """Returns a better error for `preview --stack school BASE=HEAD`, and any other unchanged."""
    is_variable = re.match(r"Got unexpected extra arguments? \([A-Z_]+=", error.message)
    if not is_variable or not error.ctx:
        return error
    target = error.ctx.find_root().invoked_subcommand or ""
    if target in TARGETS:
        return MakeFormError(_one_form_advice(target))
    return MakeFormError(
        f"`cloudlet {target}` takes no variables; `cloudlet {target} --help` lists its options"
    )


def _variables(words: Sequence[str]) -> dict[str, str]:
    """Returns the variables of a line. make would silently drop the first of two values."""
    variables: dict[str, str] = {}
    for match in filter(None, map(_ASSIGNMENT.fullmatch, words)):
        if variables.setdefault(match[1], match[2]) != match[2]:
            raise UsageError(f"{match[1]} is given twice; write it once")
    return variables


def _refuse_late_variable(words: Sequence[str]) -> None:
    """Refuses a variable that a line in cloudlet's own form would take for an argument. With it,
    `shell phone-1 STACK=school -- reboot` would reboot a phone of the default lab."""
    leading = [word for word in takewhile(lambda word: word != "--", words) if word != "--debug"]
    if not leading or (target := leading[0]) not in (*TARGETS, "pulumi"):
        return
    options = [known.option for known in TARGETS.get(target, ()) if known.kind == "option"]
    options += ["-e", "--env"] if target in ("exec", "run") else []
    for previous, word in pairwise(leading):
        if (target, previous, word) == ("lab", "usb", "run"):
            # The rest is a command of its own, which names its lab itself.
            return
        is_value = previous.startswith("-") and previous in options
        if is_value or not _is_variable(target, word):
            continue
        if target == "pulumi":
            raise MakeFormError(
                f"to choose the lab, write --stack {word.partition('=')[2] or '<lab>'}. If {word} "
                "is for Pulumi, begin with `cloudlet pulumi --`"
            )
        advice = _one_form_advice(target)
        if target in WITH_SHELL_LINE:
            advice += f". If {word} is for the command that you run, write it after --"
        raise MakeFormError(advice)


def _is_variable(target: str, word: str) -> bool:
    match = _ASSIGNMENT.fullmatch(word)
    if not match or (target in _WITH_PATH and os.path.lexists(word)):
        return False
    if intended_name(match[1], ("STACK",)):
        return True
    names = [variable.name for variable in TARGETS.get(target, ())]
    return match[1] in names and target not in _WITH_FREE_TEXT


def _one_form_advice(target: str) -> str:
    return (
        f"`cloudlet {target}` takes either variables, such as STACK=school, or arguments and "
        "options, such as --stack school; write the whole command in one form"
    )


def _begins_with_variable(words: Sequence[str], goals: Sequence[str]) -> bool:
    """Returns whether a variable comes before any argument or option. After one of those, a word
    with ``=`` is the option's value, or belongs to a command for a phone."""
    first = next((word for word in words if word not in goals), "")
    match = _ASSIGNMENT.fullmatch(first)
    # A phone or a service may have the name of the command, as in `shell shell A=1 env`.
    if not match or words.index(first) > len(goals):
        return False
    if words[0] == "search":
        # The checks have advice for APP, which all commands around `search` take.
        return match[1] == "APP" or intended_name(match[1], ("WORD", "STACK", "DEBUG")) is not None
    return not (words[0] in _WITH_PATH and os.path.lexists(first))


def _translate(
    goals: Sequence[str], bare_words: Sequence[str], variables: Mapping[str, str]
) -> list[str]:
    target = goals[-1]
    if any(word.startswith("-") for word in bare_words):
        raise UsageError(_one_form_advice(target))
    os.environ.update(variables)
    make = _call(goals, bare_words, variables)
    # The checks look for the labs' files in the current folder, where make always has them.
    with chdir(lab_folder()):
        for goal in goals:
            checks.check(goal, make)
    if bare_words:
        raise UsageError(
            f"`cloudlet {target}` takes no bare word beside variables; run one command at a time, "
            "and put a value with spaces in quotes"
        )
    if target in checks.REMOVING:
        _refuse_unknown_variables(target, variables)
    for warning in checks.warnings(target, make):
        print(f"warning: {_for_cloudlet(warning)}", file=sys.stderr)
    if "DEBUG" in variables:
        os.environ[run_log.DEBUG] = "1" if make.is_yes("DEBUG") else ""
    return command(target, make)


def _refuse_unknown_variables(target: str, variables: Mapping[str, str]) -> None:
    """Refuses `cloudlet down DRY_RUN=1`, which would remove the lab. make must accept such a
    variable, because users' scripts pass their own."""
    known = {variable.name for variable in TARGETS[target]} | {"STACK", "DEBUG", "YES"}
    if unknown := sorted(variables.keys() - known - _SETTINGS):
        raise UsageError(
            f"`cloudlet {target}` {checks.REMOVING[target]}, and has no {unknown[0]}; leave it "
            f"out. If it is an environment variable, write {unknown[0]}=... before `cloudlet`"
        )


def _call(
    goals: Sequence[str], bare_words: Sequence[str], variables: Mapping[str, str]
) -> MakeCall:
    """Describes a command line as the Makefile does."""
    description = {
        "FROM_MAKE_STACK": default_lab(),
        "FROM_MAKE_UNNAMED": "" if is_named() else "1",
        "FROM_MAKE_GOALS": " ".join(goals),
        "FROM_MAKE_BARE_WORDS": " ".join(bare_words),
        "FROM_MAKE_VARIABLES": " ".join(sorted(variables)),
        "FROM_MAKE_CMD": os.environ.get("CMD", ""),
        # Even in a user's Makefile, all variables of this line were written for this command.
        "MAKELEVEL": "1",
    }
    return MakeCall({**os.environ, **description})


def _for_cloudlet(message: str) -> str:
    return message.replace("`make ", "`cloudlet ")
