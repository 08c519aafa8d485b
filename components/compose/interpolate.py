"""Interpolates ``$NAME``, ``${NAME}``, and the forms with a default value or an error message.

The forms are the Compose specification's, which include all that ``docker stack deploy`` knows::

    ${NAME:-word}  word where NAME is undefined or empty     ${NAME-word}  where undefined
    ${NAME:?word}  an error where undefined or empty         ${NAME?word}  where undefined
    ${NAME:+word}  word where NAME is defined and not empty  ${NAME+word}  where defined
    $$             a dollar sign

A word may contain variables, too. An undefined ``${NAME}`` is empty.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from components.base.errors import CloudletError
from components.base.user_files import MAX_TEXT_MIB

_NAME = re.compile(r"[_a-zA-Z][_a-zA-Z0-9]*", re.ASCII)
_OPERATORS = (":-", ":?", ":+", "-", "?", "+")
_MAX_DEPTH = 20
# The algorithm id between the first two $ of a password hash, unless it is a number.
_HASH = re.compile(r"apr1|argon2(?:d|id?)|bcrypt|g?y|pbkdf2|scrypt|sm3|[HPS]")
MAX_EXPANDED_LENGTH = MAX_TEXT_MIB * 1024**2


class ExpansionError(CloudletError):
    """Variable interpolation has made a compose file's text larger than ``MAX_TEXT_MIB`` MiB."""

    def __init__(self) -> None:
        super().__init__(f"variables expand to more than {MAX_TEXT_MIB} MiB of text; use fewer")


class TemplateError(ValueError, CloudletError):
    """Invalid interpolation syntax. The message suggests a fix, and shows no variable's value."""


@dataclass(frozen=True, kw_only=True)
class Missing:
    """A required variable (``${NAME:?message}``) that is undefined or empty."""

    name: str
    message: str = ""
    empty: bool = False


@dataclass(frozen=True, kw_only=True)
class Unset:
    """An undefined variable. If it is ``bare`` (no braces), its ``$`` may be meant literally."""

    name: str
    bare: bool = False


@dataclass(frozen=True, kw_only=True)
class Substitution:
    """The result of interpolation. ``used`` lists the variables whose values are in ``text``.
    ``missing`` lists required variables without a value, and ``unset`` other undefined ones. Both
    kinds were replaced by empty strings."""

    text: str
    missing: tuple[Missing, ...] = ()
    unset: tuple[Unset, ...] = ()
    used: tuple[str, ...] = ()


def substitute(
    template: str, variables: Mapping[str, str], *, depth: int = 0, compose: bool = False
) -> Substitution:
    """Interpolates each ``${NAME}`` in ``template``. Raises TemplateError or ExpansionError.

    ``depth`` is the nesting level in default values. With ``compose``, as in ``docker compose``, a
    ``$`` that starts no variable is literal, and a default may contain ``{…}``.
    """
    if depth > _MAX_DEPTH:
        raise TemplateError(f"more than {_MAX_DEPTH} variables inside each other; use fewer")
    parts: list[str] = []
    missing: list[Missing] = []
    unset: list[Unset] = []
    used: list[str] = []
    position = length = 0
    while (dollar := template.find("$", position)) >= 0:
        parts.append(template[position:dollar])
        following = template[dollar + 1 : dollar + 2]
        if following == "$":
            parts.append("$")
            position = dollar + 2
        elif following == "{":
            end = _closing_brace(template, dollar + 2, compose=compose)
            filled = _braced(template[dollar + 2 : end], variables, depth, compose=compose)
            parts.append(filled.text)
            missing += filled.missing
            unset += filled.unset
            used += filled.used
            position = end + 1
        elif name := _NAME.match(template, dollar + 1):
            if not compose:
                _refuse_ambiguous(template, name)
            if name[0] not in variables:
                _refuse_hash(template, name)
                unset.append(Unset(name=name[0], bare=True))
            else:
                used.append(name[0])
            parts.append(variables.get(name[0], ""))
            position = name.end()
        elif compose:
            parts.append("$")
            position = dollar + 1
        else:
            raise TemplateError("a $ without a variable's name; write $$ for a plain dollar sign")
        length += len(parts[-1])
        if length > MAX_EXPANDED_LENGTH:
            raise ExpansionError
    parts.append(template[position:])
    return Substitution(
        text="".join(parts), missing=tuple(missing), unset=tuple(unset), used=tuple(used)
    )


def _refuse_ambiguous(template: str, name: re.Match[str]) -> None:
    # docker stack deploy reads "$NAME-x" as "${NAME-x}", and docker compose as "${NAME}-x".
    if re.match(r":?[-?]", template[name.end() :]):
        raise TemplateError(
            f"${name[0]}{template[name.end()]} can be read in two ways; "
            f"write ${{{name[0]}}} with braces"
        )


def _refuse_hash(template: str, name: re.Match[str]) -> None:
    """Rejects an unescaped password hash, which interpolation would silently corrupt."""
    if _HASH.fullmatch(name[0]) and re.match(r"\$[^${]", template[name.end() :]):
        raise TemplateError(
            "a password's hash, in which each $ would start a variable; write $$ for each $"
        )


def _closing_brace(template: str, start: int, *, compose: bool) -> int:
    depth = 0
    position = start
    while position < len(template):
        pair = template[position : position + 2]
        if pair in ("$$", "${"):
            depth += pair == "${"
            position += 2
            continue
        if template[position] == "}":
            if depth == 0:
                return position
            depth -= 1
        depth += compose and template[position] == "{"
        position += 1
    if compose:
        return _closing_brace(template, start, compose=False)
    raise TemplateError("a ${ without its }; close it, or write $$ for a plain dollar sign")


def _braced(
    inside: str, variables: Mapping[str, str], depth: int, *, compose: bool
) -> Substitution:
    name = _NAME.match(inside)
    if not name:
        raise TemplateError("${ needs a variable's name after it, as in ${NAME}")
    rest = inside[name.end() :]
    if not rest and name[0] in variables:
        return Substitution(text=variables[name[0]], used=(name[0],))
    if not rest:
        return Substitution(text="", unset=(Unset(name=name[0]),))
    operator = next((known for known in _OPERATORS if rest.startswith(known)), None)
    if operator is None:
        raise TemplateError(
            f"${{{name[0]}…}} is not a known form; write ${{{name[0]}}}, ${{{name[0]}:-default}}, "
            f"${{{name[0]}:?message}} or ${{{name[0]}:+other}}"
        )
    word = rest[len(operator) :]
    value = variables.get(name[0])
    usable = value is not None and (value != "" or not operator.startswith(":"))
    if operator.endswith("+"):
        return (
            substitute(word, variables, depth=depth + 1, compose=compose)
            if usable
            else Substitution(text="")
        )
    if usable:
        return Substitution(text=value or "", used=(name[0],))
    if operator.endswith("-"):
        return substitute(word, variables, depth=depth + 1, compose=compose)
    absent = Missing(name=name[0], message=word.strip(), empty=value is not None)
    return Substitution(text="", missing=(absent,))
