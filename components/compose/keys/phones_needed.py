"""Reads the extension keys with which a service, such as a replicated database, requires a minimum
number of phones, or phones that are all 32-bit or all 64-bit."""

from collections.abc import Mapping, Sequence

from components.compose.node import YamlNode

# The least number of phones that must meet the service's constraints.
PHONES_NEEDED = "x-cloudlet-phones"
# Whether the service's phones must be all 32-bit or all 64-bit.
SAME_WORD_SIZE = "x-cloudlet-same-word-size"


def phones_needed(entries: Mapping[str, Sequence[YamlNode]]) -> dict[str, int]:
    """Returns each service's minimum number of phones, from the key ``x-cloudlet-phones``."""
    return {name: node.integer(minimum=1) for name, node in _nodes(entries, PHONES_NEEDED)}


def same_word_size(entries: Mapping[str, Sequence[YamlNode]]) -> tuple[str, ...]:
    """Returns the services whose compose files forbid a mix of 32-bit and 64-bit phones."""
    written = {name: node.boolean() for name, node in _nodes(entries, SAME_WORD_SIZE)}
    return tuple(name for name, same in written.items() if same)


def _nodes(entries: Mapping[str, Sequence[YamlNode]], key: str) -> list[tuple[str, YamlNode]]:
    services = ((name, node.entries()) for name, nodes in entries.items() for node in nodes)
    return [(name, keys[key]) for name, keys in services if key in keys]
