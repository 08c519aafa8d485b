"""Merges a service that is in several files, as ``docker stack deploy -c one -c two`` does.

The rules are those of the Docker CLI (``cli/compose/loader/merge.go``). Lists are concatenated, and
mappings are merged key by key. A scalar replaces the earlier one, unless it is zero or empty, which
the CLI reads as unset. A warning names each value that the merge ignores or drops unexpectedly.

``collapse.py`` merges ports, mounts, secrets and configs, and ``environment.py`` the environment.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from .node import YamlNode
from .report import KEPT
from .substitution import Text
from .translation.nodes import node_like
from .units import parse_duration, parse_size

type Rule = Callable[[YamlNode, YamlNode], YamlNode]
_NO = ("", "n", "no", "false", "off")


def merged(layers: Sequence[Mapping[str, YamlNode]]) -> dict[str, YamlNode]:
    """Merges a service's keys from all compose files, in their order."""
    keys = dict(layers[0])
    for layer in layers[1:]:
        keys = _apply_rules(_SERVICE, keys, layer)
    return keys


def _apply_rules(
    rules: Mapping[str, Rule], base: Mapping[str, YamlNode], over: Mapping[str, YamlNode]
) -> dict[str, YamlNode]:
    keys = dict(base)
    for key, node in over.items():
        rule = rules.get(key, _replaced)
        keys[key] = rule(base[key], node) if key in base else node
    return keys


def _replaced(base: YamlNode, over: YamlNode) -> YamlNode:  # noqa: ARG001  (as every rule is called)
    return over


def _unless(is_zero: Callable[[YamlNode], bool]) -> Rule:
    def rule(base: YamlNode, over: YamlNode) -> YamlNode:
        if not is_zero(over):
            return over
        if not is_zero(base):
            over.warn(KEPT)
        return base

    return rule


def _is_false(node: YamlNode) -> bool:
    return not node.value or (isinstance(node.value, str) and node.value.lower() in _NO)


def _zero_by(parse: Callable[[str], float]) -> Callable[[YamlNode], bool]:
    def is_zero(node: YamlNode) -> bool:
        try:
            return not node.value or (isinstance(node.value, str) and parse(node.value) == 0)
        except ValueError:
            return False

    return is_zero


_word = _unless(lambda node: not node.value)
_flag = _unless(_is_false)
_number = _unless(_zero_by(float))
_time = _unless(_zero_by(parse_duration))
_size = _unless(_zero_by(parse_size))


def _nested(rules: Mapping[str, Rule]) -> Rule:
    def rule(base: YamlNode, over: YamlNode) -> YamlNode:
        return node_like(over, _apply_rules(rules, _non_null(base), _non_null(over)))

    return rule


def _non_null(node: YamlNode) -> dict[str, YamlNode]:
    return {key: entry for key, entry in node.entries().items() if entry.value is not None}


def _appended(base: YamlNode, over: YamlNode) -> YamlNode:
    return node_like(over, [*_listed(base), *_listed(over)])


def _listed(node: YamlNode) -> list[YamlNode]:
    return [node] if node.is_text else node.items()


def _mapped(base: YamlNode, over: YamlNode) -> YamlNode:
    return node_like(over, base.pairs() | over.pairs())


def _named(node: YamlNode) -> dict[str, YamlNode]:
    if not node.is_list:
        return node.entries()
    return {item.text(): item.below(item.path, None) for item in node.items()}


def _depends_on(base: YamlNode, over: YamlNode) -> YamlNode:
    return node_like(over, _named(base) | _named(over))


def _extra_hosts(base: YamlNode, over: YamlNode) -> YamlNode:
    return node_like(over, [*_hosts(base), *_hosts(over)])


def _hosts(node: YamlNode) -> Iterable[YamlNode]:
    if node.is_list:
        return node.items()
    return [
        entry.below(entry.path, _after(f"{host}=", entry.value))
        if isinstance(entry.value, str)
        else entry
        for host, entry in sorted(node.entries().items())
    ]


def _after(prefix: str, value: str) -> str:
    """Prepends ``prefix`` to ``value``, and keeps the uninterpolated form for error messages."""
    return value.after(prefix) if isinstance(value, Text) else prefix + value


def _networks(base: YamlNode, over: YamlNode) -> YamlNode:
    networks = _named(base)
    for key, node in _named(over).items():
        before = networks.get(key)
        if before is None or before.value is None:
            networks[key] = node
        elif node.value is not None:
            networks[key] = _attachment(before, node)
    return node_like(over, networks)


def _attachment(base: YamlNode, over: YamlNode) -> YamlNode:
    """Merges a service's network entry: the aliases of ``over``, and the options of ``base``."""
    older, newer = _non_null(base), _non_null(over)
    if "driver_opts" in newer:
        option = newer["driver_opts"]
        option.warn(
            "has no effect, because docker stack deploy uses the network's options from the "
            "earlier file; write them in that file"
        )
    if "aliases" in older and "aliases" not in newer:
        over.warn(
            "docker stack deploy drops the aliases from the earlier file; write them again in "
            "this file"
        )
    kept = {key: entry for key, entry in older.items() if key not in ("aliases", "driver_opts")}
    options = {"driver_opts": older["driver_opts"]} if "driver_opts" in older else {}
    added = {key: entry for key, entry in newer.items() if key != "driver_opts"}
    return node_like(over, kept | options | added)


def _logging(base: YamlNode, over: YamlNode) -> YamlNode:
    older, newer = _non_null(base), _non_null(over)
    drivers = [side["driver"] for side in (older, newer) if "driver" in side]
    drivers = [driver for driver in drivers if driver.value != ""]
    if len({driver.text() for driver in drivers}) > 1:
        return over
    keys = {"driver": drivers[0]} if drivers else {}
    if "options" in older:
        options = older["options"]
        if "options" in newer:
            options = _mapped(options, newer["options"])
        keys["options"] = options
    elif "options" in newer:
        option = newer["options"]
        option.warn(
            "has no effect, because docker stack deploy adds options only if the earlier file has "
            "some; write them in that file"
        )
    return node_like(over, keys)


def _test(base: YamlNode, over: YamlNode) -> YamlNode:
    over.warn(
        "docker stack deploy joins this test with the one in the earlier file; write the test in "
        "one file only"
    )
    return node_like(over, [*_words(base), *_words(over)])


def _words(node: YamlNode) -> list[YamlNode]:
    return [node.below(node.path, "CMD-SHELL"), node] if node.is_text else node.items()


def _build(base: YamlNode, over: YamlNode) -> YamlNode:
    """Merges ``build`` by the Compose specification; docker stack deploy has no rule for it."""
    return _nested({"args": _mapped, "secrets": _appended})(_long(base), _long(over))


def _long(node: YamlNode) -> YamlNode:
    return node_like(node, {"context": node}) if node.is_text else node


_POLICY: Mapping[str, Rule] = {
    "delay": _time,
    "failure_action": _word,
    "max_failure_ratio": _number,
    "monitor": _time,
    "order": _word,
}
_DEPLOY: Mapping[str, Rule] = {
    "endpoint_mode": _word,
    "labels": _mapped,
    "mode": _word,
    "placement": _nested(
        {"constraints": _appended, "max_replicas_per_node": _number, "preferences": _appended}
    ),
    "resources": _nested(
        {
            "limits": _nested({"cpus": _word, "memory": _size, "pids": _number}),
            "reservations": _nested(
                {"cpus": _word, "generic_resources": _appended, "memory": _size}
            ),
        }
    ),
    "restart_policy": _nested({"condition": _word, "delay": _time, "window": _time}),
    "rollback_config": _nested(_POLICY),
    "update_config": _nested(_POLICY),
}
_SERVICE: Mapping[str, Rule] = {
    "build": _build,
    "cap_add": _appended,
    "cap_drop": _appended,
    "command": _word,
    "depends_on": _depends_on,
    "deploy": _nested(_DEPLOY),
    "dns": _appended,
    "dns_opt": _appended,
    "dns_search": _appended,
    "entrypoint": _word,
    "extra_hosts": _extra_hosts,
    "healthcheck": _nested(
        {
            "disable": _flag,
            "interval": _time,
            "start_interval": _time,
            "start_period": _time,
            "test": _test,
            "timeout": _time,
        }
    ),
    "hostname": _word,
    "image": _word,
    "init": _flag,
    "isolation": _word,
    "labels": _mapped,
    "logging": _logging,
    "networks": _networks,
    "oom_score_adj": _number,
    "read_only": _flag,
    "restart": _word,
    "security_opt": _appended,
    "stdin_open": _flag,
    "stop_grace_period": _time,
    "stop_signal": _word,
    "sysctls": _mapped,
    "tty": _flag,
    "ulimits": _nested({}),
    "user": _word,
    "working_dir": _word,
}
