"""Explains libyaml's errors, with the line that the user must correct."""

import re

import yaml

# In http://shop and in cloudlet:phones, the colon belongs to the word.
_GLUED_KEY = re.compile(r"\s*(?!cloudlet:)([A-Za-z_][\w.-]*:)(?!//)\S")
# By the error's context. The mistake is where that begins, which may be far above the error.
_UNCLOSED = {
    "while parsing a flow mapping": "the { is not closed, or a comma is missing",
    "while parsing a flow sequence": "the [ is not closed, or a comma is missing",
    "while scanning a quoted scalar": "the quote is not closed",
}
# By the error's problem, or else by its context. The word that a problem quotes may be a password.
_ADVICE = {
    "found unexpected ':'": "write a space after the colon, or the value in quotes",
    "found invalid Unicode character escape code": (
        "this escape is no whole character; write the character itself"
    ),
    "found undefined alias": (
        "no anchor above has this name; a value that begins with * must be in quotes"
    ),
    "could not determine a constructor for the tag": (
        "an unknown tag; a value that begins with ! must be in quotes"
    ),
    "while parsing a quoted scalar": (
        "a backslash in double quotes begins an escape; use single quotes"
    ),
    "while scanning a tag": "a value that begins with ! must be in quotes",
    "found undefined tag handle": "a value that begins with ! must be in quotes",
    "while scanning an alias": "a value that begins with * or & must be in quotes",
    "while scanning an anchor": "a value that begins with * or & must be in quotes",
}


def glued_key(text: str) -> str | None:
    """Suggests a fix if ``text`` starts with a YAML key and no space, as in ``image:shop``."""
    match = _GLUED_KEY.match(text)
    return f"write a space after {match[1]}" if match else None


def explain(error: yaml.MarkedYAMLError, text: str) -> tuple[yaml.Mark | None, str]:
    """Returns the position of a YAML syntax ``error`` in ``text``, and an explanation."""
    problem, context = error.problem or "it cannot be read", error.context or ""
    if context in _UNCLOSED:
        return error.context_mark, _UNCLOSED[context]
    if problem == "could not find expected ':'":
        glued = glued_key(_line_around(error.context_mark, text)[1])
        return error.context_mark, glued or "a key without a colon and a space after it"
    before, after = _line_around(error.problem_mark, text)
    without_word = re.sub(r" ['\"].*", "", problem)
    if advice := _ADVICE.get(problem) or _ADVICE.get(without_word) or _ADVICE.get(context):
        what = advice
    elif problem.startswith("mapping values are not allowed"):
        if error.problem_mark and (mistake := _glued_above(error.problem_mark, text)):
            return mistake
        what = (
            "YAML allows no key here; check the indentation of this line and of the line before, "
            'and the colon there, or quote a value that contains ": "'
        )
    elif context in ("while parsing a block mapping", "while parsing a block collection"):
        what = "this line has a different indentation than the lines around it"
        if before.strip():
            what = "text after the end of a value; check the quotes here and above"
    elif after.startswith("\t"):
        what = "a tab as indentation; write spaces"
    elif problem == "found character that cannot start any token":
        what = f"a value that begins with {after[:1]} must be in quotes"
    elif problem.startswith("but") and context:
        what = f"{context}, {problem}"
    else:
        what = problem
    return error.problem_mark, what


def _line_around(mark: yaml.Mark | None, text: str) -> tuple[str, str]:
    """Returns the text of a line before and after ``mark``, which may lie below the last line."""
    lines = text.splitlines()
    if mark is None or mark.line >= len(lines):
        return "", ""
    return lines[mark.line][: mark.column], lines[mark.line][mark.column :]


def _glued_above(mark: yaml.Mark, text: str) -> tuple[yaml.Mark, str] | None:
    """Returns a position and a fix if the YAML line above ``mark`` lacks a space after ``key:``."""
    above = text.splitlines()[: mark.line]
    for number, line in reversed(list(enumerate(above))):
        begin = len(line) - len(line.lstrip())
        if line[begin : begin + 1] not in ("", "#"):
            what = glued_key(line)
            return (yaml.Mark(mark.name, 0, number, begin, None, 0), what) if what else None
    return None
