"""Finds configured variables and secrets that no compose file uses, usually typos. Does no I/O."""

import re
from collections.abc import Collection, Iterable

from components.compose.spelling import misspelt, nearest

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
# ``$NAME``, ``${NAME``, or the variable that a secret or config names.
_REFERENCE = re.compile(r"""(?:\$\{?|environment: +["']?)([A-Za-z_][A-Za-z0-9_]*)""")


def references(text: str) -> set[str]:
    """Returns the names of the ``${NAME}`` variables that a compose file's text may use."""
    bare = re.findall(rf"(?m)^ +(?:- +)?({_NAME.pattern}):? *$", text)
    return {*_REFERENCE.findall(text), *bare}


def unused_variables(stack: str, texts: Iterable[str], names: Iterable[str]) -> list[str]:
    """Returns a warning for each variable in ``names`` that the compose files ``texts`` do not use.
    Returns none if a file has ``env_file``, ``include`` or ``extends``, which may use them."""
    text = "\n".join(texts)
    words = set(_NAME.findall(text))
    if "env_file" in words or re.search(r"\b(include|extends):", text):
        return []
    lines: list[str] = []
    for name in names:
        if name not in words and name != "COMPOSE_PROFILES":
            near = nearest(name, _REFERENCE.findall(text))
            hint = f"did you mean {near}?" if near else "remove it"
            lines.append(f"stacks.{stack}.variables.{name}: the compose file has none; {hint}")
    return lines


def misspelt_secrets(
    secrets: Iterable[str], files: Iterable[tuple[str, Collection[str]]]
) -> list[str]:
    """Returns a warning for each unused secret whose name resembles an undefined variable. Other
    unused secrets get no warning, because the user's own Pulumi program may read them.
    ``files`` has each compose file's text, and the variables that are defined for it."""
    used: set[str] = set()
    lacking: set[str] = set()
    for text, variables in files:
        used.update(_NAME.findall(text))
        lacking.update({*_REFERENCE.findall(text)} - {*variables})
    return [
        f"secrets.{name}: no compose file uses it; did you mean {near}?"
        for name in secrets
        if name not in used and (near := misspelt(name, lacking))
    ]
