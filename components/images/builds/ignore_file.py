"""Parses and applies a ``.dockerignore`` as Docker's own matcher does. Does no I/O.

Docker and BuildKit use the rules of github.com/moby/patternmatcher. Git has other rules: for
Docker, ``*`` matches only names in the top folder of the build context.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass

from components.base.errors import CloudletError
from components.compose.report import one_line

# One character in a bracket expression, which may be escaped.
_LETTER = r"(?:\\.|[^\\\]-])"
_SET = re.compile(rf"\[\^?(?:{_LETTER}(?:-{_LETTER})?)+\]", re.DOTALL)
_ESCAPED = re.compile(r"\\.|[\[&|~]", re.DOTALL)
_TOKEN = re.compile(r"(?P<deep>\*\*/?)|(?P<escaped>\\.)|.", re.DOTALL)

# For each pattern, whether it matches a path or a folder above it.
PatternMatches = tuple[bool, ...]


class IgnoreError(ValueError, CloudletError):
    """Docker would reject a line of a ``.dockerignore``. The message names the line and its fix."""


@dataclass(frozen=True)
class _Pattern:
    expression: re.Pattern[str]
    is_exception: bool
    text: str


@dataclass(frozen=True)
class IgnorePatterns:
    """The patterns of a ``.dockerignore``. Without patterns, no file is ignored."""

    patterns: tuple[_Pattern, ...] = ()

    @property
    def has_exceptions(self) -> bool:
        """Whether a ``!`` pattern may include a file inside an ignored folder."""
        return any(pattern.is_exception for pattern in self.patterns)

    def asks_for(self, path: str) -> bool:
        """Returns whether a ``!`` pattern names this very path, without a wildcard."""
        return any(
            rule.is_exception and rule.text in (path, literal(path)) for rule in self.patterns
        )

    def match(self, path: str, above: PatternMatches = ()) -> tuple[bool, PatternMatches]:
        """Returns whether ``path``, which is relative to the build context, is ignored.

        The last pattern that matches the path, or a folder above it, decides. The second value says
        which patterns matched; pass it as ``above`` for the paths inside ``path``.
        """
        is_ignored = False
        matches: list[bool] = []
        for number, pattern in enumerate(self.patterns):
            is_match = bool(above and above[number])
            # Docker skips a pattern that would not change the result, for this path and below it.
            if not is_match and pattern.is_exception == is_ignored:
                is_match = pattern.expression.fullmatch(path) is not None
            matches.append(is_match)
            is_ignored = not pattern.is_exception if is_match else is_ignored
        return is_ignored, tuple(matches)


def parse(text: str) -> IgnorePatterns:
    """Parses the text of a ``.dockerignore``. Raises IgnoreError."""
    patterns: list[_Pattern] = []
    for number, line in enumerate(text.split("\n"), start=1):
        # For Docker, a line is a comment only if # is its first character.
        written = "" if line.startswith("#") else line.strip()
        try:
            pattern = _normalize(written)
            is_exception = pattern.startswith("!")
            if pattern == "!":
                raise IgnoreError(
                    'has nothing after the "!"; write the name of a file that the build needs'
                )
            # No file in the context can have this name.
            if pattern not in (".", "/"):
                text = pattern.removeprefix("!")
                patterns.append(_Pattern(_compile(text), is_exception, text))
        except IgnoreError as error:
            raise IgnoreError(f'line {number}: "{one_line(written)}" {error}') from None
    return IgnorePatterns(tuple(patterns))


def literal(path: str) -> str:
    """Returns the line of a ``.dockerignore`` that matches just this path."""
    escaped = re.sub(r"[*?\[\\]", r"\\\g<0>", path)
    return re.sub(r"^[#!]", r"\\\g<0>", escaped)


def _normalize(line: str) -> str:
    sign, written = ("!", line[1:].strip()) if line.startswith("!") else ("", line)
    path = os.path.normpath(written).replace("//", "/", 1) if written else ""
    # Docker cleans the pattern once more, with its `!`, before it looks for that sign.
    return os.path.normpath(sign + (path.removeprefix("/") or path))


def _compile(pattern: str) -> re.Pattern[str]:
    try:
        return re.compile("".join(_expression(pattern)), re.DOTALL)
    except re.error:
        raise IgnoreError("has a range of letters in the wrong order") from None


def _expression(pattern: str) -> Iterator[str]:
    # A leading ** before literal text matches any prefix, even part of a name.
    if pattern.startswith("**") and not re.search(r"[*?\\[\]]", rest := pattern[2:]):
        yield rf"(?:.*/)?{re.escape(rest[1:])}" if rest[:1] == "/" else f".*{re.escape(rest)}"
        return
    position = 0
    while position < len(pattern):
        if pattern[position] == "[":
            letters = _SET.match(pattern, position)
            if letters is None:
                raise IgnoreError(
                    r'has a "[" that starts no set such as [a-z]; write \[ for a plain one'
                )
            inside = letters[0][1:-1]
            sign, inside = ("^", inside[1:]) if inside[0] == "^" else ("", inside)
            inside = _ESCAPED.sub(lambda match: re.escape(match[0][-1]), inside)
            yield f"[{sign}{inside}]"
            position = letters.end()
            continue
        token = _TOKEN.match(pattern, position)
        assert token is not None
        position = token.end()
        if token["deep"]:
            yield ".*" if position == len(pattern) else "(?:.*/)?"
        elif token["escaped"]:
            yield re.escape(token[0][1])
        elif token[0] == "\\":
            raise IgnoreError(f"ends in a backslash; write {pattern[:-1]}")
        else:
            yield {"*": "[^/]*", "?": "[^/]"}.get(token[0]) or re.escape(token[0])
