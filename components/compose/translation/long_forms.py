"""Normalizes compose keys to their long syntax, with paths relative to the application's folder."""

import re

from components.compose.build import REMOTE
from components.compose.data_folders import ROLE, FolderRole
from components.compose.mounts import PROPAGATIONS
from components.compose.node import YamlNode
from components.compose.sections import IMPORT
from components.compose.yaml_text import go_text

from .disk import normalize_path
from .nodes import Keys, items, mapping, node_like, text

WRITABLE = "x-cloudlet-writable"
_MOUNT_OPTIONS = ("ro", "rw", "z", "Z", "nocopy", "cached", "delegated", "consistent")


def long_service(node: YamlNode, folder: str) -> YamlNode:
    """Normalizes a service to the long syntax, and resolves its relative paths from ``folder``."""
    keys = {
        key: each
        for key, each in node.entries().items()
        # Keep these two even without a value: in a later file, that resets them to the image's own.
        if each.value is not None or key in ("command", "entrypoint")
    }
    _pairs(keys, "environment", "labels", "sysctls")
    for key, each in keys.items():
        match key:
            case "depends_on" | "networks" if each.is_list:
                keys[key] = node_like(
                    each, {item.text(): node_like(item, None) for item in each.items()}
                )
            case "dns" | "dns_search" | "tmpfs":
                keys[key] = node_like(each, [item for item in items(keys, key) if item.value != ""])
            case "env_file" | "label_file":
                files = [_with_path(item, "path", folder) for item in items(keys, key)]
                keys[key] = node_like(each, files)
            case "volumes":
                keys[key] = node_like(each, [_mount(item, folder) for item in each.items()])
            case "extra_hosts" if each.is_mapping:
                hosts = each.entries()
                lines = [
                    node_like(item, f"{host}={item.text()}")
                    for host in hosts
                    for item in items(hosts, host)
                ]
                keys[key] = node_like(each, lines)
            case "build":
                build = _with_path(each, "context", folder).entries()
                if folder != ".":
                    build.setdefault("context", node_like(each, folder))
                _pairs(build, "args")
                keys[key] = node_like(each, build)
            case "deploy":
                keys[key] = long_object(each, folder)
            case _:
                pass
    return node_like(node, keys)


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
                key: node_like(each, go_text(each.value)) if isinstance(each.value, bool) else each
                for key, each in keys[name].pairs().items()
            }
            keys[name] = node_like(keys[name], pairs)


def _with_path(node: YamlNode, key: str, folder: str) -> YamlNode:
    keys = {key: node} if node.is_text else node.entries()
    if (path := text(keys, key)) and not REMOTE.match(path):
        keys[key] = node_like(keys[key], normalize_path(folder, path))
    return node_like(node, keys)


def _mount(node: YamlNode, folder: str) -> YamlNode:
    if node.is_text:
        node = _short_mount(node)
    if not node.is_mapping:
        return node
    keys = node.entries()
    if text(keys, "type") == "bind":
        keys = _with_path(node, "source", folder).entries()
    if target := text(keys, "target"):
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
    if role := next((each for each in FolderRole if each in options), None):
        node.warn(
            "cloudlet ignores a role in the short syntax; write the mount with type: bind, "
            f"source:, target: and {ROLE}: {role}"
        )
    elif {*options} - {"", *_MOUNT_OPTIONS, *PROPAGATIONS}:
        node.warn("Docker ignores an option here; for read-only, write ro")
    is_bind = parts[0].startswith((".", "/", "~"))
    propagation = next((each for each in options if each in PROPAGATIONS), None)
    return mapping(
        node,
        type="bind" if is_bind else "volume",
        source=parts[0],
        target=parts[1],
        read_only="ro" in options if {"ro", "rw"} & {*options} else None,
        bind={"propagation": propagation} if is_bind and propagation else None,
        volume={"nocopy": True} if not is_bind and "nocopy" in options else None,
    )
