"""The only phone of a lab has nobody to compare itself with."""

import time

import pytest
import yaml

from tests.lab.support import self_repair, small_swarm

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def test_the_only_phone_restarts_no_docker_for_a_task_that_it_does_not_reach(lab):
    mute = self_repair.service("phone-1", sysctls={"net.ipv4.icmp_echo_ignore_all": 1})
    (lab.folder / "web.yml").write_text(yaml.safe_dump({"services": {"mute": mute}}))
    stacks = {"web": {"file": str(lab.folder / "web.yml")}}
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks=stacks)
    lab.up().ok()
    time.sleep(150)
    assert self_repair.repairs(lab) == []
    lab.operations("status", "--check").ok()
