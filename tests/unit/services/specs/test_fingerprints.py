"""A release changes no fingerprint of what did not change: each is in the state of running labs.

Another digest restarts a service, another mark makes a network anew, which Swarm refuses while it
is in use. The values here are those of the first release.
"""

from __future__ import annotations

from dataclasses import field, make_dataclass

import pytest

from components.compose import Content, Network, Service
from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.model import (
    Attachment,
    FileReference,
    Healthcheck,
    Logging,
    Mount,
    Placement,
    Port,
    Resources,
    RestartPolicy,
    UpdatePolicy,
)
from components.services.specs.fingerprints import (
    content_name,
    network_suffix,
    spec_digest,
    spec_parts,
)

OWN = {NAMESPACE_LABEL: "shop"}
PLAIN = Service(name="web", image="nginx:1")
FULL = Service(
    name="web",
    image="nginx:1",
    entrypoint=("/bin/sh",),
    command=("-c", "run"),
    environment={"A": "1"},
    labels=OWN,
    container_labels={**OWN, "x": "y"},
    hostname="web",
    user="1000",
    working_dir="/srv",
    stop_signal="SIGINT",
    stop_grace_period=5_000_000_000,
    init=True,
    read_only=True,
    cap_add=("CAP_NET_ADMIN",),
    cap_drop=("CAP_CHOWN",),
    sysctls={"net.core.somaxconn": "1024"},
    dns=("192.168.8.1",),
    dns_search=("lan",),
    dns_options=("ndots:1",),
    extra_hosts=(("router", "192.168.8.1"),),
    healthcheck=Healthcheck(test=("CMD", "true"), interval=1_000_000_000, retries=3),
    mounts=(Mount(type="volume", target="/data", source="shop_data"),),
    attachments=(Attachment(network="default", aliases=("web",)),),
    ports=(Port(target=80, published=8080),),
    secrets=(FileReference(source="key", target="key"),),
    configs=(FileReference(source="conf", target="/etc/conf"),),
    replicas=3,
    update=UpdatePolicy(parallelism=2, failure_action="rollback"),
    rollback=UpdatePolicy(delay=1_000_000_000),
    restart=RestartPolicy(condition="on-failure"),
    resources=Resources(limit_nano_cpus=500_000_000, limit_memory=64 * 1024**2),
    placement=Placement(constraints=("node.role == worker",), spread=("node.labels.shelf",)),
    endpoint_mode="vip",
    logging=Logging(driver="local", options={"max-size": "1m"}),
    depends_on=("db",),
)


@pytest.mark.parametrize(
    ("service", "contents", "digest"),
    [(PLAIN, [], "02c5cb16984a9a96"), (FULL, ["shop_key-12345678"], "875ef969a7c13e35")],
    ids=["plain", "full"],
)
def test_a_service_that_did_not_change_keeps_its_digest(
    service: Service, contents: list[str], digest: str
) -> None:
    assert spec_digest(service, contents) == digest


def test_the_parts_that_a_plan_compares_stay_too() -> None:
    assert spec_parts(FULL, ["shop_key-12345678"], ["run"]) == {
        "image": "nginx:1",
        "entrypoint": "c6b10537",
        "command": "3c069636",
        "environment": "1ffee5b6",
        "deploy.labels": "3d1e1ecb",
        "labels": "3b3ed072",
        "hostname": "bde14896",
        "user": "ea33dc84",
        "working_dir": "28155cf5",
        "stop_signal": "b17fa433",
        "stop_grace_period": "ab99f10b",
        "init": "b5bea41b",
        "read_only": "b5bea41b",
        "cap_add": "53fe3084",
        "cap_drop": "14544a9d",
        "sysctls": "bbd3a1b5",
        "dns": "ed821f2f",
        "dns_search": "364ee8d7",
        "dns_options": "72afaedb",
        "extra_hosts": "863ba44b",
        "healthcheck": "f6713e21",
        "volumes": "dcdde754",
        "networks": "07e3f4ee",
        "ports": "587e548a",
        "secrets": "631cdc83",
        "configs": "3f162608",
        "deploy.update_config": "d3d06274",
        "deploy.rollback_config": "ca97b1d7",
        "deploy.restart_policy": "de48483b",
        "deploy.resources": "935d2961",
        "deploy.placement": "53be7823",
        "deploy.endpoint_mode": "8f9147bb",
        "logging": "e58c6e17",
        "depends_on": "8dd9a9f6",
        "content of its secrets and configs": "55179d00",
    }


@pytest.mark.parametrize(
    ("network", "mark"),
    [
        (Network(name="shop_default", labels=OWN), ""),
        (Network(name="shop_default", labels=OWN, attachable=True), "-7154a699"),
        (
            Network(name="n", labels=OWN, options={"encrypted": ""}, subnets=("10.9.0.0/24",)),
            "-01ff53f4",
        ),
    ],
    ids=["plain", "attachable", "options"],
)
def test_a_network_that_did_not_change_keeps_its_name(network: Network, mark: str) -> None:
    assert network_suffix(network) == mark


def test_a_secret_that_did_not_change_keeps_its_name() -> None:
    secret = Content(name="shop_key", data=b"one", labels={**OWN, "a": "b"})
    assert content_name(secret) == "shop_key-1e02a433"


def test_a_later_field_counts_only_where_a_file_sets_it() -> None:
    later = make_dataclass(
        "Network",
        [("scope", str, ""), ("more", dict[str, str], field(default_factory=dict[str, str]))],
        bases=(Network,),
        frozen=True,
        kw_only=True,
    )
    known = Network(name="shop_default", labels=OWN, attachable=True)
    assert network_suffix(later(**vars(known))) == network_suffix(known)
    assert network_suffix(later(**vars(known), scope="local")) != network_suffix(known)
    assert network_suffix(later(**vars(known), more={"a": "b"})) != network_suffix(known)
