"""What failover costs while nothing happens, with the usual timers."""

import pytest

from tests.lab.support import failover_costs, marker_stack
from tests.lab.support.marker_stack import STORE, WORKER
from tests.lab.support.protected_stack import read, record

pytestmark = pytest.mark.slow

# Of the kind nura, as the worker is here: it comes without Python.
MANAGER = "phone-3"
SECONDS = 120


@pytest.fixture(scope="module")
def pair(lab):
    lab.lab("replace", WORKER, "--kind=nura").ok()
    marker_stack.configure(lab, marker_stack.service("node.role == manager"))
    del lab.environment["CLOUDLET_FAILOVER_TICK"]
    lab.up().ok()
    return marker_stack.await_standby(lab)


def test_a_phone_that_runs_no_protected_stack_gets_no_python(lab, pair):
    assert read(lab, MANAGER, "ls /usr/bin/python3")
    assert not read(lab, WORKER, "ls -d /usr/bin/python3 /var/lib/cloudlet-failover; :")


def test_an_idle_stack_sends_no_snapshot_and_needs_at_most_25_mb(lab, pair):
    """Prints the manual's figures."""
    managers = [phone for phone in lab.phones if phone != WORKER]
    marker_stack.write_to_both(lab, "last")
    latest = read(lab, pair.standby, f"cat {STORE}/pins/latest")
    used = failover_costs.thousandths_of_a_core(lab, managers, SECONDS)
    record(f"thousandths of a core for {pair}", **used)
    memory = {phone: failover_costs.megabytes_of_memory(lab, phone) for phone in managers}
    record("MB of memory", **memory)
    assert read(lab, pair.standby, f"cat {STORE}/pins/latest") == latest
    assert max(memory.values()) <= 25
