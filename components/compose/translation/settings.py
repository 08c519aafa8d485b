"""Translates the Compose service options that have a different name in a Swarm stack file."""

from components.compose.keys.devices import warn_of_device_access
from components.compose.keys.protections import forbids_pull
from components.compose.keys.schedules import SCHEDULE

from .draft import SWARMS_SETTINGS, Draft
from .in_memory import translate_memory
from .nodes import entries, flag, ignore, items, mapping, node_like, octal, put, text, without

_MOVED = {
    "cpus": ("resources", "limits", "cpus"),
    "mem_limit": ("resources", "limits", "memory"),
    "pids_limit": ("resources", "limits", "pids"),
    "scale": ("replicas",),
}
# Dropping these changes nothing. Each phone pulls the image for its own architecture.
_HARMLESS = ("annotations", "attach", "develop", "expose", "platform", "pull_refresh_after")
# Swarm does not have these. They share out a machine's resources, or widen a container's rights.
_TUNING = (
    *("blkio_config", "cpu_count", "cpu_percent", "cpu_period", "cpu_quota", "cpu_shares"),
    *("cpu_rt_period", "cpu_rt_runtime", "cpuset", "device_cgroup_rules", "mem_swappiness"),
    *("memswap_limit", "oom_kill_disable", "storage_opt", "uts"),
)
_CONDITIONS = {"always": "any", "unless-stopped": "any", "no": "none"}
_ONCE = "one-time services that run again only when they change, or when you restart them"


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
        if "pull_policy" in service and (
            "build" in service or not forbids_pull(service["pull_policy"])
        ):
            del service["pull_policy"]
        warn_of_device_access(service)
        ignore(service, *_TUNING, "privileged")
        if text(service, "runtime") in ("", "runc"):
            service.pop("runtime", None)
        if "build" in service:
            build = entries(service, "build")
            ignore(build, "labels")
            # The loader refuses a build that must have no network.
            if text(build, "network") != "none":
                ignore(build, "network")
            service["build"] = node_like(service["build"], build)
        for key, path in _MOVED.items():
            if (node := service.pop(key, None)) and node.scalar() != "-1":
                put(service, ("deploy", *path), node)
                draft.note(SWARMS_SETTINGS, key)
        _without_reservations(name, draft)
        if name in awaited:
            draft.note(_ONCE, name)
        _restart(name, draft, is_awaited=name in awaited)
        translate_memory([service], draft)
        if flag(entries(service, "healthcheck"), "disable"):
            service["healthcheck"] = without(service["healthcheck"], ("test",))
        for key in ("secrets", "configs"):
            if key in service:
                service[key] = node_like(
                    service[key], [octal(item) for item in items(service, key)]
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
        draft.note(_ONCE, name)
    elif is_awaited and (node is None or node.value in ("always", "unless-stopped")):
        put(service, path, mapping(draft.places[name], condition="on-failure"))
    elif name in draft.without_restart:
        draft.note('services that are kept running; for one-time work, write restart: "no"', name)
