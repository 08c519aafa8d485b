"""What failover does while nothing happens. `python -m bench failover` measures its costs."""

import time

import pytest

from bench.failover import memory_megabytes
from components.remote.shell import parse_facts
from tests.support.lab.harness import wait_for
from tests.support.lab.marker_stack import (
    PERIOD,
    PROGRAM,
    TICK,
    await_standby,
    markers,
    record,
    serving,
    store,
    until,
    write,
    write_to_both,
)
from tests.support.lab.protected_stack import FAULTS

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


def test_a_stopped_stack_stays_on_its_primary_and_can_start_on_its_standby(lab):
    pair, marker = await_standby(lab), write(lab, "last")
    lab.operations("stop", "app", "--yes").ok()
    # A standby takes over within two periods.
    assert not wait_for(lambda: serving(lab) or record(lab).home != pair.home, 2 * PERIOD, pause=3)
    assert "app is stopped" in lab.operations("status", "--check").ok().output
    standby = await_standby(lab).standby
    lab.operations("failover", "app").ok()
    assert serving(lab) == []
    lab.operations("start", "app", "--yes").ok()
    assert serving(lab) == [standby]
    assert marker in markers(lab)
