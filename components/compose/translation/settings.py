"""Translates the Compose service options that have a different name in a Swarm stack file."""

import re

from components.compose.devices import warn_of_device_access
from components.compose.node import YamlNode
from components.compose.schedules import SCHEDULE

from .draft import Draft
from .nodes import (
    Keys,
    append,
    entries,
    flag,
    ignore,
    items,
    mapping,
    node_like,
    put,
    text,
    without,
)

_MOVED = {
    "cpus": ("resources", "limits", "cpus"),
    "mem_limit": ("resources", "limits", "memory"),
    "pids_limit": ("resources", "limits", "pids"),
    "scale": ("replicas",),
}
# Dropping these changes nothing. Each phone pulls the image for its own architecture.
_HARMLESS = (
    *("annotations", "attach", "develop", "expose", "platform"),
    *("pull_policy", "pull_refresh_after"),
)
# Swarm does not have these, and a service runs without them.
_TUNING = (
    *("blkio_config", "cpu_count", "cpu_percent", "cpu_period", "cpu_quota", "cpu_shares"),
    *("cpu_rt_period", "cpu_rt_runtime", "cpuset", "device_cgroup_rules", "mem_swappiness"),
    *("memswap_limit", "oom_kill_disable", "storage_opt", "uts"),
)
_CONDITIONS = {"always": "any", "unless-stopped": "any", "no": "none"}
_TMPFS_DEFAULTS = {"", "rw", "noexec", "nosuid", "nodev"}
_OCTAL = re.compile(r"(?:0o?)?[0-7]{1,4}")
_ONCE = "one-time services that run again only when they change, or when you restart them"
_SWARMS = "keys that become Swarm's settings"


def translate_settings(draft: Draft) -> None:
    """Translates resource limits, ``restart``, ``tmpfs`` and similar keys into Swarm's syntax."""
    awaited = {
        name
        for service in draft.services.values()
        for name, need in entries(service, "depends_on").items()
        if text(need.entries(), "condition") == "service_completed_successfully"
    }
    for name, service in draft.services.items():
        for key in _HARMLESS:
            service.pop(key, None)
        warn_of_device_access(service)
        ignore(service, *_TUNING, "privileged")
        if text(service, "runtime") in ("", "runc"):
            service.pop("runtime", None)
        if "build" in service:
            build = entries(service, "build")
            ignore(build, "labels", "network")
            service["build"] = node_like(service["build"], build)
        for key, path in _MOVED.items():
            if (node := service.pop(key, None)) and node.scalar() != "-1":
                put(service, ("deploy", *path), node)
                draft.note(_SWARMS, key)
        _without_reservations(name, draft)
        if name in awaited:
            draft.note(_ONCE, name)
        _restart(name, draft, is_awaited=name in awaited)
        _in_memory(service, draft)
        if flag(entries(service, "healthcheck"), "disable"):
            service["healthcheck"] = without(service["healthcheck"], ("test",))
        for key in ("secrets", "configs"):
            if key in service:
                service[key] = node_like(
                    service[key], [_octal(item) for item in items(service, key)]
                )


def _without_reservations(name: str, draft: Draft) -> None:
    """Removes a service's resource reservations. For Compose they are soft limits, but Swarm would
    wait for a phone that has so much to spare."""
    service = draft.services[name]
    reserved = entries(entries(entries(service, "deploy"), "resources"), "reservations")
    if service.pop("mem_reservation", None) or reserved.keys() & {"cpus", "memory"}:
        draft.note("services whose reservations are left out, as Swarm has no soft limits", name)
    for key in reserved.keys() & {"cpus", "memory"}:
        service["deploy"] = without(service["deploy"], ("resources", "reservations", key))


def _restart(name: str, draft: Draft, *, is_awaited: bool) -> None:
    service = draft.services[name]
    node = service.get("restart")
    path = ("deploy", "restart_policy")
    policy = entries(entries(service, "deploy"), "restart_policy")
    if meant := _CONDITIONS.get(text(policy, "condition")):
        service["deploy"] = without(service["deploy"], ("restart_policy", "condition"))
        put(service, (*path, "condition"), node_like(policy["condition"], meant))
    if SCHEDULE in service:
        return
    if node is None and "restart_policy" not in entries(service, "deploy"):
        draft.without_restart.add(name)
    if node is not None and node.value in ("no", False):
        put(service, path, mapping(service.pop("restart"), condition="none"))
        draft.note('services that run once, because of restart: "no"', name)
    elif is_awaited and (node is None or node.value in ("always", "unless-stopped")):
        put(service, path, mapping(draft.places[name], condition="on-failure"))
    elif name in draft.without_restart:
        draft.note('services that restart when they end, unless you write restart: "no"', name)


def _in_memory(service: Keys, draft: Draft) -> None:
    mounts = {item.text().partition(":")[0]: _tmpfs(item) for item in items(service, "tmpfs")}
    if size := service.get("shm_size"):
        shared = "/dev/shm"  # noqa: S108  (inside the container)
        mounts.setdefault(
            shared, mapping(size, type="tmpfs", target=shared, tmpfs=mapping(size, size=size))
        )
    taken = {
        text(mount.entries(), "target") for mount in items(service, "volumes") if mount.is_mapping
    }
    for target, mount in mounts.items():
        if target not in taken:
            append(service, "volumes", mount)
    for key in ("tmpfs", "shm_size"):
        if service.pop(key, None):
            draft.note(_SWARMS, key)


def _tmpfs(item: YamlNode) -> YamlNode:
    target, _, written = item.text().partition(":")
    options = {
        key: value for key, _, value in (option.partition("=") for option in written.split(","))
    }
    # The folder belongs to root, so a different user can write only if everybody can.
    mode = "1777" if {"uid", "gid"} & options.keys() else options.get("mode")
    if options.keys() - _TMPFS_DEFAULTS - {"size", "mode", "ro", "uid", "gid"}:
        item.warn(
            "cloudlet sets only size, mode and ro of a tmpfs; to run programs there, use a volume"
        )
    inner = _octal(mapping(item, size=options.get("size"), mode=mode))
    return mapping(item, type="tmpfs", target=target, read_only="ro" in options, tmpfs=inner)


def _octal(node: YamlNode) -> YamlNode:
    mode = node.entries().get("mode") if node.is_mapping else None
    if mode is None or not mode.is_text or not _OCTAL.fullmatch(mode.text()):
        return node
    return node_like(node, node.entries() | {"mode": node_like(mode, int(mode.text(), 8))})
