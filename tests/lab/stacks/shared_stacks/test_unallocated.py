"""Networks and tasks to which Swarm cannot give addresses."""

import pytest

from tests.support.lab.edited_stack import EditedStack, report
from tests.support.lab.harness import wait_for

pytestmark = pytest.mark.slow

STACK = """
services:
  web:
    image: busybox:1
    init: true
    command: httpd -f -p 80
    ports: ["8311:80"]
    networks: [front]
networks:
  front: {}
  overlapping: {ipam: {config: [{subnet: 10.77.1.0/24}]}}
  full: {external: true, name: full-by-hand}
"""


@pytest.fixture(scope="class")
def stack(lab, own_stack):
    made = EditedStack(own_stack, STACK)
    lab.on("phone-1", "docker network create -d overlay --subnet 10.77.1.0/24 held-by-hand")
    lab.on("phone-1", "docker network create -d overlay --subnet 10.77.2.0/29 full-by-hand")
    made.up().ok()
    image = made.spec("web")["TaskTemplate"]["ContainerSpec"]["Image"]
    # These tasks get the network's addresses, but no phone.
    options = "--network full-by-hand --replicas 5 --constraint node.labels.none==1"
    lab.on(
        "phone-1", f"docker service create -d --no-resolve-image --name filling {options} {image}"
    )
    yield made
    lab.on("phone-1", "docker service rm filling")
    remove = "docker network rm held-by-hand full-by-hand; docker network ls"
    assert wait_for(lambda: "by-hand  " not in lab.on("phone-1", remove), 30, pause=1)


class TestUnallocated:
    def test_a_full_subnet_is_named_and_the_old_version_returns(self, stack):
        stack.edit("web", "[front]", "[front, full]")
        failed = stack.up()
        stack.edit("web", "[front, full]", "[front]")
        error = report(failed, f"{stack.name}_web")
        assert "the network full-by-hand has no free address in 10.77.2.0/29" in error
        assert "the old version runs again" in error

    def test_a_service_keeps_running_if_its_new_network_overlaps_another(self, stack):
        before = stack.tasks("web")
        stack.edit("web", "[front]", "[front, overlapping]")
        error = report(stack.up(), f"{stack.name}_web")
        assert (
            f"cannot allocate the network {stack.name}_overlapping: its subnet 10.77.1.0/24 "
            "overlaps 10.77.1.0/24 of the network held-by-hand"
        ) in error
        assert stack.tasks("web") == before

    def test_up_succeeds_after_the_other_network_is_removed(self, stack):
        stack.lab.on("phone-1", "docker network rm held-by-hand")
        stack.up().ok()
