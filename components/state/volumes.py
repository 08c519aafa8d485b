"""Reads a Dockerfile's VOLUME lines as the releases up to c323d354 did. Does no I/O.

All stages share their variables here, and a space ends even a quoted value. Do not correct that:
states have hashes of these results, by which :func:`choose_reading` knows an unedited service.
A different reading would change which of its paths have a volume.
"""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from components.compose.model import UNKNOWN_DEFINITION, ImageVolumes, Service
from components.images.builds import dockerfile_volumes

DockerfileReader = Callable[[str, str, Mapping[str, str]], tuple[str, list[str]]]

_COMMENT = re.compile(r"^[ \t]*#.*\n?", re.MULTILINE)
_BLANK = re.compile(r"^[ \t]*\n", re.MULTILINE)
_VARIABLE = re.compile(r"\$(?:\{(\w+)\}|(\w+))")


class Reading(NamedTuple):
    """A service's image to look up, the paths that its Dockerfile adds, and the hashes of both."""

    image: str
    added_paths: list[str]
    hashes: ImageVolumes


def choose_reading(
    service: Service, last: ImageVolumes | None, read_with: Callable[[DockerfileReader], Reading]
) -> tuple[Reading, bool]:
    """Returns the reading that applies to the service, and whether it has the image of ``last``."""
    present = read_with(dockerfile_volumes.volumes)
    if last is None:
        return present, False
    is_same_image = last.image == present.hashes.image
    is_as_recorded = replace(last, paths=()) == present.hashes
    if service.build is None or not last.definition or is_as_recorded:
        return present, is_same_image

    legacy = read_with(volumes)
    if legacy.hashes.image != last.image:
        return present, is_same_image
    # An older release may have misread this Dockerfile. The correction waits for an edit.
    is_edited = last.definition not in (legacy.hashes.definition, UNKNOWN_DEFINITION)
    return present if is_edited else legacy, True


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
    text = text.replace("\r\n", "\n")
    text = _BLANK.sub("", _COMMENT.sub("", text))
    return re.sub(r"\\[ \t]*\n", " ", text).splitlines()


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
