"""A phone is switched off, or reboots."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lab.support.asking import ready
from tests.lab.support.harness import PHONES, wait_for

STACK = """
services:
  idle:
    image: busybox:1
    command: sleep 86400
    stop_signal: SIGKILL
    deploy:
      placement: {constraints: [node.role == manager]}
      update_config: {monitor: 1s}
"""


@pytest.mark.promise("phone-off")
class TestAPhoneThatIsOff:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def _off(cls, lab):
        lab.lab("kill", "phone-4").ok()
        yield
        lab.lab("start", "phone-4").ok()
        assert wait_for(lambda: ready(lab, "phone-4"), 60)

    def test_it_is_reported_once_and_stays_in_the_state(self, lab):
        done = lab.pulumi("refresh", "--yes", "--skip-preview").ok()
        assert done.output.count("phone-4 does not answer") == 1
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_a_new_stack_runs_on_the_other_phones(self, lab, own_stack):
        own_stack.write(STACK)
        lab.up().ok()
        assert lab.on("phone-1", "docker service ls --format {{.Replicas}}") == "1/1\n"
        assert lab.outputs()["phones"]["phone-4"]["hostKey"]


@pytest.mark.slow
def test_phones_of_every_kind_are_back_in_the_swarm_within_60_s_of_a_reboot(lab):
    rebooted = PHONES[1:]
    started = time.monotonic()
    with ThreadPoolExecutor() as pool:
        for done in pool.map(lambda phone: lab.lab("reboot", phone), rebooted):
            done.ok()
    for phone in rebooted:
        left = 60 - (time.monotonic() - started)
        assert wait_for(lambda phone=phone: ready(lab, phone), left), phone
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
