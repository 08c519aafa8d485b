"""Translates a make target and its ``NAME=value`` arguments into a command of ``cloudlet``."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, Literal, NamedTuple

_YES_WORDS: Final = ("1", "y", "yes", "t", "true", "on", "ok")
_NO_WORDS: Final = ("", "0", "n", "no", "f", "false", "off")


class UsageError(Exception):
    """A mistake on make's command line."""


class MakeCall:
    """One run of make, as the Makefile describes it in the environment."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = environment
        self.stack = self.value("FROM_MAKE_STACK").strip()
        # Nothing names a lab. An including Makefile may still have set STACK afterwards.
        self.is_default_lab = bool(self.value("FROM_MAKE_UNNAMED")) and self.stack == "dev"
        self.goals = self.value("FROM_MAKE_GOALS").split()
        self.bare_words = self.value("FROM_MAKE_BARE_WORDS").split()
        # The names of the variables on the command line, as opposed to those in the environment.
        self.given = self.value("FROM_MAKE_VARIABLES").split()
        self.is_nested = self.value("MAKELEVEL") not in ("", "1")
        # A nested make inherits the command line of the outer one, whose variables are no typos.
        self.typed = [] if self.is_nested else self.given

    def value(self, name: str) -> str:
        return self._environment.get(name, "")

    def may_have_rule(self, word: str) -> bool:
        """Returns whether a bare word may be a file, or a target that the user has added."""
        if self.value("FROM_MAKE_FILES").split() != ["Makefile", "tests/rules.mk"]:
            return True
        rule = rf"(?m)^(?:[^\t#\n][^:=#\n]* )?(?:{re.escape(word)}|%)(?: [^:=\n]*)?:"
        text = Path("Makefile").read_text("utf-8", "replace")
        return Path(word).is_file() or re.search(rule, text) is not None

    def is_yes(self, name: str) -> bool:
        """Reads a yes/no make variable. Refuses other values, as a guess could delete data."""
        value = self.value(name)
        if value.strip().lower() not in _YES_WORDS + _NO_WORDS:
            raise UsageError(f"{name}={value} is neither yes nor no; write {name}=1 or {name}=0")
        return value.strip().lower() in _YES_WORDS


class Variable(NamedTuple):
    """A variable of make, and the argument, option or flag of ``cloudlet`` that it becomes.

    An "argument" is passed even if it is empty, so that the command can explain what is missing.
    """

    name: str
    kind: Literal["argument", "optional argument", "option", "flag"]
    option: str = ""
    # False for a name that other programs set in the environment for their own purposes.
    from_environment: bool = True

    def words(self, make: MakeCall) -> list[str]:
        if not self.from_environment and self.name not in make.given:
            return []
        if self.kind == "flag":
            return [self.option] if make.is_yes(self.name) else []
        value = make.value(self.name)
        if self.kind == "option":
            return [self.option, value] if value else []
        return [value] if value or self.kind == "argument" else []


def _argument(name: str, *, optional: bool = False) -> Variable:
    return Variable(name, "optional argument" if optional else "argument")


def _option(name: str, option: str = "", *, from_environment: bool = True) -> Variable:
    return Variable(name, "option", option or _option_name(name), from_environment)


def _flag(name: str, *, from_environment: bool = True) -> Variable:
    return Variable(name, "flag", _option_name(name), from_environment)


def _option_name(variable: str) -> str:
    return f"--{variable.lower().replace('_', '-')}"


_YES: Final = _flag("YES")
_VERBOSE: Final = _flag("VERBOSE", from_environment=False)
_WIDE: Final = _flag("WIDE", from_environment=False)
_SECONDS: Final = _option("TIME", "--seconds")
_TYPED_SECONDS: Final = _option("TIME", "--seconds", from_environment=False)
_UNATTENDED: Final = _flag("UNATTENDED", from_environment=False)
_PHONE: Final = _argument("PHONE")
_SERVICE: Final = _argument("SERVICE")
# Limits a target that also works without it.
_ONLY_APP: Final = Variable("APP", "optional argument", from_environment=False)
# The same for a command with another optional argument, from which it could not be told.
_NAMED_APP: Final = _option("APP", from_environment=False)

# The targets that run the command with the same name. `command` has the few special cases.
TARGETS: Final[Mapping[str, Sequence[Variable]]] = {
    "up": [
        _ONLY_APP,
        _option("FORCE", from_environment=False),
        _option("PRUNE", from_environment=False),
        _option("RENEW", from_environment=False),
        _UNATTENDED,
        _TYPED_SECONDS,
        _YES,
        _VERBOSE,
    ],
    "preview": [
        _ONLY_APP,
        _flag("JSON", from_environment=False),
        _flag("MARKDOWN", from_environment=False),
        _option("BASE", from_environment=False),
        _VERBOSE,
    ],
    "refresh": [_VERBOSE],
    "take-over": [_YES],
    "down": [_YES, _VERBOSE],
    "clean": [],
    "new-lab": [
        _argument("NAME"),
        *map(_option, ("PHONES", "ADDRESS", "GATEWAY", "SSID", "FORGET")),
        _option("PHONE_USER", "--user"),
        *map(_option, ("KEY_FILE", "SHOP")),
        _option("ALERTS", from_environment=False),
    ],
    "use": [Variable("NAME", "argument", from_environment=False)],
    "passphrase": [_flag("FORGET"), _flag("CHANGE", from_environment=False)],
    "search": [_argument("WORD", optional=True)],
    "add": [_argument("APP"), _option("NAME", from_environment=False), _YES],
    "remove": [_argument("APP")],
    "stop": [_argument("APP"), _YES, _VERBOSE],
    "start": [_argument("APP"), _YES, _VERBOSE],
    "update": [
        _argument("APP"),
        _flag("UNDO"),
        _flag("KEEP_DATA", from_environment=False),
        _option("SERVICE", from_environment=False),
        _flag("KEEP"),
        _UNATTENDED,
        _SECONDS,
        _YES,
        _VERBOSE,
    ],
    "follow": [
        _flag("UPDATE", from_environment=False),
        _flag("UPGRADE_PHONES", from_environment=False),
        _flag("RETRY", from_environment=False),
        _TYPED_SECONDS,
    ],
    "history": [
        _argument("APP", optional=True),
        _option("BACK", from_environment=False),
        _flag("JSON"),
        _WIDE,
    ],
    "status": [_flag("CHECK"), _flag("JSON"), _WIDE, _option("HTML")],
    "alert-test": [],
    "report": [_flag("SELF_TEST"), _option("FILE")],
    "ps": [_argument("SERVICE", optional=True), _ONLY_APP, _flag("JSON"), _WIDE],
    "logs": [
        _SERVICE,
        _ONLY_APP,
        _option("SINCE"),
        _option("TAIL"),
        _flag("NO_FOLLOW"),
        _flag("TIMESTAMPS"),
    ],
    "exec": [_SERVICE, _option("PHONE"), _option("TASK_USER", "--user"), _flag("NO_TTY")],
    "restart": [_SERVICE, _ONLY_APP],
    "run": [
        _SERVICE,
        _option("PHONE", from_environment=False),
        _option("TASK_USER", "--user", from_environment=False),
        _flag("READ_ONLY", from_environment=False),
        _flag("NO_TTY"),
        _YES,
    ],
    "forward": [_SERVICE, _argument("PORT"), _option("PHONE")],
    "secret": [_option("GET", "get", from_environment=False), _option("SET", "set")],
    "shell": [_PHONE],
    "env": [],
    "adopt": [_PHONE, _flag("ALL"), _option("USB", "--cable"), _YES],
    "identify": [_PHONE],
    "off": [_PHONE],
    "on": [_PHONE],
    "upgrade": [_argument("PHONE", optional=True), _flag("LIST"), _UNATTENDED, _SECONDS, _YES],
    "drill-reboot": [_PHONE, _SECONDS, _YES],
    "lock": [],
    "recover": [_PHONE, _YES],
    "volumes": [_WIDE],
    "cp": [
        _argument("FROM"),
        _argument("TO"),
        _option("PHONE"),
        _option("AT", from_environment=False),
        _YES,
    ],
    "delete-volume": [_argument("VOLUME"), _argument("PHONE", optional=True), _YES],
    "move": [_argument("VOLUME"), _PHONE, _flag("NO_COPY"), _YES],
    "failover": [_argument("APP"), _YES],
    "backup": [
        _ONLY_APP,
        _option("FILE"),
        _option("VOLUMES"),
        _flag("KEYS", from_environment=False),
        _YES,
    ],
    "backup-test": [],
    "restore": [
        _option("FILE"),
        _NAMED_APP,
        *map(_option, ("VOLUMES", "PHONE", "AT")),
        *map(_flag, ("LIST", "IMAGES", "YES")),
        _flag("KEEP", from_environment=False),
    ],
    "load": [*map(_option, ("USERS", "CLIMB", "TIME", "TAGS"))],
    "load-ui": [],
    "drill": [*map(_option, ("USERS", "TAGS", "PHONE")), _YES],
    "campaign": [*map(_option, ("SEED", "ROUNDS", "ROUND")), _flag("OWNER"), _flag("KEEP_GOING")],
    "lab": [],
}
# These targets also take CMD, a line for a shell.
WITH_SHELL_LINE: Final = ("exec", "run", "shell")


def _variables(target: str, make: MakeCall) -> list[Variable]:
    """Returns the variables that a target passes on. All goals share one command line, so in
    `make add up APP=wiki`, the name is only for `add`."""
    variables = TARGETS[target]
    if not {_ONLY_APP, _NAMED_APP}.intersection(variables) or not _ONLY_APP.words(make):
        return [*variables]
    names = [variable.name for variable in variables]
    is_of_other_goal = any(_argument("APP") in TARGETS.get(goal, ()) for goal in make.goals)
    if (
        (target in ("up", "preview", "ps") and is_of_other_goal)
        or ("SERVICE" in names and "SERVICE" in make.given)
        or (
            "VOLUMES" in names
            and make.is_nested
            and "VOLUMES" in make.given
            and make.value("VOLUMES")
        )
    ):
        return [variable for variable in variables if variable.name != "APP"]
    return [variable for variable in variables if variable.name != "SERVICE"]


def command(target: str, make: MakeCall) -> list[str]:
    """Returns the arguments of ``cloudlet`` for a target; none if the target has nothing to do."""
    words = [word for variable in _variables(target, make) for word in variable.words(make)]
    # The command must be able to tell the default from a lab that the user has named.
    is_without_lab = make.is_default_lab or target in ("clean", "new-lab", "use")
    lab = [] if is_without_lab else ["--stack", make.stack]
    # In `make refresh up`, the target `up` does both with one run of Pulumi.
    is_refresh_up = " refresh up " in f" {' '.join(make.goals)} "
    if target == "up" and is_refresh_up:
        words.append("--refresh")
    elif target == "refresh" and "up" in make.goals:
        if is_refresh_up:
            return []
        words.insert(0, "--before-up")
    elif target == "lab":
        return ["lab", "up"] if make.stack == "dev" else []
    elif target == "use" and not words and "STACK" in make.given:
        words = [make.stack]
    elif target == "cp":
        # A path may begin with a dash.
        words = [*words[2:], "--", *words[:2]]
    elif target == "secret":
        if len(words) != 2:
            raise UsageError("write `make secret GET=NAME` or `make secret SET=NAME`")
        return [target, *words, *lab]
    elif target == "run":
        # A CMD in the environment must not replace a job. An entrypoint may not run its arguments.
        if "CMD" in make.given and (line := make.value("FROM_MAKE_CMD")):
            words += ["--entrypoint=", "--", "sh", "-c", line]
    elif target in WITH_SHELL_LINE and (line := make.value("FROM_MAKE_CMD")):
        words += ["--", "sh", "-c", line]
    return [target, *lab, *words]
