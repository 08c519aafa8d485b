"""`--replace` of the resources that the lab of the part shared_pulumi lacks."""

import re

import pytest

from tests.support.lab import floating_address, marker_stack
from tests.support.lab.pulumi_lab import apply
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("unused_ports")]

KINDS = ("Failover", "Standby", "FloatingAddress", "Scheduler", "OpenPorts", "LockedImages")
HOME = """
services:
  tidy: {image: "busybox:1", command: "true", x-cloudlet-schedule: "@daily"}
  host: {image: "busybox:1", command: sleep 1d, init: true, network_mode: host, ports: [22000/tcp]}
"""


def test_the_phones_programs_outlive_their_replacement(lab, own_stack, tmp_path):
    own_stack.write(HOME, "compose")
    change_settings(lab, lock=str(tmp_path / "lock.yml"))
    lab.operations("lock").ok()
    change_settings(lab, floatingAddress=floating_address.ADDRESS, entryAddress=None)
    plan = str(tmp_path / "plan.json")
    lab.pulumi("preview", "--save-plan", plan).ok()
    apply(lab, plan).ok()
    marker, before = marker_stack.write(lab, "before"), marker_stack.containers(lab)
    output = lab.pulumi("up", "--yes", *(f"--replace=**:{it}::**" for it in KINDS)).ok().output
    assert [it for it in KINDS if not re.search(rf":{it} \S+ replaced", output)] == []
    marker_stack.await_standby(lab)
    assert marker in marker_stack.markers(lab)
    assert marker_stack.containers(lab) == before
    assert len(floating_address.holders(lab)) == 1
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
