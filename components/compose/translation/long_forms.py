"""Normalizes compose keys to their long syntax, with paths relative to the application's folder."""

import posixpath
import re

from components.compose.checks.stand_ins import explanation, stand_in_of
from components.compose.folders.data_folders import ROLE, FolderRole
from components.compose.keys.build import REMOTE
from components.compose.keys.mounts import PROPAGATIONS
from components.compose.keys.protections import refuses_mount_option
from components.compose.node import YamlNode
from components.compose.sections import IMPORT
from components.compose.yaml_text import go_text

from .disk import normalize_path
from .nodes import Keys, PairList, items, mapping, node_like, text

WRITABLE = "x-cloudlet-writable"
# Compose takes ./a.env and a.env for two files. This key has a path that is not normalized.
SPELLING = "spelling"
_MOUNT_OPTIONS = ("ro", "rw", "z", "Z", "nocopy", "cached", "delegated", "consistent")


def long_service(node: YamlNode, folder: str) -> YamlNode:
    """Normalizes a service to the long syntax, and resolves its relative paths from ``folder``."""
    keys = {
        key: child
        for key, child in node.entries().items()
        # Keep these two even without a value: in a later file, that resets them to the image's own.
        if child.value is not None or key in ("command", "entrypoint")
    }
    _pairs(keys, "environment", "labels", "sysctls")
    return node_like(node, {key: _long_value(keys, key, folder) for key in keys})


def _long_value(service: Keys, key: str, folder: str) -> YamlNode:
    node = service[key]
    match key:
        case "depends_on" if node.is_list:
            return node_like(node, {name.text(): needs_started(name) for name in node.items()})
        case "networks" if node.is_list:
            return node_like(node, {name.text(): node_like(name, None) for name in node.items()})
        case "depends_on" if node.is_text:
            node.problem(f"must be a list, not {node.shown}; write [{node.shown}]")
            return node_like(node, {})
        case "dns" | "dns_search" | "tmpfs":
            return node_like(node, [item for item in items(service, key) if item.value != ""])
        case "env_file" | "label_file":
            return node_like(node, [_variables_file(file, folder) for file in items(service, key)])
        case "volumes":
            return node_like(node, [_mount(mount, folder) for mount in node.items()])
        case "extra_hosts" if node.is_mapping:
            return _host_lines(node)
        case "build":
            return _long_build(node, folder)
        case "deploy":
            return long_object(node, folder)
        case _:
            return node


def needs_started(place: YamlNode) -> YamlNode:
    """Returns the options that a name in a ``depends_on`` list stands for."""
    return mapping(place, condition="service_started", required=True)


def _variables_file(node: YamlNode, folder: str) -> YamlNode:
    written = node.text() if node.is_text else text(node.entries(), "path")
    keys = _with_path(node, "path", folder).entries()
    if written != posixpath.normpath(written):
        keys[SPELLING] = node_like(node, written)
    return node_like(node, keys)


def _host_lines(node: YamlNode) -> YamlNode:
    """Turns a mapping of hosts into a list with ``host=address`` for each of their addresses."""
    hosts = node.entries()
    lines = [
        node_like(address, f"{host}={address.text()}")
        for host in hosts
        for address in items(hosts, host)
    ]
    return node_like(node, lines)


def _long_build(node: YamlNode, folder: str) -> YamlNode:
    build = _with_path(node, "context", folder).entries()
    _pairs(build, "args")
    return node_like(node, build)


def long_object(node: YamlNode, folder: str) -> YamlNode:
    """Normalizes the paths and labels of a network, volume, secret or config."""
    if not node.is_mapping:
        return node
    keys = _with_path(node, "file", folder).entries()
    if IMPORT in keys and isinstance(keys[IMPORT].value, bool | list | dict):
        wrong = keys.pop(IMPORT)
        wrong.problem(f"must be the path of a folder, as in ./old, not {wrong.shown}")
    keys = _with_path(node_like(node, keys), IMPORT, folder).entries()
    _pairs(keys, "labels")
    return node_like(node, keys)


def _pairs(keys: Keys, *names: str) -> None:
    for name in names:
        if name in keys:
            pairs = {
                key: node_like(node, go_text(node.value)) if isinstance(node.value, bool) else node
                for key, node in keys[name].pairs().items()
            }
            keys[name] = node_like(keys[name], PairList(pairs) if keys[name].is_list else pairs)


def _with_path(node: YamlNode, key: str, folder: str) -> YamlNode:
    keys = {key: node} if node.is_text else node.entries()
    if (path := text(keys, key)) and not REMOTE.match(path):
        keys[key] = resolved(keys[key], path, folder)
    return node_like(node, keys)


def resolved(place: YamlNode, path: str, folder: str) -> YamlNode:
    """Returns the ``path`` that is written at ``place``, resolved from ``folder``."""
    # The names of deployed volumes depend on this meaning.
    if folder != "." and path.startswith(".") and stand_in_of(place) == "PWD":
        place.warn(
            f"${{PWD}} means {folder} here, but for docker compose the folder in which you run "
            f"it; write a relative path from {folder}"
        )
    return node_like(place, normalize_path(folder, path))


def _check_target(place: YamlNode, target: str) -> None:
    if (variable := stand_in_of(place)) and re.search(r"~|\.(/|$)", target):
        report = place.report.problem if target.startswith("~") else place.report.warn
        report(place.path, f"in the mount's target, {explanation(variable)}")
    elif not target.startswith(("/", "~")):
        place.warn(
            f"{place.shown}: the target is no absolute path, so cloudlet puts a / before it; "
            "write SOURCE:/path/in/the/container"
        )


def _mount(node: YamlNode, folder: str) -> YamlNode:
    if node.is_text:
        node = _short_mount(node)
    if not node.is_mapping:
        return node
    keys = node.entries()
    if text(keys, "type") == "bind":
        keys = _with_path(node, "source", folder).entries()
    if target := text(keys, "target"):
        _check_target(keys["target"], target)
        keys["target"] = node_like(keys["target"], normalize_path("/", target))
    if "read_only" in keys and not keys["read_only"].boolean():
        keys[WRITABLE] = node_like(node, True)
    # Compose ignores the options of a different type.
    for key in {"bind", "consistency", "tmpfs", "volume"} - {text(keys, "type")}:
        keys.pop(key, None)
    return node_like(node, keys)


def _short_mount(node: YamlNode) -> YamlNode:
    """Expands a mount's short syntax. An invalid mount is left for the loader to report."""
    parts = node.text().split(":")
    if re.match(r"(\.\.?|[A-Za-z]:)\\", node.text()):
        node.problem("is a path of Windows; write one from the compose file's folder, as in ./data")
        return mapping(node, type="tmpfs", target=parts[-1])
    if len(parts) > 3 or "" in parts or (len(parts[0]) == 1 and parts[0].isalpha()):
        return node
    if len(parts) == 1:
        return mapping(node, type="volume", target=parts[0])
    options = "".join(parts[2:]).split(",")
    if role := next((role for role in FolderRole if role in options), None):
        node.warn(
            "cloudlet ignores a role in the short syntax; write the mount with type: bind, "
            f"source:, target: and {ROLE}: {role}"
        )
    for option in sorted({*options} - {"", *_MOUNT_OPTIONS, *PROPAGATIONS, *FolderRole}):
        if not refuses_mount_option(node, option):
            node.warn("Docker ignores an option here; for read-only, write ro")
    is_bind = parts[0].startswith((".", "/", "~"))
    modes = [option for option in options if option in ("ro", "rw")]
    propagation = next((option for option in reversed(options) if option in PROPAGATIONS), None)
    return mapping(
        node,
        type="bind" if is_bind else "volume",
        source=parts[0],
        target=parts[1],
        read_only=modes[-1] == "ro" if modes else None,
        bind={"propagation": propagation} if is_bind and propagation else None,
        volume={"nocopy": True} if not is_bind and "nocopy" in options else None,
    )
