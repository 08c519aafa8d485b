"""Merges files and services as Compose does (``override/`` of compose-go)."""

from collections.abc import Iterable

from components.compose.node import YamlNode

from .nodes import Keys, PairList, node_like, plain, text, without

_REPLACED = {("command",), ("entrypoint",), ("healthcheck", "test")}
# Lists of a service in which each value, or each target, counts once.
_SETS = (
    *("cap_add", "cap_drop", "configs", "dns", "dns_opt", "dns_search", "extra_hosts"),
    *("group_add", "secrets", "tmpfs", "volumes"),
)
# Where a target without a folder is mounted.
_FOLDERS = {"configs": "/", "secrets": "/run/secrets/"}


def overridden(
    base: YamlNode, over: YamlNode, tagged: Iterable[tuple[str, ...]], path: tuple[str, ...] = ()
) -> YamlNode:
    """Merges ``over`` into ``base``. Both are in Compose's long syntax, at the key path ``path`` of
    their files. ``tagged`` lists the key paths with ``!override`` or ``!reset`` in ``over``."""
    for tagged_path in tagged:
        if tagged_path[: len(path)] == path:
            base = without(base, tagged_path[len(path) :])
    return _merged(base, over, path)


def _merged(base: YamlNode, over: YamlNode, path: tuple[str, ...]) -> YamlNode:
    inside = path[2:] if path[:1] == ("services",) else ()
    if inside in _REPLACED or inside[:-1] in {("environment",), ("labels",), ("build", "args")}:
        return over
    if over.value is None:
        return base
    if path[:1] == ("networks",) and path[2:] == ("ipam", "config"):
        return over
    if base.is_list and over.is_list:
        joined = base.items()
        for item in over.items():
            if inside != ("label_file",) or plain(item) not in map(plain, joined):
                joined.append(item)
        return node_like(over, joined)
    if not (base.is_mapping and over.is_mapping):
        return over
    older, newer = base.entries(), over.entries()
    if inside == ("logging",) and len({text(side, "driver") for side in (older, newer)} - {""}) > 1:
        return over
    for key, node in newer.items():
        older[key] = _merged(older[key], node, (*path, key)) if key in older else node
    return node_like(over, PairList(older) if inside == ("environment",) else older)


def remove_repeats(service: Keys) -> None:
    """Removes duplicates from a service's lists, keeping the last item for each value or target."""
    for key in _SETS:
        if key in service:
            last = {identity(item, key): item for item in service[key].items()}
            service[key] = node_like(service[key], list(last.values()))


def identity(item: YamlNode, key: str) -> str:
    """Returns the value or target by which an item counts once in the list ``key``."""
    keys = item.entries() if item.is_mapping else {"source": item}
    name = text(keys, "target") or text(keys, "source")
    if key == "tmpfs":
        return name.partition(":")[0]
    return name.removeprefix(_FOLDERS.get(key, ""))
