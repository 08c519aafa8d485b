"""Refuses mistakes on make's command line.

make ignores a misspelled variable, and runs a target before it complains of an unknown word after
it. Either mistake could target all volumes, all phones or the wrong lab.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import takewhile
from pathlib import Path
from typing import Final

from cloudlet.make.targets import TARGETS, WITH_SHELL_LINE, MakeCall, UsageError, command
from cloudlet.make.typos import intended_name
from cloudlet.simulator import lab_name

# These targets refuse each unknown variable, because a typo would make them do the opposite.
_STRICT: Final = ("use", "passphrase", "update", "cp")
# Even a strict target accepts these variables.
_COMMON: Final = "STACK DEBUG PYTHON MADE CLOUDLET* PULUMI_* DOCKER_* SSH_* AWS_* *_proxy *_PROXY"
# Variables for the programs that cloudlet starts, which get no warning.
_OF_OTHER_PROGRAMS: Final = "CI NO_COLOR HOME PATH TMPDIR TZ LANG LC_* GIT_* PIP_* XDG_*"
# What each target removes or replaces if the variable that should narrow it is ignored.
REMOVING: Final = {
    "down": "removes the whole lab",
    "clean": "removes the whole lab",
    "remove": "removes a whole application",
    "delete-volume": "deletes a volume's data",
    "restore": "replaces data",
}
# With these targets, these variables choose the data that is read or replaced.
_ON_DATA: Final = ("backup", "restore", "cp", "move", "delete-volume", "update", "failover")
_CHOOSING_DATA: Final = "APP AT FILE FROM KEEP NO_COPY PHONE TO UNDO VOLUME VOLUMES"
# The variables with which users choose a part of a lab.
_NARROWING: Final = [
    name + plural
    for name in ("APP", "APPLICATION", "PHONE", "SERVICE", "VOLUME")
    for plural in ("", "S")
]
# The letters of the variables that users write instead of STACK.
_LAB_VARIABLE: Final = re.compile("(LAB|NAME|LABNAME)S?")
# For each target and variable, the variables of other targets that users write instead.
_MIX_UPS: Final[Mapping[str, Mapping[str, str]]] = {
    "search": {"WORD": "APP"},
    "update": {"APP": "NAME"},
    "upgrade": {"PHONE": "PHONES"},
    "delete-volume": {"PHONE": "PHONES"},
    "backup": {"VOLUMES": "VOLUME"},
    "restore": {"VOLUMES": "VOLUME", "PHONE": "PHONES"},
    "bench": {"PHONES": "PHONE"},
    "test-long": {"MINUTES": "TIME BUDGET"},
}
# The variables of the targets in tests/rules.mk, which run no command of cloudlet.
_DEVELOPMENT_TARGETS: Final = {
    "bench": ("PHONES", "RUNS"),
    "test-lab": ("MARKS",),
    "test-long": ("PART", "MINUTES"),
    "test-release": ("PART",),
    "test-soak": ("PART",),
}
# What to write instead of a bare word, which is a word that is neither a target nor a variable.
_BARE_WORD_ADVICE: Final = {
    "new-lab": "NAME={}",
    "use": "NAME={}",
    "passphrase": "FORGET=1, CHANGE=1 or nothing; cloudlet asks for the passphrase",
    "search": "WORD={}",
    "add": "APP={}",
    "remove": "APP={}",
    "stop": "APP={}",
    "start": "APP={}",
    "update": "APP={}",
    "ps": "SERVICE={}",
    "secret": "the value when cloudlet asks for it; the command line stays in your shell's history",
    "off": "PHONE={}",
    "on": "PHONE={}",
    "upgrade": "PHONE={}",
    "cp": "one file or folder after FROM=",
    "delete-volume": "VOLUME=... and PHONE=...",
    "backup": '{} after FILE= or inside VOLUMES="..."',
    "backup-test": "nothing after it, because it tests the scheduled backups of all volumes",
    "restore": '{} after FILE= or inside VOLUMES="..."',
    "bench": "PHONES={}",
    "test-long": "PART={}",
    "test-release": "PART={}",
    "test-soak": "PART={}",
}


def check(target: str, make: MakeCall) -> None:
    """Raises :class:`UsageError` for the first mistake in a make target's command line."""
    _check_lab(target, make)
    _check_names(target, make)
    if target.startswith("test"):
        _check_test_selection(target, make)
        _check_test_lab(make)
    _check_spelling(target, make)
    if target in REMOVING:
        _refuse_ignored_narrowing(target, make)
    if make.bare_words and target in _BARE_WORD_ADVICE:
        raise UsageError(_bare_word_message(target, make))
    if target in TARGETS and target not in ("new-lab", "use"):
        _refuse_unknown_lab(target, make)
    if "DEBUG" in make.given:
        make.is_yes("DEBUG")
    if target in TARGETS:
        command(target, make)


def warnings(target: str, make: MakeCall) -> list[str]:
    """Returns warnings about variables that the user may not mean."""
    return [*_not_taken(target, make), *_from_environment(target, make)]


def _from_environment(target: str, make: MakeCall) -> list[str]:
    return [
        f"`make {target}` takes {name}={make.value(name)} from the environment; "
        f"if you do not mean that, run `unset {name}`"
        for variable in (TARGETS[target] if target in _ON_DATA else ())
        if (name := variable.name) in _CHOOSING_DATA.split() and name not in make.given
        if any(variable.words(make))
    ]


def _not_taken(target: str, make: MakeCall) -> list[str]:
    """A variable that the target does not take is no error, because a script may pass the same
    variables to several targets, or have variables of its own."""
    known = {name for other in TARGETS for name in _variables_of(other)}
    used = {name for goal in (target, *make.goals) for name in _variables_of(goal)}
    # Scripts pass YES to any target, in case it asks.
    expected = [*used, "YES", *_COMMON.split(), *_OF_OTHER_PROGRAMS.split()]
    accepted = " ".join(name for name in _variables_of(target) if name not in _COMMON.split())
    advice = f"; it has {accepted}" if accepted else ""
    return [
        f"`make {target}` ignores {name}{advice or '; leave it out'}"
        if name in known
        else f"`make {target}` has no {name}, and only puts it into the environment{advice}"
        for name in make.typed
        if not any(fnmatchcase(name, pattern) for pattern in expected)
    ]


def _bare_word_message(target: str, make: MakeCall) -> str:
    word = make.bare_words[0]
    advice = _BARE_WORD_ADVICE[target]
    if target == "update" and word == "undo":
        advice = "UNDO=1"
    elif target == "test-long" and word.isdigit():
        advice = "MINUTES={}"
    quoting = ". A value with spaces needs quotes" if make.typed else ""
    if advice.removesuffix("={}") in make.typed:
        return (
            f"`make {target}` takes no bare word, such as {word}{quoting}, "
            "and a second value needs a second command"
        )
    return f"`make {target}` takes no bare word; write {advice.format(word)}{quoting}"


def _check_lab(target: str, make: MakeCall) -> None:
    """Refuses a make call that would act on another lab, or on more of it, than the user means."""
    _require_lab_name(make)
    if target in TARGETS and target not in ("new-lab", "use"):
        _refuse_lab_as_word_or_lab_variable(target, make)
        _refuse_lab_in_name(target, make)
    if target in ("up", "preview", "backup", "restore"):
        _refuse_empty_app(make)
    if target == "restore":
        _refuse_empty_choice_of_data(make, "FILE", "VOLUMES", "AT", "PHONE")
    if target == "update":
        _refuse_empty_choice_of_data(make, "SERVICE")
    if target == "cp":
        _refuse_empty_choice_of_data(make, "AT")
    if target == "backup-test" and "FILE" in make.typed:
        raise UsageError(
            "`make backup-test` tests the scheduled backups, and no FILE; leave it out"
        )
    if target == "clean":
        _refuse_lab_for_clean(make)
    if target in ("remove", "stop", "start", "logs", "restart"):
        _refuse_application_as_stack(target, make)
    if target in ("down", "clean"):
        _refuse_partial_removal(target, make)
        _refuse_lab_in_any_variable(target, make)


def _require_lab_name(make: MakeCall) -> None:
    if not make.stack:
        raise UsageError(
            "STACK is empty; write the name of a lab, as in Pulumi.<lab>.yaml, or leave STACK out"
        )
    if fnmatchcase(make.stack, "Pulumi.*.yaml"):
        name = make.stack.removeprefix("Pulumi.").removesuffix(".yaml")
        raise UsageError(f"STACK is a lab's name, not its file; write STACK={name}")


def _refuse_empty_app(make: MakeCall) -> None:
    """Refuses `make up APP=$name` with an unset shell variable."""
    if "APP" in make.given and not make.value("APP"):
        raise UsageError("APP is empty; name a stack, or leave it out for the whole lab")


def _refuse_empty_choice_of_data(make: MakeCall, *names: str) -> None:
    """Refuses `make restore FILE=$file` with an unset shell variable. Without one of these
    variables, the command takes different data, or more volumes."""
    for name in names:
        if name in make.given and not make.value(name).strip():
            raise UsageError(f"{name} is empty; give it a value, or leave it out")


def _refuse_lab_as_word_or_lab_variable(target: str, make: MakeCall) -> None:
    _refuse_lab_names(target, make.bare_words)
    if "LAB" in make.typed and make.value("LAB") != make.stack:
        _refuse_lab_names(target, [make.value("LAB")])


def _refuse_lab_in_name(target: str, make: MakeCall) -> None:
    """Refuses `make up NAME=school`. Also `make use up NAME=school`, because make chooses the lab
    before it runs the first target."""
    name = make.value("NAME")
    if "NAME" not in make.typed or "STACK" in make.typed or "add" in make.goals:
        return
    if name != make.stack and target != "clean":
        earlier = takewhile(lambda goal: goal != target, make.goals)
        if {"use", "new-lab"}.intersection(earlier):
            raise UsageError(_lab_advice(target, name))
        if not {"use", "new-lab"}.intersection(make.goals):
            _refuse_lab_names(target, [name])


def _refuse_unknown_lab(target: str, make: MakeCall) -> None:
    """Refuses `make up scool` and `make up NAME=scool`, which would act on the default lab."""
    if words := [word for word in make.bare_words if not make.may_have_rule(word)]:
        raise UsageError(f"there is no target {words[0]}; {_value_advice(target, words[0], make)}")
    if "STACK" in make.typed:
        return
    used = {name for goal in (target, *make.goals) for name in _variables_of(goal)}
    for name in make.typed:
        value, letters = make.value(name), re.sub("[^A-Z]", "", name.upper())
        if name not in used and value != make.stack and _LAB_VARIABLE.fullmatch(letters):
            raise UsageError(f"`make {target}` has no {name}; {_value_advice(target, value, make)}")


def _value_advice(target: str, value: str, make: MakeCall) -> str:
    """Returns where a stray value may belong: in the first argument that is absent, or in STACK."""
    names = [variable.name for variable in TARGETS[target] if variable.kind.endswith("argument")]
    if target in WITH_SHELL_LINE:
        names.append("CMD")
    absent = [name for name in names if not make.value(name)]
    advice = _lab_advice(target, value)
    return f"write {absent[0]}={value}, or {advice}" if absent else advice


def _refuse_lab_for_clean(make: MakeCall) -> None:
    if "STACK" in make.typed and make.stack != "dev" and make.goals == ["clean"]:
        raise UsageError(
            "`make clean` removes the lab dev and all that cloudlet installed here, and has no "
            f"STACK; to remove one lab, write `make down STACK={make.stack}`"
        )


def _refuse_application_as_stack(target: str, make: MakeCall) -> None:
    """Refuses `make stop STACK=notes`: Docker calls an application a stack, and Pulumi a lab."""
    if make.value("APP") or make.value("SERVICE") or make.bare_words:
        return
    if list(make.typed) == ["STACK"] and not Path(f"Pulumi.{make.stack}.yaml").exists():
        raise UsageError(
            f"STACK chooses a lab; for an application, write `make {target} APP={make.stack}`"
        )


def _refuse_partial_removal(target: str, make: MakeCall) -> None:
    names_part = any(name in make.typed for name in ("APP", "PHONE", "SERVICE", "VOLUME"))
    if names_part or make.bare_words:
        raise UsageError(f"`make {target}` {REMOVING[target]}; {_narrowing_advice(target)}")


def _refuse_ignored_narrowing(target: str, make: MakeCall) -> None:
    """Refuses `make down app=notes`, `LAB=school` and `DRY_RUN=1`, which would remove something
    that the user does not mean."""
    used = {name for goal in (target, *make.goals) for name in _variables_of(goal)}
    for name in make.typed:
        if name in used:
            continue
        has_no = f"`make {target}` {REMOVING[target]}, and has no {name}"
        if intended_name(name, _NARROWING):
            raise UsageError(f"{has_no}; {_narrowing_advice(target)}")
        letters = re.sub("[^A-Z]", "", name.upper())
        if letters == "NAME" and _lacks_argument(target, make):
            raise UsageError(f"{has_no}; {_narrowing_advice(target)}")
        if _LAB_VARIABLE.fullmatch(letters):
            raise UsageError(f"{has_no}; {_lab_advice(target, make.value(name))}")
        if letters == "DRY" or "DRYRUN" in letters or intended_name(letters, ["DRYRUN"]):
            raise UsageError(f"{has_no} or anything like it; nothing was done")


def _lacks_argument(target: str, make: MakeCall) -> bool:
    """Returns whether the line does not name the application or volume that the target needs."""
    return any(
        variable.kind == "argument" and variable.name in _NARROWING
        for variable in TARGETS[target]
        if not make.value(variable.name)
    )


def _narrowing_advice(target: str) -> str:
    narrowing = [variable.name for variable in TARGETS[target] if variable.name in _NARROWING]
    if narrowing:
        return f"choose with {' and '.join(narrowing)}"
    return "for one application, run `make remove APP=...` and `make up`"


def _refuse_lab_in_any_variable(target: str, make: MakeCall) -> None:
    """Refuses `make down NAME=school`, which would remove the default lab."""
    if "STACK" in make.typed:
        return
    words = [word for name in make.typed for word in make.value(name).split()]
    _refuse_lab_names(target, [word for word in words if word != make.stack])


def _refuse_lab_names(target: str, words: Sequence[str]) -> None:
    """Refuses `make up school` and `make down LAB=school`, which would act on the default lab."""
    files = {file.name for file in Path().glob("Pulumi.*.yaml")}
    for word in words:
        if f"Pulumi.{word}.yaml" in files:
            raise UsageError(_lab_advice(target, word))


def _lab_advice(target: str, lab: str) -> str:
    # `clean` always removes the lab dev.
    goal = "down" if target == "clean" else target
    return f"to choose the lab, write `make {goal} STACK={lab}`"


def _check_names(target: str, make: MakeCall) -> None:
    """Refuses make variables that the make target would ignore."""
    has_no = f"`make {target}` has no"
    for right, wrong_names in _MIX_UPS.get(target, {}).items():
        for wrong in wrong_names.split():
            if wrong in make.given and not _is_passed_on(right, make):
                raise UsageError(f"{has_no} {wrong}; write {right}={make.value(wrong)}")
    if target == "update" and "SERVICE" in make.given and not make.value("APP"):
        raise UsageError(
            "`make update` works on a whole stack; write APP= and the name of the stack of "
            f"{make.value('SERVICE')}"
        )
    if target in WITH_SHELL_LINE and "COMMAND" in make.given:
        raise UsageError(f"{has_no} COMMAND; write CMD")
    if target == "failover" and "PHONE" in make.typed:
        move = f"make move VOLUME=... PHONE={make.value('PHONE')}"
        raise UsageError(f"{has_no} PHONE; to choose the phone, write `{move}`")
    if target in _STRICT:
        known = [variable.name for variable in TARGETS[target]]
        for name in make.typed:
            if not any(fnmatchcase(name, pattern) for pattern in known + _COMMON.split()):
                right = intended_name(name, _variables_of(target))
                advice = f"; write {right}={make.value(name)}" if right else ""
                raise UsageError(f"{has_no} {name}; it has {' '.join(known)}{advice}")


def _check_spelling(target: str, make: MakeCall) -> None:
    """Refuses a variable that is close to one of the target's. Others may be the user's own."""
    # All goals share one command line. A nested make also inherits that of unknown outer goals.
    goals = [*TARGETS, *_DEVELOPMENT_TARGETS] if make.is_nested else [target, *make.goals]
    valid_names = {name for goal in goals for name in _variables_of(goal)}
    for name in make.given:
        if name in valid_names:
            continue
        right = intended_name(name, _variables_of(target))
        if right and not _is_passed_on(right, make):
            raise UsageError(f"`make {target}` has no {name}; write {right}={make.value(name)}")


def _is_passed_on(name: str, make: MakeCall) -> bool:
    """Returns whether an outer Makefile sets the variable. A similar name is then its own, as in
    `for s in $(STACKS); do $(MAKE) up STACK=$$s; done`."""
    return make.is_nested and bool(make.value(name))


def _variables_of(target: str) -> list[str]:
    names = [variable.name for variable in TARGETS.get(target, ())]
    if target in WITH_SHELL_LINE:
        names.append("CMD")
    return [*names, *_DEVELOPMENT_TARGETS.get(target, ()), "STACK", "DEBUG", "PYTHON"]


def _check_test_selection(target: str, make: MakeCall) -> None:
    """Refuses a test filter that would be ignored, because the wrong tests take hours."""
    suites = ("test-long", "test-release", "test-soak")
    for name, owners in (("PART", suites), ("MARKS", ("test-lab",)), ("MINUTES", ("test-long",))):
        if name in make.given and not {*owners} & {*make.goals}:
            right = f"make {owners[0]} {name}={make.value(name)}"
            raise UsageError(f"{name} is only for {', '.join(owners)}; write `{right}`")
    minutes = make.value("MINUTES")
    if target == "test-long" and minutes and not re.fullmatch("[1-9][0-9]{0,5}", minutes):
        raise UsageError(f"MINUTES={minutes} is no time budget; write a whole number, such as 60")
    if target not in suites:
        return
    folders = {file.parent for file in Path("tests/lab").glob("*/*/test_*.py")}
    parts = ["unit", "simulation", *sorted({folder.name for folder in folders})]
    subjects = sorted({f"{folder.parent.name}/" for folder in folders})
    for name in make.typed:
        if name in ("PART", "STACK") or name.startswith("CLOUDLET"):
            continue
        is_misspelled = sorted(name.upper().removesuffix("S")) == sorted("PART")
        if is_misspelled or {*make.value(name).split()} & {*parts, *subjects}:
            raise UsageError(f"`make {target}` has no variable `{name}`; write PART")


def _check_test_lab(make: MakeCall) -> None:
    name = make.value("CLOUDLET_TEST_LAB")
    if name and not lab_name.PATTERN.fullmatch(name):
        raise UsageError(
            f"CLOUDLET_TEST_LAB={name} is no name of a simulated lab; write {lab_name.RULE}"
        )
