"""A swarm and its stacks, made with `docker swarm init` and `docker stack deploy`."""

from __future__ import annotations

import json
import shlex

import pytest

from tests.lab.support import deployments
from tests.lab.support.admins import Admin, environment, listed
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import Lab, wait_for
from tests.lab.support.phones import switch

pytestmark = pytest.mark.slow

# These have Docker from the start.
PHONES = ("phone-1", "phone-2", "phone-4")
COFFEE = """
version: "3.8"
services:
  web:
    image: shop/plain
    environment: {B: "2", A: "1"}
    ports: [{target: 8080, published: 8888, mode: host}]
    deploy: {placement: {constraints: [node.labels.room == attic]}}
  barista:
    image: shop/plain:1
    deploy: {replicas: 2, restart_policy: {condition: on-failure}}
  agent:
    image: shop/plain:1
    networks: [agents]
    deploy: {mode: global}
  kitchen:
    image: shop/plain:1
    environment: {VERSION: "1"}
networks: {agents: {driver: overlay, attachable: true}}
"""
OTHER = 'version: "3.8"\nservices: {web: {image: "shop/plain:1"}}'
SAME = ("coffe_web", "coffe_barista", "coffe_agent", "other_web")


@pytest.fixture(scope="module")
def admin(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Admin:
    for tag in ("1", "latest"):
        deployments.tiny_images().push(f"shop/plain:{tag}")
    deployments.say_that_ip_vs_is_there(lab)
    mirror = lab.value("engine")["registryMirror"]
    daemon = {"registry-mirrors": [mirror], "insecure-registries": [mirror.partition("//")[2]]}
    addresses = {phone: lab.value("phones")[phone]["address"] for phone in PHONES}
    for phone in PHONES:
        lab.on(phone, "nmcli radio wifi on")
        lab.on(phone, "nmcli device wifi connect cloudlet password my-secure-password")
        text = shlex.quote(json.dumps(daemon))
        lab.on(phone, f"mkdir -p /etc/docker; echo {text} >/etc/docker/daemon.json")
        # Its owner has opened the firewall for the swarm.
        lab.on(phone, "nft insert rule inet filter input accept 2>/dev/null || true")
        switch(lab, phone, "start", "docker")
        lab.on(phone, "until docker info >/dev/null 2>&1; do sleep 0.5; done")
    lab.on("phone-1", f"docker swarm init --advertise-addr {addresses['phone-1']}")
    token = lab.on("phone-1", "docker swarm join-token -q worker").strip()
    for phone in PHONES[1:]:
        lab.on(phone, f"docker swarm join --token {token} {addresses['phone-1']}:2377")
    lab.on("phone-1", "docker node update --label-add room=attic phone-2")
    for name, text in {"coffe": COFFEE, "other": OTHER}.items():
        lab.on("phone-1", f"echo {shlex.quote(text)} | docker stack deploy -c - {name}")
    counts = "docker service ls --format '{{.Replicas}}'"
    wanted = ["1/1", "1/1", "1/1", "2/2", "3/3"]
    assert wait_for(lambda: sorted(lab.on("phone-1", counts).split()) == wanted, 120)
    return Admin(tmp_path_factory.mktemp("admin"))


def described(lab: Lab) -> dict[str, dict[str, object]]:
    phones = {phone: {**lab.value("phones")[phone], "role": "worker"} for phone in PHONES}
    phones["phone-1"]["role"] = "manager"
    phones["phone-2"]["labels"] = {"room": "attic"}
    return phones


def test_a_swarm_that_the_labs_file_does_not_describe_is_not_taken(lab: Lab, admin: Admin) -> None:
    before, phones = lab.tasks(), described(lab)
    missing = phones.pop("phone-4")["address"]
    del phones["phone-2"]["labels"]
    refused = admin.up({}, phones=phones, routing="mesh")
    assert refused.status
    assert f"write its node at {missing} into cloudlet:phones" in refused.output
    assert 'write its label room: "attic" into phones.phone-2.labels' in refused.output
    assert lab.tasks() == before


def test_only_a_service_that_differs_from_its_file_is_updated(lab: Lab, admin: Admin) -> None:
    before = {name: tasks_of(lab, name) for name in SAME}
    edited = COFFEE.replace('VERSION: "1"', 'VERSION: "2"')
    said = admin.up({"coffe": edited}, phones=described(lab), routing="mesh").ok().output
    assert {name: tasks_of(lab, name) for name in SAME} == before
    assert environment(lab, "coffe_kitchen") == "[VERSION=2]"
    assert "coffe_kitchen: differs from its file in environment" in said
    assert "so they stay as they are: other_web" in said
    assert admin.has_empty_plan()


def test_more_replicas_restart_no_task_and_another_stack_can_follow(lab: Lab, admin: Admin) -> None:
    before = lab.tasks()
    edited = COFFEE.replace('VERSION: "1"', 'VERSION: "2"').replace("replicas: 2", "replicas: 3")
    admin.up({"coffe": edited, "other": OTHER}, phones=described(lab), routing="mesh").ok()
    assert {*before} < {*lab.tasks()}
    admin.up({"other": OTHER}, phones=described(lab), routing="mesh").ok()
    assert listed(lab, "service") == {"other_web"}
