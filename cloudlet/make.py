"""Translates a make target and its ``NAME=value`` arguments into a command of ``cloudlet``.

The Makefile runs ``python -m cloudlet.make TARGET``, with those arguments in the environment. make
ignores a misspelled variable, and runs a target before it complains of an unknown word after it.
This module refuses both mistakes, which could target all volumes, all phones or the wrong lab.

``--check`` only checks the command line. It runs before anything is installed, so this module
needs only the standard library of Python 3.9, which macOS has.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final, Literal, NamedTuple

_YES_WORDS: Final = ("1", "y", "yes", "t", "true", "on", "ok")
_NO_WORDS: Final = ("", "0", "n", "no", "f", "false", "off")
# Even a strict target accepts these variables.
_COMMON: Final = "STACK DEBUG PYTHON MADE CLOUDLET* PULUMI_* DOCKER_* SSH_* AWS_* *_proxy *_PROXY"


class UsageError(Exception):
    """A mistake on make's command line."""


class MakeCall:
    """One run of make, as the Makefile describes it in the environment."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = environment
        self.stack = self.value("FROM_MAKE_STACK").strip()
        self.goals = self.value("FROM_MAKE_GOALS").split()
        self.bare_words = self.value("FROM_MAKE_BARE_WORDS").split()
        # The names of the variables on the command line, as opposed to those in the environment.
        self.given = self.value("FROM_MAKE_VARIABLES").split()
        # A nested make inherits the command line of the outer one, whose variables are no typos.
        self.typed = self.given if self.value("MAKELEVEL") in ("", "1") else []

    def value(self, name: str) -> str:
        return self._environment.get(name, "")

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
_SECONDS: Final = _option("TIME", "--seconds")
_PHONE: Final = _argument("PHONE")
_SERVICE: Final = _argument("SERVICE")

# The targets that run the command with the same name. `command` has the few special cases.
TARGETS: Final[Mapping[str, Sequence[Variable]]] = {
    "up": [_option("FORCE", from_environment=False), _YES, _VERBOSE],
    "preview": [
        _flag("JSON", from_environment=False),
        _flag("MARKDOWN", from_environment=False),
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
    ],
    "use": [Variable("NAME", "argument", from_environment=False)],
    "passphrase": [_flag("FORGET")],
    "search": [_argument("WORD", optional=True)],
    "add": [_argument("APP"), _option("NAME", from_environment=False), _YES],
    "remove": [_argument("APP")],
    "update": [_argument("APP"), _flag("UNDO"), _flag("KEEP"), _SECONDS, _YES, _VERBOSE],
    "status": [_flag("CHECK"), _flag("JSON"), _option("HTML")],
    "report": [_flag("SELF_TEST"), _option("FILE")],
    "ps": [_argument("SERVICE", optional=True), _flag("JSON")],
    "logs": [_SERVICE, _option("SINCE"), _option("TAIL"), _flag("NO_FOLLOW"), _flag("TIMESTAMPS")],
    "exec": [_SERVICE, _option("PHONE"), _option("TASK_USER", "--user"), _flag("NO_TTY")],
    "restart": [_SERVICE],
    "forward": [_SERVICE, _argument("PORT"), _option("PHONE")],
    "secret": [_option("GET", "get", from_environment=False), _option("SET", "set")],
    "shell": [_PHONE],
    "env": [],
    "adopt": [_PHONE, _flag("ALL"), _option("USB", "--cable"), _YES],
    "identify": [_PHONE],
    "upgrade": [_argument("PHONE", optional=True), _SECONDS, _YES],
    "drill-reboot": [_PHONE, _SECONDS],
    "lock": [],
    "recover": [_PHONE, _YES],
    "volumes": [],
    "cp": [_argument("FROM"), _argument("TO"), _option("PHONE"), _YES],
    "delete-volume": [_argument("VOLUME"), _argument("PHONE", optional=True), _YES],
    "move": [_argument("VOLUME"), _PHONE, _flag("NO_COPY"), _YES],
    "failover": [_argument("APP"), _YES],
    "backup": [_option("FILE"), _option("VOLUMES"), _YES],
    "backup-test": [],
    "restore": [
        _argument("FILE"),
        *map(_option, ("VOLUMES", "PHONE", "AT")),
        *map(_flag, ("LIST", "IMAGES", "YES")),
    ],
    "load": [*map(_option, ("USERS", "CLIMB", "TIME", "TAGS"))],
    "load-ui": [],
    "drill": [*map(_option, ("USERS", "TAGS", "PHONE"))],
    "campaign": [*map(_option, ("SEED", "ROUNDS", "ROUND")), _flag("OWNER"), _flag("KEEP_GOING")],
    "lab": [],
}
# These targets also take CMD, a line for a shell.
WITH_SHELL_LINE: Final = ("exec", "shell")
# These targets refuse each unknown variable, because a typo would make them do the opposite.
_STRICT: Final = ("use", "passphrase", "update", "cp")
# For each target and variable, the wrong names that users write instead.
_TYPOS: Final[Mapping[str, Mapping[str, str]]] = {
    "up": {"FORCE": "force"},
    "preview": {"JSON": "json", "MARKDOWN": "markdown"},
    "search": {"WORD": "APP word"},
    "add": {"NAME": "name"},
    "update": {"APP": "app SERVICE NAME", "UNDO": "undo"},
    "upgrade": {"PHONE": "phone phones PHONES"},
    "delete-volume": {"PHONE": "phone phones PHONES"},
    "backup": {"VOLUMES": "VOLUME volume volumes APP"},
    "restore": {
        "VOLUMES": "VOLUME volume volumes APP",
        "AT": "at",
        "PHONE": "phone PHONES",
        "LIST": "list",
        "IMAGES": "IMAGE images",
    },
    "campaign": {"OWNER": "owner", "SEED": "seed SEEDS"},
    "bench": {"PHONES": "PHONE phone phones", "RUNS": "RUN runs"},
}
# What to write instead of a bare word, which is a word that is neither a target nor a variable.
_BARE_WORD_ADVICE: Final = {
    "new-lab": "NAME={}",
    "use": "NAME={}",
    "passphrase": "FORGET=1 or nothing; cloudlet asks for the passphrase",
    "search": "WORD={}",
    "add": "APP={}",
    "remove": "APP={}",
    "update": "APP={}",
    "secret": "the value when cloudlet asks for it; the command line stays in your shell's history",
    "upgrade": "PHONE={}",
    "cp": "one file or folder after FROM=",
    "delete-volume": "VOLUME=... and PHONE=...",
    "backup": '{} after FILE= or inside VOLUMES="..."',
    "restore": '{} after FILE= or inside VOLUMES="..."',
    "bench": "PHONES={}",
    "test-long": "PART={}",
    "test-release": "PART={}",
    "test-soak": "PART={}",
}


def command(target: str, make: MakeCall) -> list[str]:
    """Returns the arguments of ``cloudlet`` for a target; none if the target has nothing to do."""
    words = [word for variable in TARGETS[target] for word in variable.words(make)]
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
        return [target, *words, "--stack", make.stack]
    elif target in WITH_SHELL_LINE and (line := make.value("FROM_MAKE_CMD")):
        words += ["--", "sh", "-c", line]
    lab = [] if target in ("clean", "new-lab", "use") else ["--stack", make.stack]
    return [target, *lab, *words]


def check(target: str, make: MakeCall) -> None:
    """Raises :class:`UsageError` for the first mistake in a make target's command line."""
    _check_lab(target, make)
    _check_names(target, make)
    if target.startswith("test"):
        _check_test_selection(target, make)
        _check_test_lab(make)
    if make.bare_words and target in _BARE_WORD_ADVICE:
        word = make.bare_words[0]
        advice = "UNDO=1" if (target, word) == ("update", "undo") else _BARE_WORD_ADVICE[target]
        quoting = ". A value with spaces needs quotes" if make.typed else ""
        raise UsageError(
            f"`make {target}` takes no bare word; write {advice.format(word)}{quoting}"
        )
    if "DEBUG" in make.given:
        make.is_yes("DEBUG")
    if target in TARGETS:
        command(target, make)


def _check_lab(target: str, make: MakeCall) -> None:
    """Refuses a make call that names its lab wrongly, or tries to limit `down` or `clean` to a part
    of the lab: these targets always remove the whole lab."""
    if not make.stack:
        raise UsageError(
            "STACK is empty; write the name of a lab, as in Pulumi.<lab>.yaml, or leave STACK out"
        )
    if fnmatchcase(make.stack, "Pulumi.*.yaml"):
        name = make.stack.removeprefix("Pulumi.").removesuffix(".yaml")
        raise UsageError(f"STACK is a lab's name, not its file; write STACK={name}")
    if target in TARGETS and target not in ("new-lab", "use"):
        _refuse_lab_names(target, make.bare_words)
    if target in ("down", "clean"):
        if make.bare_words or {"APP", "PHONE", "SERVICE", "VOLUME"} & {*make.typed}:
            raise UsageError(
                f"`make {target}` removes the whole lab; "
                "for one application, run `make remove APP=...` and `make up`"
            )
        if "STACK" not in make.typed:
            values = [word for name in make.typed for word in make.value(name).split()]
            _refuse_lab_names(target, [word for word in values if word != make.stack])


def _refuse_lab_names(target: str, words: Sequence[str]) -> None:
    """Refuses `make up school` and `make down LAB=school`, which would act on the default lab."""
    files = {file.name for file in Path().glob("Pulumi.*.yaml")}
    for word in words:
        if f"Pulumi.{word}.yaml" in files:
            raise UsageError(f"to choose the lab, write `make {target} STACK={word}`")


def _check_names(target: str, make: MakeCall) -> None:
    """Refuses make variables that the make target would ignore."""
    has_no = f"`make {target}` has no"
    typos = {"STACK": "stack", **_TYPOS.get(target, {})}
    for right, wrong_names in typos.items():
        for wrong in wrong_names.split():
            if wrong in make.given:
                raise UsageError(f"{has_no} {wrong}; write {right}={make.value(wrong)}")
    if target in WITH_SHELL_LINE and "COMMAND" in make.given:
        raise UsageError(f"{has_no} COMMAND; write CMD")
    if target == "failover" and "PHONE" in make.typed:
        move = f"make move VOLUME=... PHONE={make.value('PHONE')}"
        raise UsageError(f"{has_no} PHONE; to choose the phone, write `{move}`")
    if target in _STRICT:
        known = [variable.name for variable in TARGETS[target]]
        for name in make.typed:
            if not any(fnmatchcase(name, pattern) for pattern in known + _COMMON.split()):
                raise UsageError(f"{has_no} {name}; it has {' '.join(known)}")


def _check_test_selection(target: str, make: MakeCall) -> None:
    """Refuses a test filter (PART or MARKS) that would be ignored: the wrong tests take hours."""
    suites = ("test-long", "test-release", "test-soak")
    for name, owners in (("PART", suites), ("MARKS", ("test-lab",))):
        if name in make.given and not {*owners} & {*make.goals}:
            right = f"make {owners[0]} {name}={make.value(name)}"
            raise UsageError(f"{name} is only for {', '.join(owners)}; write `{right}`")
    if target not in suites:
        return
    folders = {file.parent for file in Path("tests/lab").glob("*/*/test_*.py")}
    parts = ["unit", "simulation", *sorted({folder.name for folder in folders})]
    subjects = sorted({f"{folder.parent.name}/" for folder in folders})
    for name in make.typed:
        if name in ("PART", "STACK") or name.startswith("CLOUDLET"):
            continue
        if name.upper() in ("PART", "PARTS") or {*make.value(name).split()} & {*parts, *subjects}:
            raise UsageError(f"`make {target}` has no variable `{name}`; write PART")


def _check_test_lab(make: MakeCall) -> None:
    name = make.value("CLOUDLET_TEST_LAB")
    if name and not re.fullmatch("[a-z][a-z0-9-]{0,19}", name):
        raise UsageError(
            f"CLOUDLET_TEST_LAB={name} is no name of a simulated lab; "
            "write 1 to 20 of a-z, 0-9 and -, and start with a letter"
        )


def main(target: str) -> int:
    """Runs a make target's cloudlet command. ``--check`` only validates make's command line."""
    make = MakeCall(os.environ)
    try:
        for goal in make.goals if target == "--check" else [target]:
            check(goal, make)
    except UsageError as error:
        print(error, file=sys.stderr)
        return 2
    if target == "--check" or not (words := command(target, make)):
        return 0
    if "DEBUG" in make.given:
        os.environ["CLOUDLET_DEBUG"] = "1" if make.is_yes("DEBUG") else ""
    if target in ("up", "preview", "refresh"):
        # bootstrap.sh leaves Pulumi's installation to these commands, to save a start of Python.
        os.environ["CLOUDLET_INSTALL"] = "1"
    from cloudlet import cli  # noqa: PLC0415  `--check` runs without the packages that it needs

    sys.argv[1:] = words
    return cli.main()


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1]))
