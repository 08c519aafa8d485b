"""Says where a variable has its value, so that a message can name the key to correct."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Origin:
    """``key`` is the variable's place in the lab's file. ``plain``: messages may show its value."""

    key: str
    plain: bool = False

    @property
    def is_shared(self) -> bool:
        """Whether all stacks see the variable, so that it may be meant for a different one."""
        return self.key.startswith("secrets.")

    @property
    def is_own(self) -> bool:
        """Whether the lab's file sets the variable for this stack alone."""
        return self.key.startswith(("stacks.", "stackSecrets."))


# By variable. Variables that cloudlet sets itself, such as PWD, have no origin.
Origins = Mapping[str, Origin]


def keys(variables: Iterable[str], origins: Origins) -> str:
    """The places of these variables, as in ``secrets.A and secrets.B``."""
    return " and ".join(dict.fromkeys(origins[name].key for name in variables if name in origins))


def may_show(variables: Iterable[str], origins: Origins) -> bool:
    """Whether a message may show a text with the values of all these variables."""
    return all(name in origins and origins[name].plain for name in variables)
