"""Every key of a service as a line that is added, changed and removed while the service runs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import yaml

from tests.lab.support.deployments import inspected
from tests.lab.support.harness import Lab, wait_for
from tests.lab.support.parity import Objects

STACK = "edits"
# By service: the line that an edit adds, and what another makes of it.
EDITS: Mapping[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "aliases": (
        {"networks": {"default": {"aliases": ["one"]}}},
        {"networks": {"default": {"aliases": ["two"]}}},
    ),
    "cap-add": ({"cap_add": ["NET_ADMIN"]}, {"cap_add": ["AUDIT_WRITE"]}),
    "cap-drop": ({"cap_drop": ["CHOWN"]}, {"cap_drop": ["MKNOD"]}),
    "command": ({"command": ["a"]}, {"command": ["b"]}),
    "configs": ({"configs": ["one"]}, {"configs": ["two"]}),
    "constraints": (
        {"deploy": {"placement": {"constraints": ["node.platform.os == linux"]}}},
        {"deploy": {"placement": {"constraints": ["node.platform.os != windows"]}}},
    ),
    "deploy-labels": ({"deploy": {"labels": {"a": "1"}}}, {"deploy": {"labels": {"a": "2"}}}),
    "dns": ({"dns": ["10.0.0.1"]}, {"dns": ["10.0.0.2"]}),
    "dns-search": ({"dns_search": ["one.lan"]}, {"dns_search": ["two.lan"]}),
    "endpoint-mode": (
        {"deploy": {"endpoint_mode": "dnsrr"}},
        {"deploy": {"endpoint_mode": "vip"}},
    ),
    "entrypoint": ({"entrypoint": ["/idle", "a"]}, {"entrypoint": ["/idle"]}),
    "env-file": ({"env_file": ["one"]}, {"env_file": ["two"]}),
    "environment": ({"environment": {"A": "1"}}, {"environment": {"A": "2", "B": "3"}}),
    "extra-hosts": ({"extra_hosts": ["a:10.0.0.1"]}, {"extra_hosts": ["a:10.0.0.2"]}),
    "healthcheck": (
        {"healthcheck": {"test": ["CMD", "/idle", "health"], "interval": "1s"}},
        {"healthcheck": {"test": ["CMD", "/idle", "health"], "interval": "2s"}},
    ),
    "hostname": ({"hostname": "one"}, {"hostname": "two"}),
    "image": ({"image": "shop/plain:2"}, {"image": "shop/plain"}),
    "init": ({"init": True}, {"init": False}),
    "labels": ({"labels": {"a": "1"}}, {"labels": {"a": "2"}}),
    "limits": (
        {"deploy": {"resources": {"limits": {"memory": "64M", "pids": 50}}}},
        {"deploy": {"resources": {"limits": {"memory": "48M"}}}},
    ),
    "logging": (
        {"logging": {"driver": "json-file", "options": {"max-size": "1m"}}},
        {"logging": {"options": {"max-file": "3"}}},
    ),
    "max-replicas": (
        {"deploy": {"placement": {"max_replicas_per_node": 1}}},
        {"deploy": {"placement": {"max_replicas_per_node": 2}}},
    ),
    "networks": ({"networks": ["default", "back"]}, {"networks": ["back"]}),
    "ports": ({"ports": ["36100:8080"]}, {"ports": ["36101:8080"]}),
    "ports-of-host": (
        {"ports": [{"target": 8080, "published": 36102, "mode": "host"}]},
        {"ports": [{"target": 8080, "published": 36102}]},
    ),
    "read-only": ({"read_only": True}, {"read_only": False}),
    "replicas": ({"deploy": {"replicas": 2}}, {"deploy": {"replicas": 3}}),
    "reservations": (
        {"deploy": {"resources": {"reservations": {"memory": "8M"}}}},
        {"deploy": {"resources": {"reservations": {"cpus": "0.01"}}}},
    ),
    "restart": ({"restart": "on-failure"}, {"restart": "on-failure:3"}),
    "restart-policy": (
        {"deploy": {"restart_policy": {"condition": "on-failure"}}},
        {"deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 3}}},
    ),
    "rollback-config": (
        {"deploy": {"rollback_config": {"parallelism": 2}}},
        {"deploy": {"rollback_config": {"order": "start-first"}}},
    ),
    "secrets": ({"secrets": ["one"]}, {"secrets": [{"source": "one", "target": "other"}]}),
    "spread": (
        {"deploy": {"placement": {"preferences": [{"spread": "node.id"}]}}},
        {"deploy": {"placement": {"preferences": [{"spread": "node.hostname"}]}}},
    ),
    "stdin-open": ({"stdin_open": True}, {"stdin_open": False}),
    "stop-grace-period": ({"stop_grace_period": "3s"}, {"stop_grace_period": "4s"}),
    "stop-signal": ({"stop_signal": "SIGINT"}, {"stop_signal": "SIGTERM"}),
    "sysctls": (
        {"sysctls": {"net.ipv4.ip_default_ttl": "60"}},
        {"sysctls": {"net.ipv4.ip_default_ttl": "61"}},
    ),
    "tmpfs": (
        {"volumes": [{"type": "tmpfs", "target": "/t"}]},
        {"volumes": [{"type": "tmpfs", "target": "/u"}]},
    ),
    "tty": ({"tty": True}, {"tty": False}),
    "ulimits": ({"ulimits": {"nofile": 1024}}, {"ulimits": {"nofile": 2048}}),
    "update-config": (
        {"deploy": {"update_config": {"delay": "1s"}}},
        {"deploy": {"update_config": {"failure_action": "rollback"}}},
    ),
    "user": ({"user": "1000"}, {"user": "1001"}),
    "volumes": ({"volumes": ["data:/data"]}, {"volumes": ["data:/other"]}),
    "working-dir": ({"working_dir": "/tmp"}, {"working_dir": "/"}),
}
# Keys of a service that no edit here has, and why.
LEFT_OUT: Mapping[str, str] = {
    "build": "Docker ignores it",
    "depends_on": "Docker ignores it",
    "devices": "Swarm cannot set it",
    "dns_opt": "Docker refuses it",
    "isolation": "is for Windows only",
    "oom_score_adj": "Docker refuses or ignores it, which depends on its version",
}
# The files beside the compose file.
FILES = {"one": "A=1", "two": "A=2"}
_AROUND = {
    "networks": {"back": {}},
    "volumes": {"data": {}},
    "secrets": {"one": {"file": "one"}},
    "configs": {"one": {"file": "one"}, "two": {"file": "two"}},
}
STEPS = ("before", "added", "changed", "removed")
# Why other tasks are restarted than by Docker, by service and step.
REASONS: Mapping[tuple[str, str], str] = {}


def file(step: str, keys: Iterable[str]) -> str:
    """The stack as it is after one of :data:`STEPS`."""
    number = {"added": 0, "changed": 1}.get(step)
    services: dict[str, dict[str, Any]] = {key: {"image": "shop/plain:1"} for key in keys}
    if number is not None:
        services = {key: each | EDITS[key][number] for key, each in services.items()}
    return yaml.safe_dump({"services": services, **_AROUND}, sort_keys=False)


def services(lab: Lab) -> Objects:
    return {key: each for key, each in inspected(lab).items() if key[0] == "service"}


def tasks(lab: Lab) -> dict[str, set[str]]:
    """The running tasks of each service."""
    found: dict[str, set[str]] = {}
    shown = "docker service ps --format '{{.Name}} {{.ID}}' -f desired-state=running"
    for line in lab.on("phone-1", f"{shown} $(docker service ls -q)").splitlines():
        name, task = line.split()
        found.setdefault(name.rpartition(".")[0], set()).add(task)
    return found


def restarted(before: Mapping[str, set[str]], after: Mapping[str, set[str]]) -> set[str]:
    """Services of which a task that ran is gone."""
    return {name for name, ids in before.items() if ids - after.get(name, set())}


def deploy(lab: Lab, text: str) -> None:
    """By Docker's own command, until all is done."""
    for name, content in {**FILES, "s.yml": text}.items():
        lab.on("phone-1", f"mkdir -p /tmp/edits; cat > /tmp/edits/{name} <<'END'\n{content}\nEND")
    command = f"docker stack deploy --detach=true -c s.yml {STACK}"
    lab.on("phone-1", f"cd /tmp/edits; {command} 2>&1")
    states = "docker service inspect -f '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}'"

    def settled() -> bool:
        listed = lab.on("phone-1", "docker service ls --format '{{.Replicas}}'").split("\n")
        counts = [line.split()[0].split("/") for line in listed if line]
        under_way = "updating" in lab.on("phone-1", f"{states} $(docker service ls -q)")
        return not under_way and all(one == other for one, other in counts)

    assert wait_for(settled, 180)


def unlike_docker(service: str, step: str) -> str | None:
    """The reason, if there is one; ``service`` is Swarm's name."""
    return REASONS.get((service.removeprefix(f"{STACK}_"), step))
