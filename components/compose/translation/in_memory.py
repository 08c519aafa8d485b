"""Translates a service's ``tmpfs`` and ``shm_size`` into mounts."""

import posixpath
import re
from collections.abc import Sequence

from components.compose.node import YamlNode

from .draft import SWARMS_SETTINGS, Draft
from .nodes import Keys, append, items, mapping, octal, text

_SHARED_MEMORY = "/dev/shm"  # noqa: S108  (inside the container)
# Docker gives these to each tmpfs mount.
_DEFAULT_OPTIONS = {"", "rw", "noexec", "nosuid", "nodev"}


def translate_memory(layers: Sequence[Keys], draft: Draft) -> None:
    """Adds the mounts to the last of ``layers``, which has a service's keys in each file."""
    written = [item for layer in layers for item in items(layer, "tmpfs") if item.value != ""]
    mounts = {item.text().partition(":")[0]: _tmpfs(item) for item in written}
    taken = {_target(mount): mount for layer in layers for mount in items(layer, "volumes")}
    for target, mount in mounts.items():
        if (other := taken.get(posixpath.normpath(target))) and not _is_tmpfs(other):
            mount.problem(
                f"{other.path} has the same target, and keeps its files on the disk; remove one "
                "of the two"
            )
    sizes = [layer["shm_size"] for layer in layers if "shm_size" in layer]
    if sizes and not _is_unset(size := sizes[-1]):
        mounts.setdefault(
            _SHARED_MEMORY,
            mapping(size, type="tmpfs", target=_SHARED_MEMORY, tmpfs=mapping(size, size=size)),
        )
    for target, mount in mounts.items():
        if posixpath.normpath(target) not in taken:
            append(layers[-1], "volumes", mount)
    for layer in layers:
        for key in ("tmpfs", "shm_size"):
            if layer.pop(key, None):
                draft.note(SWARMS_SETTINGS, key)


def _is_unset(size: YamlNode) -> bool:
    """Returns whether ``shm_size`` is empty or zero. A tmpfs of size 0 would have no limit."""
    return size.value is None or bool(re.fullmatch(r"([0.]+ ?[kmgt]?b?)?", str(size.value).lower()))


def _target(mount: YamlNode) -> str:
    if mount.is_mapping:
        return posixpath.normpath(text(mount.entries(), "target"))
    return posixpath.normpath(mount.text().split(":")[:2][-1])


def _is_tmpfs(mount: YamlNode) -> bool:
    return mount.is_mapping and text(mount.entries(), "type") == "tmpfs"


def _tmpfs(item: YamlNode) -> YamlNode:
    target, _, written = item.text().partition(":")
    options = {
        key: value for key, _, value in (option.partition("=") for option in written.split(","))
    }
    mode = options.get("mode")
    if {"uid", "gid"} & options.keys():
        is_roots = {options.get("uid", "0"), options.get("gid", "0")} == {"0"}
        # The folder belongs to root, so a different user can write only if everybody can.
        if mode is None or mode.endswith("777"):
            mode = "1777"
        elif not is_roots:
            item.problem(
                "Swarm gives a tmpfs to root, so it cannot keep this mode for a different owner; "
                "remove mode to let all users of the container write there, or uid and gid to "
                "leave the folder to root"
            )
    if options.keys() - _DEFAULT_OPTIONS - {"size", "mode", "ro", "uid", "gid"}:
        item.warn(
            "cloudlet sets only size, mode and ro of a tmpfs; to run programs there, use a volume"
        )
    inner = octal(mapping(item, size=options.get("size"), mode=mode))
    return mapping(item, type="tmpfs", target=target, read_only="ro" in options, tmpfs=inner)
