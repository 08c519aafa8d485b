"""Four phones with short failover timers. tests/support/lab/failover_lab.py has their stacks."""

import pytest

from tests.support.lab import failover_lab, own_name
from tests.support.lab.harness import KINDS
from tests.support.lab.marker_stack import TICK, WORKER
from tests.support.lab.shared_lab import shared

# Not dev, because a scenario runs `cloudlet up`.
STACK = "home"
# The worker is of the kind nura, which comes without Python.
SWAPPED = {"phone-3": KINDS[WORKER], WORKER: KINDS["phone-3"]}


@pytest.fixture(scope="module", autouse=True)
def short_tick():
    """In the environment of the process, so that the cleanup's `up` keeps the tick."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CLOUDLET_FAILOVER_TICK", str(TICK))
        yield


def deploy(lab):
    own_name.give(lab, STACK)
    failover_lab.configure(lab)
    lab.up().ok()


lab = shared(deploy, phones=4, stack=STACK, kinds=KINDS | SWAPPED)
