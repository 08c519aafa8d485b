"""Reads a ``.dockerignore`` as Docker's own matcher does. Pure.

Docker and BuildKit use the rules of github.com/moby/patternmatcher. Git has other rules: for
Docker, ``*`` matches only names at the top.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass

from components.compose.report import one_line

# A letter in brackets, which may have a backslash before it.
_LETTER = r"(?:\\.|[^\\\]-])"
_SET = re.compile(rf"\[\^?(?:{_LETTER}(?:-{_LETTER})?)+\]", re.DOTALL)
_ESCAPED = re.compile(r"\\.|[\[&|~]", re.DOTALL)
_TOKEN = re.compile(r"(?P<deep>\*\*/?)|(?P<escaped>\\.)|.", re.DOTALL)

Met = tuple[bool, ...]


class IgnoreError(ValueError):
    """A line that Docker refuses. The text names the line and says what to write."""


@dataclass(frozen=True)
class _Pattern:
    expression: re.Pattern[str]
    is_exception: bool


@dataclass(frozen=True)
class IgnorePatterns:
    """The patterns of a ``.dockerignore``. Without patterns, every file counts."""

    patterns: tuple[_Pattern, ...] = ()

    @property
    def has_exceptions(self) -> bool:
        """Whether a file may count although its folder is ignored."""
        return any(pattern.is_exception for pattern in self.patterns)

    def match(self, path: str, above: Met = ()) -> tuple[bool, Met]:
        """Whether ``path`` is ignored. It starts at the context's folder.

        The last pattern that matches the path, or a folder above it, decides. The second value says
        which patterns matched; pass it as ``above`` for the paths in this folder.
        """
        out = False
        met: list[bool] = []
        for number, pattern in enumerate(self.patterns):
            meets = bool(above and above[number])
            # Docker skips a pattern that would not change the result, for this path and below it.
            if not meets and pattern.is_exception == out:
                meets = pattern.expression.fullmatch(path) is not None
            met.append(meets)
            out = not pattern.is_exception if meets else out
        return out, tuple(met)


def parse(text: str) -> IgnorePatterns:
    """The patterns of a ``.dockerignore``.

    Raises:
        IgnoreError: with the number of the line.
    """
    found: list[_Pattern] = []
    for number, line in enumerate(text.removeprefix("\ufeff").split("\n"), start=1):
        # To Docker, a line is a comment only if it begins with the sign.
        written = "" if line.startswith("#") else line.strip()
        try:
            pattern = _cleaned(written)
            is_exception = pattern.startswith("!")
            if pattern == "!":
                raise IgnoreError(
                    'has nothing after the "!"; write the name of a file that the build needs'
                )
            # No file in the context can have this name.
            if pattern not in (".", "/"):
                found.append(_Pattern(_compiled(pattern.removeprefix("!")), is_exception))
        except IgnoreError as error:
            raise IgnoreError(f'line {number}: "{one_line(written)}" {error}') from None
    return IgnorePatterns(tuple(found))


def _cleaned(line: str) -> str:
    """The shortest path with the same meaning. Docker ignores a slash at its start."""
    sign, written = ("!", line[1:].strip()) if line.startswith("!") else ("", line)
    path = os.path.normpath(written).replace("//", "/", 1) if written else ""
    # Docker cleans the pattern once more, with its `!`, before it looks for that sign.
    return os.path.normpath(sign + (path.removeprefix("/") or path))


def _compiled(pattern: str) -> re.Pattern[str]:
    try:
        return re.compile("".join(_expression(pattern)), re.DOTALL)
    except re.error:
        raise IgnoreError("has a range of letters in the wrong order") from None


def _expression(pattern: str) -> Iterator[str]:
    # Two stars before ordinary letters match any beginning, also that of a name.
    if pattern.startswith("**") and not re.search(r"[*?\\[\]]", rest := pattern[2:]):
        yield rf"(?:.*/)?{re.escape(rest[1:])}" if rest[:1] == "/" else f".*{re.escape(rest)}"
        return
    place = 0
    while place < len(pattern):
        if pattern[place] == "[":
            letters = _SET.match(pattern, place)
            if letters is None:
                raise IgnoreError(
                    r'has a "[" that starts no set such as [a-z]; write \[ for a plain one'
                )
            inside = letters[0][1:-1]
            sign, inside = ("^", inside[1:]) if inside[0] == "^" else ("", inside)
            inside = _ESCAPED.sub(lambda each: re.escape(each[0][-1]), inside)
            yield f"[{sign}{inside}]"
            place = letters.end()
            continue
        token = _TOKEN.match(pattern, place)
        assert token is not None
        place = token.end()
        if token["deep"]:
            yield ".*" if place == len(pattern) else "(?:.*/)?"
        elif token["escaped"]:
            yield re.escape(token[0][1])
        elif token[0] == "\\":
            raise IgnoreError(f"ends in a backslash; write {pattern[:-1]}")
        else:
            yield {"*": "[^/]*", "?": "[^/]"}.get(token[0]) or re.escape(token[0])
