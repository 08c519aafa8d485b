"""What failover does while nothing happens. `python -m bench failover` measures its costs."""

import time

import pytest

from bench.failover import memory_megabytes
from components.remote.shell import parse_facts
from tests.lab.support.marker_stack import PROGRAM, TICK, record, store, until, write_to_both
from tests.lab.support.protected_stack import FAULTS

pytestmark = pytest.mark.slow


def test_an_idle_stack_sends_no_snapshot_and_needs_at_most_25_mb(lab):
    write_to_both(lab, "last")
    pair, written = record(lab), time.time()
    latest = lab.on(pair.standby, f"cat {store()}/pins/latest")

    def has_compared_again():
        lag = int(parse_facts(lab.on(pair.home, f"sh {PROGRAM} on app report"))["lag"])
        return time.time() - lag > written + TICK

    until(lab, has_compared_again)
    assert record(lab) == pair
    assert lab.on(pair.standby, f"cat {store()}/pins/latest") == latest
    memory = {phone: memory_megabytes(FAULTS, phone) for phone in lab.phones}
    assert max(memory.values()) <= 25, memory
