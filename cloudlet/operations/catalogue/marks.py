"""Expands a template's references, with a placeholder for each secret and domain. Does no I/O."""

import itertools
import json
import re
from collections.abc import Container, Mapping
from typing import Any

from . import helpers

_REFERENCE = re.compile(r"\$\{([^${}]+)\}")
MARK = re.compile(r"\0(\w+)\0")
_LONGEST = 1024**2
_MOST_SECRETS = 100


class Marks:
    """Expands a template's ``${...}`` references. A secret or domain becomes ``\\0NAME\\0``."""

    def __init__(self, variables: Mapping[str, Any]) -> None:
        self.written = {name: as_text(value) for name, value in variables.items()}
        self._filled: dict[str, str] = {}
        self._in_flight: set[str] = set()
        self._secrets: dict[str, tuple[str, str]] = {}
        self._numbers = itertools.count()

    def variable(self, name: str) -> str:
        if name not in self._filled:
            self._in_flight.add(name)
            self._filled[name] = self.fill(self.written[name], name)
            self._in_flight.remove(name)
        return self._filled[name]

    def fill(self, text: str, purpose: str) -> str:
        """Expands the references in ``text``. Generated secrets are named after ``purpose``."""
        if "\0" in text:
            raise ValueError(f"{purpose} contains a NUL character")
        filled = ""
        for index, part in enumerate(_REFERENCE.split(text)):
            filled += self._value(part, purpose) if index % 2 else part
            if len(filled) > _LONGEST or len(self._secrets) > _MOST_SECRETS:
                raise ValueError(f"{purpose} is larger than 1 MiB, or there are too many secrets")
        return filled

    def secret(self, helper: str, purpose: str) -> str:
        """Returns the mark of a new secret, which ``helper`` generates."""
        if len(self._secrets) > _MOST_SECRETS:
            raise ValueError("there are too many secrets")
        mark = f"\0secret{next(self._numbers)}\0"
        self._secrets[mark] = (helper, purpose)
        return mark

    def token(self, key: str, claims: str, purpose: str) -> str:
        """Returns the mark of a JSON web token that is signed with the secret marked ``key``."""
        # The helper's arguments are separated by colons, so it gets the claims as a variable.
        self._filled[variable := f"claims of {purpose}"] = claims
        return self.secret(f"jwt:{key}:{variable}", purpose)

    def replace_value(self, value: str, mark: str) -> None:
        """Replaces the variables with this value, so that tokens are signed with the secret."""
        self._filled = {
            name: mark if text == value else text for name, text in self._filled.items()
        }

    def name_secrets(self, environment: Mapping[str, str], compose: str) -> dict[str, str]:
        """Returns a variable name for each generated secret, by its placeholder. A secret overrides
        the ``environment`` variable of the same name. So it reuses a variable's name only if that
        variable's value is exactly the secret."""
        names: dict[str, str] = {}
        taken = {*environment, *re.findall(r"\w+", compose), "PWD", "HOME"}
        for mark, (_, purpose) in self._secrets.items():
            same = [name for name, value in environment.items() if value == mark]
            wanted = variable_name(purpose)
            names[mark] = (
                wanted if wanted in same else same[0] if same else unused_name(wanted, taken, "_")
            )
            taken.add(names[mark])
        return names

    def make_secrets(self, names: Mapping[str, str], kept: Mapping[str, str]) -> dict[str, str]:
        def value(mark: str) -> str:
            if mark in names and names[mark] not in made:
                # A token may use its own variable as its key. The empty value ends that recursion.
                made[names[mark]] = ""
                made[names[mark]] = helpers.secret(self._secrets[mark][0], revealed)
            return made.get(names.get(mark, ""), "")

        def revealed(variable: str) -> str:
            return MARK.sub(lambda mark: value(mark[0]), self._filled.get(variable, variable))

        made = dict(kept)
        return {name: value(mark) for mark, name in names.items()}

    def _value(self, reference: str, purpose: str) -> str:
        # In `password = "${password}"`, the reference means the helper; elsewhere, the variable.
        if reference in self.written and reference not in self._in_flight:
            return self.variable(reference)
        if reference == "domain":
            return f"\0domain{next(self._numbers)}\0"
        if helpers.SECRET.fullmatch(reference):
            return self.secret(reference, purpose)
        return helpers.plain(reference) or f"${{{reference}}}"


def as_text(value: object) -> str:
    """Returns a TOML value as the text of a variable."""
    return value if isinstance(value, str) else json.dumps(value, default=str)


def unused_name(name: str, taken: Container[str], joint: str) -> str:
    """Returns ``name``, with ``joint`` and a number if it is taken."""
    numbered = (f"{name}{joint}{number}" for number in itertools.count(2))
    return next(
        candidate for candidate in itertools.chain([name], numbered) if candidate not in taken
    )


def variable_name(purpose: str) -> str:
    """Returns a valid name of an environment variable for this purpose."""
    return re.sub(r"[^A-Z0-9]+|^(?=[0-9]|$)", "_", purpose.upper())
