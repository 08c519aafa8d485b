"""Three phones with a tenth of a core each. With -s, it prints the figures."""

import os
import time

import pytest

from tests.support.lab import protected_stack, self_repair, small_swarm
from tests.support.lab.harness import KINDS, LAB_TESTS, Lab

pytestmark = pytest.mark.slow

MINUTES = int(os.environ.get("CLOUDLET_SLOW_MINUTES", "5"))
STACK = LAB_TESTS / "phones" / "slow_phones" / "stack.yml"
UP_SECONDS = 1800


@pytest.fixture(scope="module")
def lab(tmp_path_factory, removed_at_the_end):
    made = Lab(tmp_path_factory.mktemp("slow"), 3)
    made.seconds = UP_SECONDS
    protected = {"file": str(STACK), "failover": True, "failoverSize": "500m"}
    small_swarm.configure(made, dict.fromkeys(made.phones, "manager"), stacks={"db": protected})
    kinds = [f"--kind={phone}={KINDS[phone]},slow" for phone in made.phones]
    made.lab("up", "3", "--blank", *kinds, f"--images-for={made.config}").ok()
    return made


def rows(lab, home):
    count = "psql -U postgres -Atc 'select count(*) from writes' || echo 0"
    return int(protected_stack.in_task(lab, home, "postgres", count))


def what_must_stay(lab):
    """The failover's record, each Docker's process, and the tasks."""
    return protected_stack.pair(lab), self_repair.daemons(lab), lab.tasks()


def test_slow_phones_under_writes_stay_well_and_nothing_is_repaired_or_moved(lab):
    protected_stack.record("up", seconds=lab.up().ok().seconds)
    home = protected_stack.await_standby(lab).home
    assert protected_stack.poll(lambda: rows(lab, home), 300)
    before, written = what_must_stay(lab), rows(lab, home)
    for minute in range(1, MINUTES + 1):
        end = time.monotonic() + 60
        checked = lab.operations("status", "--check").ok()
        time.sleep(max(0, end - time.monotonic()))
        earlier, written = written, rows(lab, home)
        protected_stack.record(f"minute {minute}", status=checked.seconds, rows=written)
        assert written > earlier
        assert protected_stack.pair(lab) == before[0], protected_stack.logs(lab)
    assert what_must_stay(lab) == before
    assert self_repair.repairs(lab) == []


def test_a_refresh_finds_nothing_to_repair_on_slow_phones(lab):
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_phone_like_postmarketos_asks_its_own_name_server(lab):
    """The lab's network knows the name registry."""
    answer = lab.on("phone-3", "busybox nslookup -type=a registry.")
    assert "127.0.0.1:53" in answer
    assert protected_stack.FAULTS.lab.registry_address in answer
