"""Explains YAML errors from tabs, and from Unicode spaces and code fences of a web page."""

import re

# Unicode spaces from web pages and word processors, which are not whitespace in YAML.
_ODD = "\u00a0\u2000-\u200b\u202f\u205f\u3000\ufeff"
ODD_BLANK = "a no-break space, copied from a web page; write plain spaces"
_ODD_BLANK = re.compile(rf"^\s*[{_ODD}]|[:-][{_ODD}]")


def cause(text: str, line: int) -> tuple[int, str] | None:
    """Returns the 0-based line and an explanation if a code fence, a tab or a Unicode space caused
    the syntax error at ``line``."""
    lines = text.split("\n")[: line + 1]
    for number, content in enumerate(lines):
        if content.strip().startswith("```"):
            return number, "``` belongs to a web page, not to the file; remove the line"
    indentation = re.match(r"\s*", lines[-1])
    if indentation and "\t" in indentation[0]:
        return line, "a tab as indentation; write spaces"
    for number, content in enumerate(lines):
        if _ODD_BLANK.search(content):
            return number, ODD_BLANK
    return None


def has_odd_blank(text: str) -> bool:
    """Whether a Unicode space starts ``text``, or follows a colon or a hyphen."""
    return _ODD_BLANK.search(text) is not None
