"""Finds Dockerfile mistakes that every builder would reject, so that a preview can report them.

It checks only the FROM lines, and reports only definite mistakes. Does no I/O.
"""

import re

from components.compose.node import one_of

from .dockerfile_syntax import directives, instructions

# The standard Dockerfile frontend, in any version and from any registry.
_STANDARD_FRONTEND = re.compile(r"(?:.*/)?docker/dockerfile(?:-upstream)?(?:[:@].*)?")
# The beginnings of files in other languages, and of comments that name another language.
_OTHER = ("#!", "//", "{")
_FROM = re.compile(r"^[ \t]*FROM[ \t]+(.*)", re.IGNORECASE | re.MULTILINE)
_NAME = re.compile(r"[ \t]AS[ \t]+(\S+)", re.IGNORECASE)


def mistake(text: str, target: str) -> str:
    """Returns a Dockerfile error that any builder would report, without the file name; or "".

    ``target`` is the stage to build; empty means the last one.
    """
    usual = _STANDARD_FRONTEND.fullmatch(directives(text).get("syntax", "docker/dockerfile"))
    if not usual or text.startswith(_OTHER):
        return ""
    # A misread here-document could hide a stage, and so refuse a valid file.
    lines = "\n".join(instructions(text, skip_here_documents=False))
    if not lines.strip():
        return "is empty; start it with FROM and an image"
    stages = _FROM.findall(lines)
    if not stages:
        return "has no FROM; start it with FROM and an image"
    names = [name.lower() for stage in stages for name in _NAME.findall(stage)]
    if not target or target.lower() in names or (target.isdecimal() and int(target) < len(stages)):
        return ""
    how = one_of(names) if names else f"FROM … AS {target}, or remove target"
    return f'has no stage "{target}" for target; write {how}'
