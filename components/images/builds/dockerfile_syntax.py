"""Splits a Dockerfile into parser directives, instructions and words. Does no I/O."""

import re
from collections import deque
from collections.abc import Iterator, Mapping

from components.base.errors import CloudletError

_BACKSLASH = "\\"
_DIRECTIVE = re.compile(r"#\s*(?P<name>[a-z]+)\s*=\s*(?P<value>.+)")
_KNOWN_DIRECTIVES = ("syntax", "escape", "check")
_HERE_DOCUMENT = re.compile(r"\d*<<-?(?P<end>[^<]+)")
_SPACED_HERE_DOCUMENT = re.compile(r"<<\s+")
_VARIABLE = re.compile(r"\$(?:\{(\w+)\}|(\w+))")
# Linux's limit for one environment variable. Variables that repeat each other grow fast.
_MAX_LENGTH = 128 * 1024


class VariableTooLongError(CloudletError):
    """A Dockerfile's variables expand to more text than a container can have."""

    def __init__(self) -> None:
        super().__init__(
            f"a variable is longer than {_MAX_LENGTH} characters; put its value into a file"
        )


def directives(text: str) -> dict[str, str]:
    """Returns the ``# name=value`` lines at the top, in their order and in lower case."""
    values_by_name: dict[str, str] = {}
    for line in _lines(text):
        match = _DIRECTIVE.fullmatch(line.strip().lower())
        if match is None:
            break
        values_by_name[match["name"]] = match["value"]
    return values_by_name


def escape_character(text: str) -> str:
    """Returns the character that continues a line and escapes the next character."""
    for name, value in directives(text).items():
        if name not in _KNOWN_DIRECTIVES:
            # To BuildKit it is a comment, which ends the directives.
            break
        if name == "escape" and value == "`":
            return value
    return _BACKSLASH


def instructions(text: str, *, skip_here_documents: bool = True) -> Iterator[str]:
    """Yields each instruction on one line. Without ``skip_here_documents``, the text of a
    here-document counts as instructions too."""
    escape = escape_character(text)
    lines = deque(_lines(text))
    instruction = ""
    while lines:
        line = lines.popleft().rstrip(" \t\r")
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        instruction += line.removesuffix(escape)
        if not line.endswith(escape):
            yield instruction
            if skip_here_documents:
                _skip_here_documents(instruction, lines)
            instruction = ""
    yield instruction


def _skip_here_documents(instruction: str, lines: deque[str]) -> None:
    """Removes the text of each ``<<END`` from ``lines``. Without such an end, it removes nothing,
    so that no VOLUME gets lost."""
    keyword, rest = split_first_word(instruction)
    if keyword.upper() == "ONBUILD":
        keyword, rest = split_first_word(rest)
    if keyword.upper() not in ("RUN", "COPY", "ADD"):
        return
    rest = _SPACED_HERE_DOCUMENT.sub("<<", rest)
    # These words follow the shell's rules, whatever the escape directive says.
    for start in filter(None, map(_HERE_DOCUMENT.fullmatch, words(rest, _BACKSLASH))):
        end = evaluate(start["end"], {}, _BACKSLASH)
        ends = (count for count, line in enumerate(lines, 1) if line.lstrip("\t") == end)
        for _ in range(next(ends, 0)):
            lines.popleft()


def split_first_word(text: str) -> tuple[str, str]:
    """Returns the first word and the rest. Either may be empty."""
    first_word, *rest = text.strip().split(maxsplit=1) or [""]
    return first_word, "".join(rest)


def words(text: str, escape: str) -> list[str]:
    """Splits at the spaces that are neither quoted nor escaped. The words keep their quotes."""
    return [word[0] for word in re.finditer(rf"(?:{_quoted_pattern(escape)}|\S)+", text)]


def evaluate(word: str, variables: Mapping[str, str], escape: str) -> str:
    """Removes quotes, and replaces ``${NAME}`` and ``$NAME``. An unknown variable stays. Raises
    VariableTooLongError."""
    inserted = 0

    def value_of(use: re.Match[str]) -> str:
        nonlocal inserted
        value = variables.get(use[1] or use[2], use[0])
        inserted += len(value)
        if inserted > _MAX_LENGTH:
            raise VariableTooLongError
        return value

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

    plain = rf"[^{re.escape(escape)}'\"]+"
    return re.sub(f"{_quoted_pattern(escape)}|{plain}", evaluate_part, word)


def _quoted_pattern(escape: str) -> str:
    mark = re.escape(escape)
    double = f'"(?P<double>(?:{mark}.|[^"{mark}])*)"'
    return f"{mark}(?P<escaped>.)|'(?P<single>[^']*)'|{double}"


def _lines(text: str) -> list[str]:
    return text.replace("\r\n", "\n").split("\n")
