"""Every key of a service as a line that is added, changed and removed while the service runs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import Any

import yaml

from tests.support.lab.deployments import inspected
from tests.support.lab.harness import wait_for
from tests.support.lab.parity import Objects
from tests.support.lab.shared_lab import OwnStack

# The line that an edit adds, and what another edit makes of it.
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
    "network_mode": "Docker ignores it",
    "oom_score_adj": "Docker refuses or ignores it, which depends on its version",
    "security_opt": "Docker ignores it",
    "shm_size": "Docker ignores it",
    "tmpfs": "Docker ignores it",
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
# The edits of each service. A restart would hide that an edit beside it must cause none, so edits
# share a service only if they restart tasks at the same steps. A unit test, test_edits.py,
# has each edit alone.
SERVICES: Mapping[str, tuple[str, ...]] = {
    "process": (
        *("cap-add", "cap-drop", "command", "entrypoint", "environment", "healthcheck", "hostname"),
        *("labels", "stop-grace-period", "stop-signal", "ulimits", "user", "working-dir"),
    ),
    "network": ("aliases", "dns", "dns-search", "extra-hosts", "ports", "restart", "sysctls"),
    "files": ("configs", "env-file", "image", "networks", "secrets", "volumes"),
    "host": ("limits", "logging", "ports-of-host", "reservations", "restart-policy", "tmpfs"),
    "flags": ("read-only", "stdin-open", "tty"),
    "init": ("init",),
    "endpoint": ("endpoint-mode",),
    "placement": ("constraints", "max-replicas", "spread"),
    "service": ("deploy-labels", "replicas", "rollback-config", "update-config"),
}


def file(step: str, services: Mapping[str, Iterable[str]] = SERVICES) -> str:
    """Returns the stack as it is after one of :data:`STEPS`."""
    number = {"added": 0, "changed": 1}.get(step)
    made: dict[str, dict[str, Any]] = {name: {"image": "shop/plain:1"} for name in services}
    if number is not None:
        for name, keys in services.items():
            for key in keys:
                made[name] = _merged(made[name], EDITS[key][number])
    return yaml.safe_dump({"services": made, **_AROUND}, sort_keys=False)


def _merged(old: Any, new: Any) -> Any:
    if not isinstance(old, dict):
        return new
    return old | {key: _merged(old.get(key), value) for key, value in new.items()}


def restarted(before: Mapping[str, set[str]], after: Mapping[str, set[str]]) -> set[str]:
    """Returns the services that have lost a running task."""
    return {name for name, ids in before.items() if ids - after.get(name, set())}


class BothStacks:
    """The same file as two stacks, one deployed by Docker's command and one by `up`. Docker's has
    a longer name, and ports that start with 362 instead of 361. Pairs have Docker's first."""

    def __init__(self, own_stack: OwnStack) -> None:
        self._own = own_stack
        self._lab = own_stack.lab
        self.ours = own_stack.name
        self.dockers = f"{own_stack.name}-docker"

    def deploy(self, step: str) -> None:
        """Deploys both stacks at the same time, and waits for both."""
        for name, content in {**FILES, "s.yml": file(step).replace("361", "362")}.items():
            write = f"mkdir -p /tmp/edits; cat > /tmp/edits/{name} <<'END'\n{content}\nEND"
            self._lab.on("phone-1", write)
        command = f"docker stack deploy --detach=true -c s.yml {self.dockers}"
        self._lab.on("phone-1", f"cd /tmp/edits; {command} 2>&1")
        for name, content in FILES.items():
            (self._lab.folder / name).write_text(f"{content}\n")
        self._own.write(file(step))
        self._lab.up().ok()
        assert wait_for(self._has_docker_finished, 180)

    def specs(self) -> tuple[Objects, Objects]:
        """Returns the services of both stacks, those of Docker under our name and ports."""
        found = inspected(self._lab)

        def of(stack: str) -> Objects:
            text = json.dumps([found["service", f"{stack}_{name}"] for name in SERVICES])
            if stack == self.dockers:
                text = text.replace(stack, self.ours)
                text = text.replace('"PublishedPort": 362', '"PublishedPort": 361')
            return {("service", it["Spec"]["Name"]): it for it in json.loads(text)}

        return of(self.dockers), of(self.ours)

    def tasks(self) -> tuple[dict[str, set[str]], dict[str, set[str]]]:
        """Returns the running tasks of each service, by its key in the file."""

        def of(stack: str) -> dict[str, set[str]]:
            found: dict[str, set[str]] = {}
            shown = "docker stack ps --format '{{.Name}} {{.ID}}' -f desired-state=running"
            for line in self._lab.on("phone-1", f"{shown} {stack}").splitlines():
                name, task = line.removeprefix(f"{stack}_").split()
                found.setdefault(name.rpartition(".")[0], set()).add(task)
            return found

        return of(self.dockers), of(self.ours)

    def _has_docker_finished(self) -> bool:
        services = f"docker stack services {self.dockers}"
        states = "docker service inspect -f '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}'"
        listed = self._lab.on("phone-1", f"{services} --format '{{{{.Replicas}}}}'").splitlines()
        counts = [line.split()[0].split("/") for line in listed]
        is_updating = "updating" in self._lab.on("phone-1", f"{states} $({services} -q)")
        return not is_updating and all(running == desired for running, desired in counts)
