"""A swarm and its stacks, made with `docker swarm init` and `docker stack deploy`."""

import json
import shlex

import pytest

from tests.support.lab import admins, deployments, spare_phones
from tests.support.lab.admins import environment, listed, tasks
from tests.support.lab.harness import own_configuration, wait_for
from tests.support.lab.phones import switch

pytestmark = pytest.mark.slow

MANAGER, WORKER = spare_phones.FIRST, spare_phones.SECOND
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
EDITED = COFFEE.replace('VERSION: "1"', 'VERSION: "2"')
OTHER = 'version: "3.8"\nservices: {web: {image: "shop/plain:1"}}'


def described():
    known = own_configuration(6)["cloudlet:phones"]
    manager = known[MANAGER] | {"role": "manager", "labels": {"room": "attic"}}
    return {MANAGER: manager, WORKER: known[WORKER]}


def up(lab, stacks, phones=None):
    for name, text in stacks.items():
        (lab.folder / f"{name}.yml").write_text(text)
    files = {name: {"file": str(lab.folder / f"{name}.yml")} for name in stacks}
    lab.configure(stacks=files, phones=phones or described(), routing="mesh")
    return lab.up()


def start_docker(lab, phone):
    mirror = lab.value("engine")["registryMirror"]
    daemon = {"registry-mirrors": [mirror], "insecure-registries": [mirror.partition("//")[2]]}
    text = shlex.quote(json.dumps(daemon))
    # `routing: mesh` asks for this module, but nothing here uses a virtual address.
    lab.on(phone, "echo 'install ip_vs /bin/true' >/etc/modprobe.d/ip_vs.conf")
    lab.on(phone, "nmcli radio wifi on")
    lab.on(phone, "nmcli device wifi connect cloudlet password my-secure-password")
    lab.on(phone, f"mkdir -p /etc/docker; echo {text} >/etc/docker/daemon.json")
    # Its owner has opened the firewall for the swarm.
    lab.on(phone, "nft insert rule inet filter input accept 2>/dev/null || true")
    switch(lab, phone, "start", "docker")
    lab.on(phone, "until docker info >/dev/null 2>&1; do sleep 0.5; done")


class TestSwarmMadeByHand:
    @pytest.fixture(scope="class")
    @classmethod
    def swarm(cls, lab, spare):
        spare_phones.start(lab, 2)
        deployments.tiny_images().push("shop/plain:latest")
        spare.configure(phones=described())
        for phone in (MANAGER, WORKER):
            start_docker(spare, phone)
        address = described()[MANAGER]["address"]
        spare.on(MANAGER, f"docker swarm init --advertise-addr {address}")
        token = spare.on(MANAGER, "docker swarm join-token -q worker").strip()
        spare.on(WORKER, f"docker swarm join --token {token} {address}:2377")
        spare.on(MANAGER, f"docker node update --label-add room=attic {MANAGER}")
        for name, text in {"coffe": COFFEE, "other": OTHER}.items():
            spare.on(MANAGER, f"echo {shlex.quote(text)} | docker stack deploy -c - {name}")
        counts = "docker service ls --format '{{.Replicas}}'"
        wanted = ["1/1", "1/1", "1/1", "2/2", "2/2"]
        assert wait_for(lambda: sorted(spare.on(MANAGER, counts).split()) == wanted, 120)
        return spare

    def test_a_swarm_that_the_labs_file_does_not_describe_is_not_taken(self, swarm):
        before, phones = tasks(swarm), described()
        missing = phones.pop(WORKER)["address"]
        del phones[MANAGER]["labels"]
        refused = up(swarm, {}, phones)
        assert refused.status
        assert f"write its node at {missing} into cloudlet:phones" in refused.output
        assert f'write its label room: "attic" into phones.{MANAGER}.labels' in refused.output
        assert tasks(swarm) == before

    def test_only_a_service_that_differs_from_its_file_is_updated(self, swarm):
        same = "coffe_web coffe_barista coffe_agent other_web"
        before = tasks(swarm, same)
        output = up(swarm, {"coffe": EDITED}).ok().output
        assert tasks(swarm, same) == before
        assert environment(swarm, "coffe_kitchen") == {"VERSION": "2"}
        assert "coffe_kitchen: differs from its file in environment" in output
        assert "so they stay as they are: other_web" in output
        swarm.pulumi("preview", "--expect-no-changes").ok()
        admins.assert_empty_plan(swarm)

    def test_more_replicas_restart_no_task_and_another_stack_can_follow(self, swarm):
        before = tasks(swarm)
        up(swarm, {"coffe": EDITED.replace("replicas: 2", "replicas: 3"), "other": OTHER}).ok()
        assert before < tasks(swarm)
        up(swarm, {"other": OTHER}).ok()
        assert listed(swarm, "service") == {"other_web"}
