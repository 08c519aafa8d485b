"""Finds Dockerfile mistakes that every builder would reject, so that a preview can report them.

It checks only the FROM lines, and reports only definite mistakes. Does no I/O.
"""

import re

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


def _directives(text: str) -> dict[str, str]:
    found: dict[str, str] = {}
    for line in text.splitlines():
        match = _DIRECTIVE.fullmatch(line.strip().lower())
        if match is None:
            break
        found[match["name"]] = match["value"]
    return found
