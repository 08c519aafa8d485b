"""Finds Dockerfile mistakes that every builder would reject, so that a preview can report them.

It checks only the FROM lines, and reports only definite mistakes. It also reads the VOLUME lines.
Does no I/O.
"""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from components.compose.node import one_of

_DIRECTIVE = re.compile(r"#\s*(?P<name>[a-z]+)\s*=\s*(?P<value>\S+)\s*")
# The standard Dockerfile frontend, in any version and from any registry.
_STANDARD_FRONTEND = re.compile(r"(?:.*/)?docker/dockerfile(?:-upstream)?(?:[:@].*)?")
# The beginnings of files in other languages, and of comments that name another language.
_OTHER = ("#!", "//", "{")
_COMMENT = re.compile(r"^[ \t]*#.*\n?", re.MULTILINE)
_BLANK = re.compile(r"^[ \t]*\n", re.MULTILINE)
_CONTINUED = r"[ \t]*\n"
_FROM = re.compile(r"^[ \t]*FROM[ \t]+(.*)", re.IGNORECASE | re.MULTILINE)
_VARIABLE = re.compile(r"\$(?:\{(\w+)\}|(\w+))")
_NAME = re.compile(r"[ \t]AS[ \t]+(\S+)", re.IGNORECASE)


def mistake(text: str, target: str) -> str:
    """Returns a Dockerfile error that any builder would report, without the file name; or "".

    ``target`` is the stage to build; empty means the last one.
    """
    text = text.removeprefix("\ufeff").replace("\r\n", "\n")
    directives = _directives(text)
    usual = _STANDARD_FRONTEND.fullmatch(directives.get("syntax", "docker/dockerfile"))
    if not usual or text.startswith(_OTHER):
        return ""
    lines = _BLANK.sub("", _COMMENT.sub("", text))
    if not lines.strip():
        return "is empty; start it with FROM and an image"
    joined = re.sub(re.escape(directives.get("escape", "\\")) + _CONTINUED, " ", lines)
    stages = _FROM.findall(joined)
    if not stages:
        return "has no FROM; start it with FROM and an image"
    names = [name.lower() for stage in stages for name in _NAME.findall(stage)]
    if not target or target.lower() in names or (target.isdecimal() and int(target) < len(stages)):
        return ""
    how = one_of(names) if names else f"FROM … AS {target}, or remove target"
    return f'has no stage "{target}" for target; write {how}'


@dataclass(frozen=True)
class _Stage:
    """A build stage, with the image and the volumes that it inherits from earlier stages."""

    image: str = ""
    volumes: list[str] = field(default_factory=list[str])


def volumes(text: str, target: str, args: Mapping[str, str]) -> tuple[str, list[str]]:
    """Returns the base image of the stage ``target``, and the paths that VOLUME lines add to it.
    It leaves out a name or path that depends on a variable of the base image."""
    stage = _target_stage(text, target, args)
    paths = [path for path in stage.volumes if "$" not in path]
    if stage.image == "scratch" or "$" in stage.image:
        return "", paths
    return stage.image, paths


def _target_stage(text: str, target: str, args: Mapping[str, str]) -> _Stage:
    """Returns the stage ``target``, or else the last one."""
    variables: dict[str, str] = {}
    stages: dict[str, _Stage] = {}
    current = _Stage()
    for line in _instructions(text):
        keyword, *words = _expanded(line, variables).split() or [""]
        operands = [word.strip("\"'") for word in words if not word.startswith("--")]
        match keyword.upper(), operands:
            case "ENV", [name, value] if "=" not in name:
                variables[name] = value
            case "ENV", _:
                variables |= _assignments(operands, overrides={})
            case "ARG", _:
                variables |= _assignments(operands, overrides=args)
            case "FROM", [base, *alias] if not alias or alias[0].upper() == "AS":
                parent = stages.get(base.lower(), _Stage(image=base))
                current = _Stage(image=parent.image, volumes=list(parent.volumes))
                # A stage without a name goes by its number.
                name = "".join(alias[1:]).lower() or str(len(stages))
                stages[name] = current
            case "VOLUME", _:
                current.volumes.extend(_listed(" ".join(words), operands))
            case _:
                pass
    return stages.get(target.lower(), current)


def _instructions(text: str) -> list[str]:
    """Returns each instruction of a Dockerfile on one line."""
    text = text.removeprefix("\ufeff").replace("\r\n", "\n")
    text = _BLANK.sub("", _COMMENT.sub("", text))
    return re.sub(r"\\" + _CONTINUED, " ", text).splitlines()


def _expanded(line: str, variables: Mapping[str, str]) -> str:
    """Replaces ``${NAME}`` and ``$NAME``. An unknown variable stays as it is written."""
    return _VARIABLE.sub(lambda use: variables.get(use[1] or use[2], use[0]), line)


def _assignments(operands: list[str], overrides: Mapping[str, str]) -> dict[str, str]:
    """Reads operands of the form ``NAME=value``. A bare name gets a value only from an override."""
    values: dict[str, str] = {}
    for operand in operands:
        name, equals, value = operand.partition("=")
        if name in overrides:
            values[name] = overrides[name]
        elif equals:
            values[name] = value.strip("\"'")
    return values


def _listed(text: str, words: list[str]) -> list[str]:
    with suppress(ValueError):
        if text.startswith("["):
            return [*map(str, json.loads(text))]
    return words


def _directives(text: str) -> dict[str, str]:
    found: dict[str, str] = {}
    for line in text.splitlines():
        match = _DIRECTIVE.fullmatch(line.strip().lower())
        if match is None:
            break
        found[match["name"]] = match["value"]
    return found
