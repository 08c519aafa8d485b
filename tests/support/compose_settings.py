"""Compares a service's settings with those in the answer of ``docker compose config``, apart from
the translations that docs/reference/compose-files.md lists."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from components.compose import Service, StackSpec
from components.compose.model import Healthcheck
from components.compose.units import SECOND, parse_duration, parse_size

Answer = Mapping[str, Any]
# A key, cloudlet's value and Compose's.
Pairs = Iterator[tuple[str, Any, Any]]
_TEXTS_AND_FLAGS = ("hostname", "user", "working_dir", "stop_signal", "init", "read_only", "tty")
FILLERS = ("dir-", "file-", "root-", "home-", "up-")
_RESTARTS = {"always": "any", "unless-stopped": "any", "no": "none"}


def differences(spec: StackSpec, mine: Service, other: Answer) -> Iterator[str]:
    for pairs in (_plain, _build, _needs, _check, _deploy, _networks, _contents):
        for key, left, right in pairs(spec, mine, other):
            if (left or right) and left != right:
                yield f"{mine.name}.{key}: ours {left!r}, Compose's {right!r}"


def own(labels: Mapping[str, str]) -> dict[str, str]:
    """Returns the labels without those that cloudlet adds."""
    added = ("com.docker.stack.", "cloudlet.", "cloudlet-files.")
    return {key: value for key, value in labels.items() if not key.startswith(added)}


def _plain(_spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    for key in _TEXTS_AND_FLAGS:
        yield key, getattr(mine, key), other.get(key)
    yield "image", mine.image, other.get("image", mine.image)
    yield "labels", own(mine.container_labels), own(other.get("labels", {}))
    yield "sysctls", mine.sysctls, other.get("sysctls")
    yield "dns", [*mine.dns], other.get("dns")
    yield "dns_search", [*mine.dns_search], other.get("dns_search")
    yield "dns_opt", [*mine.dns_options], other.get("dns_opt")
    yield "group_add", sorted(mine.group_add), sorted({*other.get("group_add", ())})
    yield "cap_add", {*mine.cap_add}, _capabilities(other.get("cap_add", ()))
    yield "cap_drop", {*mine.cap_drop}, _capabilities(other.get("cap_drop", ()))
    yield "extra_hosts", {*map("=".join, mine.extra_hosts)}, {*other.get("extra_hosts", ())}
    grace = other.get("stop_grace_period")
    yield "grace", mine.stop_grace_period, parse_duration(grace) if grace else 10 * SECOND
    limits = {
        name: (limit["soft"], limit["hard"]) if isinstance(limit, dict) else (limit, limit)
        for name, limit in other.get("ulimits", {}).items()
    }
    yield "ulimits", {limit.name: (limit.soft, limit.hard) for limit in mine.ulimits}, limits
    logging = other.get("logging", {})
    yield "logging.driver", mine.logging and mine.logging.driver, logging.get("driver")
    yield "logging.options", mine.logging and mine.logging.options, logging.get("options")
    sizes = {mount.target: mount.tmpfs_size for mount in mine.mounts if mount.type == "tmpfs"}
    yield "shm_size", "/dev/shm" in sizes, "shm_size" in other
    yield "shm_size", sizes.get("/dev/shm"), int(other.get("shm_size", 0))
    for target, has_size, size in (line.partition(":size=") for line in other.get("tmpfs", ())):
        if has_size and "," not in size:
            yield "tmpfs", sizes.get(target), parse_size(size)


def _capabilities(names: Iterable[str]) -> set[str]:
    return {"ALL"} if "ALL" in names else {f"CAP_{name.removeprefix('CAP_')}" for name in names}


def _build(_spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    build = other.get("build")
    yield "build", bool(mine.build and not mine.build.owner), bool(build)
    if mine.build and build:
        yield "build.context", mine.build.context, posixpath.normpath(build["context"])
        for key in ("dockerfile", "target", "args"):
            yield f"build.{key}", getattr(mine.build, key), build.get(key)


def _needs(spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    needs = {key: need for key, need in other.get("depends_on", {}).items() if key in spec.services}
    for key, need in needs.items():
        condition = "service_healthy" if key in mine.depends_on else "none"
        condition = "service_started" if key in mine.depends_on_started else condition
        condition = "service_completed_successfully" if key in mine.depends_on_done else condition
        yield f"depends_on.{key}", condition, need["condition"]
        if "links" not in other:
            yield f"depends_on.{key}.restart", key in mine.depends_on_restart, need.get("restart")
    # A service also waits for the fillers of its volumes.
    fillers = {key for key in mine.depends_on if key.startswith(FILLERS)}
    yield "depends_on", {*mine.depends_on} - fillers, {*needs}


def _check(_spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    check = mine.as_written.get("healthcheck", mine.healthcheck) or Healthcheck()
    written = other.get("healthcheck", {})
    test = ["NONE"] if written.get("disable") else written.get("test", [])
    # The check of a service whose name is needed early stands behind a NONE.
    yield "healthcheck.test", [*check.test[check.test[:1] == ("NONE",) != check.test :]], test
    if test != ["NONE"]:
        times = {"interval": check.interval, "timeout": check.timeout}
        for key, time in (times | {"start_period": mine.written_start_period}).items():
            yield f"healthcheck.{key}", time, parse_duration(written.get(key, "0"))


def _deploy(spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    deploy = other.get("deploy", {})
    limits = deploy.get("resources", {}).get("limits", {})
    yield "replicas", mine.replicas, deploy.get("replicas", other.get("scale", 1))
    yield "deploy.labels", own(mine.labels), own(deploy.get("labels", {}))
    constraints = deploy.get("placement", {}).get("constraints", ())
    yield "constraints", {*mine.placement.constraints}, {*constraints}
    memory, cpus = (
        limits.get("memory", other.get("mem_limit")),
        limits.get("cpus", other.get("cpus")),
    )
    yield "memory", mine.resources.limit_memory, int(memory or 0)
    yield "cpus", mine.resources.limit_nano_cpus, round((cpus or 0) * 10**9)
    yield "pids", mine.resources.limit_pids, max(limits.get("pids", other.get("pids_limit", 0)), 0)
    is_awaited = any(mine.name in service.depends_on_done for service in spec.services.values())
    if "restart" in other and "restart_policy" not in deploy and not is_awaited:
        condition, _, attempts = other["restart"].partition(":")
        yield "restart", mine.restart.condition, _RESTARTS.get(condition, condition)
        yield "restart", mine.restart.max_attempts, int(attempts or 0)


def _networks(spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    if "network_mode" in other:
        return
    joined = {attachment.network: attachment for attachment in mine.attachments}
    yield "networks", {*joined}, {*other["networks"]}
    for key in joined.keys() & other["networks"].keys():
        network, written = spec.networks[key], other["networks"][key]
        names = {mine.name, other.get("hostname"), other.get("container_name")}
        aliases = {*written.get("aliases", ())}
        yield f"networks.{key}.aliases", {*joined[key].aliases} - names, aliases - names
        yield f"networks.{key}.labels", own(network.labels), written.get("labels")
        for setting in ("name", "attachable", "internal"):
            yield f"networks.{key}.{setting}", getattr(network, setting), written.get(setting)
        pools = written.get("ipam", {}).get("config", ())
        yield f"networks.{key}.ipam", {*network.subnets}, {pool["subnet"] for pool in pools}


def _contents(spec: StackSpec, mine: Service, other: Answer) -> Pairs:
    mounted = {posixpath.normpath(mount["target"]) for mount in other.get("volumes", ())}
    for section, folder in (("secrets", "/run/secrets"), ("configs", "/")):
        found = {posixpath.join(folder, item.target): item for item in getattr(mine, section)}
        written = {
            posixpath.join(folder, item.get("target", item["source"])): item
            for item in other.get(section, ())
        }
        yield section, found.keys() - mounted, {*written}
        for target in found.keys() & written.keys():
            reference, item = found[target], written[target]
            data = getattr(spec, section)[reference.source].data or b""
            yield f"{section}.{target}", reference.source, item["source"]
            yield f"{section}.{target}.mode", reference.mode, int(item.get("mode", "444"), 8)
            if "content" in item:
                yield f"{section}.{target}", data.decode(errors="replace"), item["content"]
