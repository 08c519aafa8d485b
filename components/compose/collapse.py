"""Merges the ports, mounts, secrets or configs that a service has in several compose files.

The rule is the Docker CLI's (``mergeSlice`` in its ``cli/compose/loader/merge.go``).
"""

from collections.abc import Callable, Iterable

from .node import YamlNode

type _Placed[Item] = tuple[Item, YamlNode]


def collapse[Item](
    nodes: Iterable[YamlNode | None],
    read: Callable[[YamlNode], Iterable[_Placed[Item]]],
    *,
    key: Callable[[Item], str],
    what: str,
) -> list[_Placed[Item]]:
    """Merges a service's list, such as its ports, from several compose files.

    ``nodes`` has each file's list, or ``None``. Of items with the same ``key``, the last is kept.
    As in Docker, a merge also drops duplicates within one file, with a warning that names ``what``.
    """
    merged: list[_Placed[Item]] | None = None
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
