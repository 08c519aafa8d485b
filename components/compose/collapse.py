"""Merges the ports, mounts, secrets or configs that a service has in several compose files.

The rule is the Docker CLI's (``mergeSlice`` in its ``cli/compose/loader/merge.go``).
"""

from collections.abc import Callable, Iterable
from typing import TypeAlias, TypeVar

from .node import YamlNode

_Item = TypeVar("_Item")
_Placed: TypeAlias = tuple[_Item, YamlNode]


def collapse(
    nodes: Iterable[YamlNode | None],
    read: Callable[[YamlNode], Iterable[_Placed[_Item]]],
    *,
    key: Callable[[_Item], str],
    what: str,
) -> list[_Placed[_Item]]:
    """Merges a service's list, such as its ports, from several compose files.

    ``nodes`` has each file's list, or ``None``. Of items with the same ``key``, the last is kept.
    As in Docker, a merge also drops duplicates within one file, with a warning that names ``what``.
    """
    merged: list[_Placed[_Item]] | None = None
    for node in nodes:
        items = [] if node is None else list(read(node))
        if merged is None:
            merged = None if node is None else items
            continue
        for side in (merged, items):
            last = {key(item): place for item, place in side}
            for item, place in side:
                if last[key(item)] is not place:
                    place.warn(
                        "is lost: if several files have the same service, docker stack deploy "
                        f"keeps only the last {what}"
                    )
        together = {key(item): (item, place) for item, place in (*merged, *items)}
        merged = [together[item_key] for item_key in sorted(together)]
    return merged or []
