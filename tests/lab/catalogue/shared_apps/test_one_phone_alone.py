"""The only phone of a lab has nobody to compare itself with."""

import time

import pytest
import yaml

from tests.support.lab import self_repair

pytestmark = pytest.mark.slow

# A repair would come within two minutes.
QUIET_SECONDS = 150


def test_the_only_phone_restarts_no_docker_for_a_task_that_it_does_not_reach(lab, own_stack):
    before = self_repair.repairs(lab)
    mute = self_repair.service("phone-1", sysctls={"net.ipv4.icmp_echo_ignore_all": 1})
    own_stack.write(yaml.safe_dump({"services": {"mute": mute}}))
    lab.up().ok()
    time.sleep(QUIET_SECONDS)
    assert self_repair.repairs(lab) == before
    lab.operations("status", "--check").ok()
