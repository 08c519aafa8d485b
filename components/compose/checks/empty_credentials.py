"""Finds the unset variables that would become an empty password, key or token. Does no I/O.

Many servers take an empty password for none. Any other unset variable is empty, as in Compose.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from components.base import typed_passwords
from components.compose.interpolate import Substitution, TemplateError, substitute

# Unset variables in a row. Each is marked as \0NAME\0, so that its place can be found.
_GAP = re.compile(r"(?:\0\w+\0)+")
_LEAD = re.compile(r"""(?<![\w.-])(?:([\w.-]{1,100})(?:=|": *)|(--?[\w-]{1,100}) +)["']?$""")
_URL_USER = re.compile(r"://[^\s/@:]*:$")
_VALUE_END = re.compile(r"""$|[\s"'&;]""")
_MAX_LEAD_LENGTH = 200


def marked(
    result: Substitution, template: str, variables: Mapping[str, str], *, compose: bool
) -> str:
    """Returns the text of ``result`` with NAME between two NULs for each unset variable; empty if
    there is none, or if their places are unknown."""
    if marks := {variable.name: f"\0{variable.name}\0" for variable in result.unset}:
        # A branch that only a set variable selects may be invalid.
        with suppress(TemplateError):
            return substitute(template, {**variables, **marks}, compose=compose).text
    return ""


def among(result: Substitution, marked_text: str, *, key: str) -> list[str]:
    """Returns those unset variables of ``result`` that stand for a credential, by their own name
    or by their place. ``key`` is the name, or the command's option, that the value follows."""
    unset = dict.fromkeys(variable.name for variable in result.unset)
    placed = {*_whole_credentials(key, marked_text)}
    return [name for name in unset if name in placed or typed_passwords.is_credential_name(name)]


def _whole_credentials(key: str, text: str) -> Iterator[str]:
    """Yields the marked variables of which a credential in ``text`` consists wholly."""
    for gap in _GAP.finditer(text):
        before = text[max(0, gap.start() - _MAX_LEAD_LENGTH) : gap.start()]
        name = key if gap[0] == text else ""
        if (lead := _LEAD.search(before)) and _VALUE_END.match(text, gap.end()):
            name = lead[1] or lead[2]
        is_in_url = _URL_USER.search(before) and text.startswith("@", gap.end())
        if is_in_url or typed_passwords.is_credential_name(name):
            yield from gap[0].split("\0")
