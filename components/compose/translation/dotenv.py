"""Reads env files as Compose does (``dotenv/parser.go`` of compose-go).

python-dotenv differs in ``$NAME``, ``$$``, single quotes and ``NAME: value``, and each difference
would change a password.
"""

import re
from collections.abc import Mapping

from components.compose.checks import empty_credentials
from components.compose.interpolate import TemplateError
from components.compose.report import Report
from components.project.hints import set_secret

_BETWEEN = re.compile(r"(?:\s+|#[^\n]*)*+")
_BLANKS = r"[ \t\v\f\r\x85\xa0]*+"
_NAME = re.compile(rf"(?:export[ \t]+)?([\w.\[\]-]++){_BLANKS}(?:([=:]){_BLANKS}|(?=\n)|\Z)")
_VALUE = re.compile(r""""(?:[^"\\]|\\.)*+"|'(?:[^'\\]|\\.)*+'|(?!["'])[^\n]*""", re.DOTALL)
_OLD_LINE_END = re.compile(r"\r\s*\S")
_ESCAPE = re.compile(r"\\(0[0-3][0-7]{2}|.)", re.DOTALL)
_MEANINGS = dict(zip('abfnrtv"\\', '\a\b\f\n\r\t\v"\\', strict=True)) | {"$": "$$"}
# Linux's limit for one environment variable. Variables that repeat each other grow fast.
_MAX_LENGTH = 128 * 1024


def parse_file(
    text: str, form: str, variables: Mapping[str, str], report: Report, earlier: Mapping[str, str]
) -> dict[str, str]:
    """Parses an entry of ``env_file``, whose ``format`` is ``form``."""
    if form == "raw":
        return parse_raw(text, variables)
    return parse_env(text, variables, report, earlier)


def parse_env(
    text: str, variables: Mapping[str, str], report: Report, earlier: Mapping[str, str]
) -> dict[str, str]:
    """Parses an env file. ``${NAME}`` is looked up in ``variables``, then in the lines above, then
    in ``earlier`` files. No message contains part of a value."""
    values: dict[str, str] = {}
    known = {**earlier, **variables}
    position, line, counted = 0, 1, 0
    while (between := _BETWEEN.match(text, position)) and between.end() < len(text):
        line += text.count("\n", counted, between.end())
        counted, place = between.end(), f"line {line}"
        name = _NAME.match(text, between.end())
        value = name and _VALUE.match(text, name.end())
        if not name or not value:
            what = "the quote is not closed" if name else "has no name; write NAME=value"
            if position and "\n" not in between[0]:
                what = "has text after the closing quote; write \\ before a quote inside the value"
            report.problem(place, what)
            break
        position = value.end()
        if _OLD_LINE_END.search(value[0]) and value[0][0] not in "\"'":
            report.warn(
                place,
                "has the line ends of an old Mac, so the next lines become part of its value; "
                "save the file with Unix line ends",
            )
        if name[2]:
            values[name[1]] = _value(name[1], value[0], known, values, place, report)
            known[name[1]] = variables.get(name[1], values[name[1]])
        elif name[1] in variables:
            values[name[1]] = variables[name[1]]
            report.note_stand_ins(name[1], [name[1]])
    return values


def warn_of_overridden(
    values: Mapping[str, str], variables: Mapping[str, str], report: Report
) -> None:
    """Warns of each line of an env file that one of the stack's secrets overrides."""
    for name, value in values.items():
        key = report.origins[name].key if name in report.origins else ""
        if key.startswith("stackSecrets.") and value not in ("", variables.get(name, value)):
            report.warn(
                name,
                f"has no effect, because {key} wins; remove the line, and set the value with "
                f"`{set_secret(key.removeprefix('stackSecrets.'))}`",
            )


def parse_raw(text: str, variables: Mapping[str, str]) -> dict[str, str]:
    """Parses an env file with ``format: raw``, where everything after ``=`` is the value."""
    lines = (line.removesuffix("\r").lstrip().partition("=") for line in text.split("\n"))
    return {
        name: value if equals else variables[name]
        for name, equals, value in lines
        if not name.startswith("#") and (equals or name in variables)
    }


def _value(
    name: str,
    written: str,
    known: Mapping[str, str],
    above: Mapping[str, str],
    place: str,
    report: Report,
) -> str:
    if written.startswith("'"):
        return _ESCAPE.sub(lambda escape: "'" if escape[1] == "'" else escape[0], written[1:-1])
    if written.startswith('"'):
        template = _ESCAPE.sub(_unescaped, written[1:-1])
    else:
        template = written.partition(" #")[0].rstrip()
    plain = "for a plain $, write the value in single quotes"
    try:
        result = report.interpolate(place, template, known, compose=True)
    except TemplateError:
        report.problem(place, f"has a $ that starts no correct variable; {plain}")
        return ""
    if result.missing:
        report.problem(place, "needs a variable that has no value; define it in a line above")
    report.note_stand_ins(name, result.used)
    for used in above.keys() & result.used:
        report.note_shadowing(used, above[used], known)
    marked = empty_credentials.marked(result, template, known, compose=True)
    if empty_credentials.among(result, marked, key=name):
        report.problem(
            place,
            f"{name} uses a variable that has no value, so a password, key or token would be "
            f"empty; define that variable, or write ${{NAME:-}} if it may be empty; {plain}",
        )
    elif result.unset:
        report.warn(place, f"uses a variable that has no value, so that part is empty; {plain}")
    if len(result.text) > _MAX_LENGTH:
        report.problem(place, f"is longer than {_MAX_LENGTH} characters; put the value into a file")
        return ""
    return result.text


def _unescaped(escape: re.Match[str]) -> str:
    return chr(int(escape[1], 8)) if len(escape[1]) > 1 else _MEANINGS.get(escape[1], escape[0])
