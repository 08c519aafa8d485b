"""Checks ``x-cloudlet-begins-with``: a required prefix of a secret, config or variable."""

import re
from collections.abc import Mapping, Sequence

from components.compose.model import Service
from components.compose.node import YamlNode, one_of
from components.project.plan_data import PLACEHOLDER

# A list of allowed prefixes; on a service, one list for each environment variable. In a prefix, a
# placeholder such as <port> matches any text.
BEGINS_WITH = "x-cloudlet-begins-with"
_ANY_TEXT = re.compile(r"<[^<>\s]+>")
_DOUBTFUL_ADDRESSES = {
    r"(.*@)?(localhost|127(\.\d+){3})([:/]|$)": (
        "leads to the service's own container; write an address on the phones' network"
    ),
    r".*…": "still has the … of an example; write your own address",
    r".* $": "ends with a space; remove the space",
    r"ntfy\.sh/[^?]*$": "makes ntfy show messages as JSON; add ?template=alertmanager",
}


def check_environment(
    services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]
) -> None:
    """Reports non-empty environment variables that lack the prefix that ``x-cloudlet-begins-with``
    requires. ``entries`` has each service's YAML node in each compose file."""
    for name, places in entries.items():
        for place in places:
            wanted = place.entries().get(BEGINS_WITH)
            if not wanted:
                continue
            for variable, starts in wanted.entries().items():
                value = services[name].environment.get(variable, "")
                if value and (wrong := missing_prefix(value.encode(), starts)):
                    _written(variable, places, starts).problem(wrong)
                else:
                    warn_of_address(value, _written(variable, places, starts))


def warn_of_address(value: str, place: YamlNode) -> None:
    """Warns if ``value`` is a URL that probably does not work, such as one with ``localhost``."""
    for pattern, words in _DOUBTFUL_ADDRESSES.items():
        if re.match(rf"\w+://{pattern}", value):
            place.warn(f"the address {words}")


def missing_prefix(data: bytes, starts: YamlNode) -> str:
    """Returns "" if ``data`` begins with a prefix in ``starts``, or else an error message."""
    texts = starts.texts()
    if not texts or any(_begins(data, text) for text in (*texts, PLACEHOLDER)):
        return ""
    return f"must begin with {one_of(item.shown for item in starts.items())}"


def _begins(data: bytes, text: str) -> bool:
    start, *others = (part.encode() for part in _ANY_TEXT.split(text))
    if not data.startswith(start):
        return False
    end = len(start)
    for part in others:
        # A placeholder at the end matches at least one character.
        position = data.find(part, end if part else end + 1)
        if position < 0:
            return False
        end = position + len(part)
    return True


def _written(variable: str, places: Sequence[YamlNode], otherwise: YamlNode) -> YamlNode:
    """Returns the last ``environment`` entry for ``variable``, or ``otherwise`` if none exists."""
    for place in reversed(places):
        environment = place.entries().get("environment")
        if environment and variable in (pairs := environment.pairs()):
            return pairs[variable]
    return otherwise
