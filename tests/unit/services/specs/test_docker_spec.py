"""Docker is sent all that a compose file says of a service, as `docker stack deploy` sends it."""

from __future__ import annotations

from dataclasses import fields, is_dataclass, replace
from typing import Any

import pytest

from components.compose import (
    Attachment,
    FileReference,
    Healthcheck,
    Logging,
    Mount,
    Placement,
    Port,
    Resources,
    RestartPolicy,
    Service,
    UpdatePolicy,
    load,
)
from components.compose.model import Schedule, Ulimit
from components.services.specs.docker_spec import ServiceReferences, service_spec

AROUND = ServiceReferences(
    stack="shop",
    networks={"net": "net-id", "other": "other-id"},
    secrets={"s": ("s-id", "s-1"), "t": ("t-id", "t-1")},
    configs={"s": ("c-id", "c-1"), "t": ("u-id", "u-1")},
    conceal=lambda text: text,
)
VOLUME = Mount(type="volume", target="/v", source="v", volume_driver="nfs")
BIND = Mount(type="bind", target="/b", source="/b")
TMPFS = Mount(type="tmpfs", target="/t")
POLICY = UpdatePolicy()
# A service with something in every part, so that each field below has a place to be seen in.
FULL = Service(
    name="web",
    image="web:1",
    healthcheck=Healthcheck(test=("CMD", "probe")),
    mounts=(VOLUME, BIND, TMPFS),
    attachments=(Attachment(network="net"),),
    ports=(Port(target=80, published=8080),),
    secrets=(FileReference(source="s", target="s"),),
    configs=(FileReference(source="s", target="s"),),
    dns=("192.168.8.1",),
    logging=Logging(driver="local"),
    resources=Resources(limit_memory=1, reserve_memory=1),
)
# What says nothing of the spec: the order of services, and what an image is made of.
ELSEWHERE = {
    *("as_compose", "as_written", "depends_on_started", "may_end", "secret_marks"),
    *("host_ports", "proxied_ports", "called_hostnames", "written_start_period"),
    *("has_no_network", "closed_ports", "has_written_order"),
    "depends_on_restart",
    "image",
    "build",
    "depends_on",
    "depends_on_done",
    "depends_on_outside",
}


def sent(service: Service) -> Any:
    return service_spec(service, "web:1", [], AROUND)


def other(name: str, value: Any) -> Any:
    """Another value for a field."""
    chosen = {
        "mode": "global" if value == "replicated" else "host",
        "network": "other",
        "source": "t" if value == "s" else "else",
        "type": {"volume": "bind", "bind": "volume", "tmpfs": "volume"}.get(str(value)),
        "order": "start-first",
        "condition": "none",
        "protocol": "udp",
        "failure_action": "rollback",
        "isolation": "hyperv",
        "endpoint_mode": "dnsrr",
        "propagation": "rslave",
        "extra_hosts": (("router", "192.168.8.1"),),
        "own_hosts": (("wiki.local", "192.168.8.2"),),
        "ulimits": (Ulimit(name="nofile", soft=1, hard=2),),
        "reserve_generic": ("gpu=1",),
    }.get(name)
    if chosen is not None:
        return chosen
    match value:
        case bool():
            return not value
        case int() | float():
            return value + 1
        case str():
            return f"{value}x"
        case tuple():
            return (*value, "x=1")
        case None:
            return {"hostname": "h", "user": "u", "init": True}.get(name, 7)
        case _:
            return {**value, "x": "1"}


TEXTS = {"working_dir", "stop_signal", "volume_driver"}
PARTS: dict[str, Any] = {
    "healthcheck": FULL.healthcheck,
    "volume": VOLUME,
    "bind": BIND,
    "tmpfs": TMPFS,
    "attachment": FULL.attachments[0],
    "port": FULL.ports[0],
    "secret": FULL.secrets[0],
    "config": FULL.configs[0],
    "update": POLICY,
    "rollback": POLICY,
    "restart": RestartPolicy(),
    "resources": FULL.resources,
    "placement": Placement(),
    "logging": FULL.logging,
}
# Each kind of mount has its own.
APART = {
    "volume": ("tmpfs_", "propagation"),
    "bind": ("volume_", "tmpfs_"),
    "tmpfs": ("volume_", "propagation", "source"),
}


def having(part: str, changed: Any) -> Service:
    place = {
        "volume": ("mounts", (changed, BIND, TMPFS)),
        "bind": ("mounts", (VOLUME, changed, TMPFS)),
        "tmpfs": ("mounts", (VOLUME, BIND, changed)),
        "attachment": ("attachments", (changed,)),
        "port": ("ports", (changed,)),
        "secret": ("secrets", (changed,)),
        "config": ("configs", (changed,)),
    }.get(part, (part, changed))
    return replace(FULL, **{place[0]: place[1]})


SINGLE = [
    field.name
    for field in fields(Service)
    if field.name not in ELSEWHERE | PARTS.keys() | {"mounts", "attachments", "ports"}
    and field.name not in ("secrets", "configs")
]
NESTED = [
    (part, field.name)
    for part, value in PARTS.items()
    if is_dataclass(value)
    for field in fields(value)
    if not field.name.startswith(APART.get(part, ()) or ("-",))
]


@pytest.mark.parametrize("name", SINGLE)
def test_each_setting_of_a_service_reaches_docker(name: str) -> None:
    value = getattr(FULL, name)
    changed = "x" if name in TEXTS else other(name, value)
    if name == "schedule":
        changed = Schedule(cron="@daily")
    assert sent(replace(FULL, **{name: changed})) != sent(FULL)


@pytest.mark.parametrize(("part", "name"), NESTED)
def test_each_nested_setting_of_a_service_reaches_docker(part: str, name: str) -> None:
    value = PARTS[part]
    changed = "x" if name in TEXTS else other(name, getattr(value, name))
    assert sent(having(part, replace(value, **{name: changed}))) != sent(having(part, value))


@pytest.mark.parametrize(
    ("deploy", "delay"),
    [
        ("replicas: 1", None),
        ("replicas: 2", 2_000_000_000),
        ("replicas: 3", None),
        ("replicas: 2, update_config: {order: start-first}", 2_000_000_000),
        ("replicas: 2, update_config: {delay: 1ms}", 1_000_000),
        ("replicas: 2, update_config: {delay: 0s}", None),
        ("replicas: 2, update_config: {parallelism: 0}", None),
        ("replicas: 2, mode: replicated-job", None),
    ],
)
def test_swarm_looks_at_the_first_of_two_new_tasks_before_it_stops_the_second_old_one(
    deploy: str, delay: int | None
) -> None:
    file = f"services: {{web: {{image: web:1, deploy: {{{deploy}}}}}}}"
    spec = load(file, source="shop.yml", stack="shop", variables={}, read=str.encode)
    policy = sent(replace(spec.services["web"], attachments=())).get("UpdateConfig", {})
    assert policy.get("Delay") == delay
