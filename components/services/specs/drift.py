"""Names the compose keys in which a running service differs from the spec sent. Does no I/O.

Docker adds defaults and reorders lists in its responses. Neither counts as a difference.
"""

from collections.abc import Collection, Mapping
from operator import itemgetter
from typing import Any, cast

from components.compose.identifiers import IMAGE_CHANGE_LABEL, KEPT_LABELS, SENT_LABEL
from components.compose.model import IMAGE_CHECK
from components.compose.units import SECOND
from components.remote.swarm_objects import HealthSpec, ServiceSpec, UpdateSpec
from components.services.jobs import schedule_of, without_runs

from .disk_marks import is_mark
from .docker_spec import OWN_HOST, health_spec
from .update_order import with_written_order

_CONTAINER = ("TaskTemplate", "ContainerSpec")
_TASK = ("TaskTemplate",)
# The path in Docker's service spec for each key of a compose file.
PLACES: Mapping[str, tuple[str, ...]] = {
    "image": (*_CONTAINER, "Image"),
    "entrypoint": (*_CONTAINER, "Command"),
    "command": (*_CONTAINER, "Args"),
    "environment": (*_CONTAINER, "Env"),
    "labels": (*_CONTAINER, "Labels"),
    "hostname": (*_CONTAINER, "Hostname"),
    "user": (*_CONTAINER, "User"),
    "group_add": (*_CONTAINER, "Groups"),
    "working_dir": (*_CONTAINER, "Dir"),
    "stop_signal": (*_CONTAINER, "StopSignal"),
    "stop_grace_period": (*_CONTAINER, "StopGracePeriod"),
    "init": (*_CONTAINER, "Init"),
    "tty": (*_CONTAINER, "TTY"),
    "stdin_open": (*_CONTAINER, "OpenStdin"),
    "read_only": (*_CONTAINER, "ReadOnly"),
    "security_opt": (*_CONTAINER, "Privileges", "NoNewPrivileges"),
    "cap_add": (*_CONTAINER, "CapabilityAdd"),
    "cap_drop": (*_CONTAINER, "CapabilityDrop"),
    "sysctls": (*_CONTAINER, "Sysctls"),
    "ulimits": (*_CONTAINER, "Ulimits"),
    "oom_score_adj": (*_CONTAINER, "OomScoreAdj"),
    "dns": (*_CONTAINER, "DNSConfig"),
    "extra_hosts": (*_CONTAINER, "Hosts"),
    "isolation": (*_CONTAINER, "Isolation"),
    "healthcheck": (*_CONTAINER, "Healthcheck"),
    "volumes": (*_CONTAINER, "Mounts"),
    "secrets": (*_CONTAINER, "Secrets"),
    "configs": (*_CONTAINER, "Configs"),
    "networks": (*_TASK, "Networks"),
    "logging": (*_TASK, "LogDriver"),
    "deploy.resources": (*_TASK, "Resources"),
    "deploy.restart_policy": (*_TASK, "RestartPolicy"),
    "deploy.placement": (*_TASK, "Placement"),
    "ports": ("EndpointSpec", "Ports"),
    "deploy.endpoint_mode": ("EndpointSpec", "Mode"),
    "deploy.labels": ("Labels",),
    "deploy.mode": ("Mode",),
    "deploy.update_config": ("UpdateConfig",),
    "deploy.rollback_config": ("RollbackConfig",),
}
_POLICY: UpdateSpec = {
    "Parallelism": 1,
    "FailureAction": "pause",
    "Monitor": 5 * SECOND,
    "Order": "stop-first",
}
# Docker's values for a policy that the spec does not set.
POLICIES: Mapping[str, Mapping[str, Any]] = {
    "deploy.restart_policy": {"Condition": "any", "Delay": 5 * SECOND},
    "deploy.update_config": _POLICY,
    "deploy.rollback_config": _POLICY,
}
_DEFAULTS = {"deploy.endpoint_mode": "vip", "isolation": "default"}
_GRACE = 10 * SECOND
# For these keys, an empty value is not the same as a missing one.
_EXACT = ("init", "labels", "deploy.labels", "sysctls")


def changed_keys(sent: ServiceSpec, running: ServiceSpec) -> list[str]:
    """Returns the keys of a compose file whose values differ between the two specs."""
    sent, running = with_written_order(sent), with_written_order(running)
    if schedule_of(sent) and schedule_of(running):
        sent, running = without_runs(sent), without_runs(running)
        # `docker service update`, which starts each run, sorts the mounts.
        for spec in (sent, running):
            if mounts := value_at(spec, "volumes"):
                mounts.sort(key=itemgetter("Target"))
    return [
        key
        for key in PLACES
        if _normalize(key, value_at(sent, key)) != _normalize(key, value_at(running, key))
        or (key == "extra_hosts" and moved_proxy(running, sent))
    ]


def differ_in_default_check(sent: ServiceSpec, running: ServiceSpec) -> bool:
    """Returns whether only one of the specs has cloudlet's timings for the image's health check.
    :func:`changed_keys` ignores that, so that a cloudlet upgrade restarts no task."""
    checks = (value_at(spec, "healthcheck") for spec in (sent, running))
    return len({*map(_is_default_check, checks)}) > 1


def moved_proxy(old: ServiceSpec, new: ServiceSpec) -> str:
    """Returns the reverse proxy's new address in a spec's ``extra_hosts``; empty if unchanged.

    Other changes of ``extra_hosts`` are ignored, so that a cloudlet upgrade restarts no task.
    """
    before, after = _proxy_address(old), _proxy_address(new)
    return after if before and before != after else ""


def _proxy_address(spec: ServiceSpec) -> str:
    lines: list[str] = value_at(spec, "extra_hosts") or []
    return next((line.split()[0] for line in lines if _is_own_host(line)), "")


def _is_own_host(line: str) -> bool:
    return line.split()[2:] == [OWN_HOST]


def touches(keys: Collection[str], part: str) -> bool:
    """Returns whether any of these compose keys maps to this top-level part of Docker's spec."""
    return any(PLACES.get(key, _TASK)[0] == part for key in keys)


def value_at(spec: ServiceSpec, key: str) -> Any:
    """Returns the value that Docker's service spec has for the compose key ``key``."""
    *parents, last = PLACES[key]
    holder: Mapping[str, Any] = spec
    for step in parents:
        holder = holder.get(step) or {}
    return holder.get(last)


def _normalize(key: str, value: Any) -> Any:
    """Returns the value of a compose key in a form that is equal for equivalent specs."""
    if key == "stop_grace_period":
        return _GRACE if value is None else value
    if key == "healthcheck" and _is_default_check(value):
        return None
    if value:
        value = _without_additions(key, value)
    if key in _EXACT:
        # `init: false` overrides the daemon's default, so it differs from no value.
        if value is False:
            return False
        return value or None
    value = _strip_empty(value)
    if key in POLICIES:
        return {**POLICIES[key], **cast("Mapping[str, Any]", value or {})}
    return value or _DEFAULTS.get(key)


def _without_additions(key: str, value: Any) -> Any:
    """Drops the entries that cloudlet or Docker adds to those of the compose file."""
    match key:
        case "extra_hosts":
            return [line for line in value if not _is_own_host(line)]
        case "volumes":
            return [mount for mount in value if not is_mark(mount)]
        case "deploy.labels":
            added = (*KEPT_LABELS, SENT_LABEL, IMAGE_CHANGE_LABEL)
            return {name: text for name, text in value.items() if name not in added}
        case "deploy.placement":
            # Docker's own client adds the platforms of the image.
            return {name: rule for name, rule in value.items() if name != "Platforms"}
        case _:
            return value


def _is_default_check(check: HealthSpec | None) -> bool:
    """Returns whether a health check only adds cloudlet's default timings to the image's check."""
    return check is not None and _strip_empty(check) == health_spec(IMAGE_CHECK, str)


def _strip_empty(value: Any) -> Any:
    if isinstance(value, Mapping):
        items = cast("Mapping[str, Any]", value).items()
        plain = {key: _strip_empty(item) for key, item in items}
        return {key: item for key, item in plain.items() if item} or None
    if isinstance(value, list):
        return [_strip_empty(item) for item in cast("list[Any]", value)]
    return value or None
