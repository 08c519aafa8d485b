"""Reads a Dockerfile's base image and VOLUME paths, with BuildKit's variables. Does no I/O."""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from .dockerfile import instructions

_VARIABLE = re.compile(r"\$(?:\{(?P<braced>\w+)(?::-(?P<default>[^${}]*))?\}|(?P<bare>\w+))")
_HERE_DOCUMENT = re.compile(r"""\d*<<-?["']?(?P<end>[^<"']+)["']?""")
_QUOTED = r"""\\(?P<escaped>.)|'(?P<single>[^']*)'|"(?P<double>(?:\\.|[^"\\])*)\""""
_WORD = re.compile(rf"(?:{_QUOTED}|\S)+")
_PART = re.compile(rf"{_QUOTED}|[^\\'\"]+")


@dataclass(frozen=True)
class _Stage:
    """A build stage, with all that it inherits from the stage in its FROM line."""

    image: str = ""
    volumes: list[str] = field(default_factory=list[str])
    variables: dict[str, str] = field(default_factory=dict[str, str])


def volumes(text: str, target: str, args: Mapping[str, str]) -> tuple[str, list[str]]:
    """Returns the base image of the stage ``target``, and the paths that VOLUME lines add to it.
    It leaves out a name or path with a variable that has neither a value nor a default."""
    reader = _StageReader(args)
    for instruction in _without_here_documents(instructions(text)):
        reader.read(instruction)
    stage = reader.stages.get(target.lower(), reader.current)
    paths = [path for path in stage.volumes if path and "$" not in path]
    if stage.image == "scratch" or "$" in stage.image:
        return "", paths
    return stage.image, paths


class _StageReader:
    """Collects the stages of a Dockerfile. ``args`` are the build's arguments."""

    def __init__(self, args: Mapping[str, str]) -> None:
        self._args = args
        # It gets the ARG lines before the first FROM.
        self._global = _Stage()
        self._of_any_stage: dict[str, str] = {}
        self.stages: dict[str, _Stage] = {}
        self.current = self._global

    def read(self, instruction: str) -> None:
        keyword, rest = _split_first_word(instruction)
        match keyword.upper():
            case "FROM":
                self._read_from(rest)
            case "ARG":
                self._read_arg(rest)
            case "ENV":
                self._read_env(rest)
            case "VOLUME":
                variables = self._visible_in(self.current)
                self.current.volumes.extend(_evaluate(path, variables) for path in _listed(rest))
            case _:
                pass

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
        image = _evaluate(base, self._visible_in(self._global))
        parent = self.stages.get(image.lower(), _Stage(image=image))
        self.current = _Stage(parent.image, list(parent.volumes), dict(parent.variables))
        self.stages[name] = self.current

    def _read_arg(self, text: str) -> None:
        # In BuildKit, an ARG with a value also replaces an earlier ENV for the rest of the build.
        for word in _words(text):
            name, equals, default = word.partition("=")
            if name in self._args:
                self._set(name, self._args[name])
            elif equals:
                self._set(name, _evaluate(default, self._visible_in(self.current)))
            elif name in self._global.variables:
                self._set(name, self._global.variables[name])

    def _read_env(self, text: str) -> None:
        before_line = self._visible_in(self.current)
        first_word, rest = _split_first_word(text)
        if "=" not in first_word:
            self._set(first_word, _evaluate(rest, before_line))
            return
        for word in _words(text):
            name, _, value = word.partition("=")
            self._set(_evaluate(name, before_line), _evaluate(value, before_line))

    def _set(self, name: str, value: str) -> None:
        self.current.variables[name] = value
        self._of_any_stage[name] = value

    def _visible_in(self, stage: _Stage) -> dict[str, str]:
        # A variable that the stage lacks comes from its base image, which is unknown here. Another
        # stage's value stands in, because deployed services may have their data at such a path.
        return self._of_any_stage | stage.variables


def _without_here_documents(lines: list[str]) -> Iterator[str]:
    """Omits the text of each ``<<END``, whose lines may look like instructions."""
    awaited_ends: list[str] = []
    for line in lines:
        if awaited_ends:
            if line.lstrip("\t") == awaited_ends[0]:
                del awaited_ends[0]
            continue
        yield line
        keyword, rest = _split_first_word(line)
        if keyword.upper() in ("RUN", "COPY", "ADD"):
            starts = map(_HERE_DOCUMENT.fullmatch, _words(rest))
            awaited_ends = [start["end"] for start in starts if start]


def _split_first_word(text: str) -> tuple[str, str]:
    first_word, *rest = text.strip().split(maxsplit=1) or [""]
    return first_word, "".join(rest)


def _words(text: str) -> list[str]:
    """Splits at the spaces that are neither quoted nor escaped. The words keep their quotes."""
    return [word[0] for word in _WORD.finditer(text)]


def _listed(text: str) -> list[str]:
    with suppress(ValueError):
        if text.startswith("["):
            return [str(path) for path in json.loads(text)]
    return _words(text)


def _evaluate(word: str, variables: Mapping[str, str]) -> str:
    """Removes quotes, and replaces ``$NAME``, ``${NAME}`` and ``${NAME:-default}``. An unknown
    variable without a default stays."""

    def value_of(use: re.Match[str]) -> str:
        name = use["braced"] or use["bare"]
        if use["default"] is not None:
            return variables.get(name) or use["default"]
        return variables.get(name, use[0])

    def expand(text: str) -> str:
        return _VARIABLE.sub(value_of, text)

    def evaluate_part(part: re.Match[str]) -> str:
        match part.lastgroup:
            case "escaped" | "single" as literal:
                return part[literal]
            case "double":
                return expand(part["double"])
            case _:
                return expand(part[0])

    return _PART.sub(evaluate_part, word)
