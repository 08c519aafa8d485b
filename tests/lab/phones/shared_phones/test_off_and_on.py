"""A phone is switched off."""

import pytest

from tests.support.lab.asking import ready
from tests.support.lab.harness import wait_for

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
