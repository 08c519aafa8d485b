"""Reads a Dockerfile's base image and VOLUME paths, with BuildKit's variables. Does no I/O."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from .dockerfile_syntax import escape_character, evaluate, instructions, split_first_word, words

_WITH_DEFAULT = re.compile(r"\$\{(?P<name>\w+):-(?P<default>[^{}]*)\}")


@dataclass(frozen=True)
class _Stage:
    """A build stage, with all that it inherits from the stage in its FROM line."""

    image: str = ""
    volumes: list[str] = field(default_factory=list[str])
    variables: dict[str, str] = field(default_factory=dict[str, str])
    arguments: set[str] = field(default_factory=set[str])
    """The names in the stage's own ARG lines, with or without a value."""


def volumes(text: str, target: str, args: Mapping[str, str]) -> tuple[str, list[str]]:
    """Returns the base image of the stage ``target``, and the paths that VOLUME lines add to it.
    It leaves out a name or path with a variable that the Dockerfile does not set."""
    reader = _StageReader(args, escape_character(text))
    for instruction in instructions(text):
        reader.read(instruction)
    stage = reader.stages.get(target.lower(), reader.current)
    paths = [path for path in stage.volumes if path and "$" not in path]
    if stage.image == "scratch" or "$" in stage.image:
        return "", paths
    return stage.image, paths


class _StageReader:
    """Collects the stages of a Dockerfile. ``args`` are the build's arguments."""

    def __init__(self, args: Mapping[str, str], escape: str) -> None:
        self._args = args
        self._escape = escape
        # It gets the ARG lines before the first FROM.
        self._global = _Stage()
        self._of_any_stage: dict[str, str] = {}
        self.stages: dict[str, _Stage] = {}
        self.current = self._global

    def read(self, instruction: str) -> None:
        keyword, rest = split_first_word(instruction)
        match keyword.upper():
            case "FROM":
                self._read_from(self._choose_defaults(rest, self._global))
            case "ARG":
                self._read_arg(rest)
            case "ENV":
                self._read_env(self._choose_defaults(rest, self.current))
            case "VOLUME":
                variables = self._visible_in(self.current)
                paths = _listed(self._choose_defaults(rest, self.current), self._escape)
                self.current.volumes.extend(self._evaluate(path, variables) for path in paths)
            case _:
                pass

    def _choose_defaults(self, text: str, stage: _Stage) -> str:
        """Replaces ``${NAME:-default}`` by ``${NAME}`` or by the default."""

        def choose(use: re.Match[str]) -> str:
            name = use["name"]
            if stage.variables.get(name):
                return "${" + name + "}"
            if stage is self._global or name in stage.variables or name in stage.arguments:
                return use["default"]
            # The base image may set it.
            return use[0]

        return _WITH_DEFAULT.sub(choose, text)

    def _read_from(self, text: str) -> None:
        match [word for word in text.split() if not word.startswith("--")]:
            case [base]:
                # A stage without a name goes by its number.
                name = str(len(self.stages))
            case [base, keyword, alias] if keyword.upper() == "AS":
                name = alias.lower()
            case _:
                # The builder reports this mistake.
                return
        image = self._evaluate(base, self._visible_in(self._global))
        parent = self.stages.get(image.lower(), _Stage(image=image))
        self.current = _Stage(parent.image, list(parent.volumes), dict(parent.variables))
        self.stages[name] = self.current

    def _read_arg(self, text: str) -> None:
        # In BuildKit, an ARG with a value also replaces an earlier ENV for the rest of the build.
        for word in words(text, self._escape):
            written_name, equals, default = self._choose_defaults(word, self.current).partition("=")
            name = self._evaluate(written_name, self._visible_in(self.current))
            self.current.arguments.add(name)
            if name in self._args:
                self._set(name, self._args[name])
            elif equals:
                self._set(name, self._evaluate(default, self._visible_in(self.current)))
            elif name in self._global.variables:
                self._set(name, self._global.variables[name])

    def _read_env(self, text: str) -> None:
        before_line = self._visible_in(self.current)
        first_word, rest = split_first_word(text)
        if "=" not in first_word:
            self._set(self._evaluate(first_word, before_line), self._evaluate(rest, before_line))
            return
        for word in words(text, self._escape):
            name, _, value = word.partition("=")
            self._set(self._evaluate(name, before_line), self._evaluate(value, before_line))

    def _evaluate(self, word: str, variables: Mapping[str, str]) -> str:
        return evaluate(word, variables, self._escape)

    def _set(self, name: str, value: str) -> None:
        self.current.variables[name] = value
        self._of_any_stage[name] = value

    def _visible_in(self, stage: _Stage) -> dict[str, str]:
        # A variable that the stage lacks comes from its base image, which is unknown here. Another
        # stage's value stands in, because deployed services may have their data at such a path.
        return self._of_any_stage | stage.variables


def _listed(text: str, escape: str) -> list[str]:
    with suppress(ValueError):
        if text.startswith("["):
            return [str(path) for path in json.loads(text)]
    return words(text, escape)
