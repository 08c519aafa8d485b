"""Faults that pass move nothing, and lose no write. The timers are the usual ones."""

import os
import random
import time
from contextlib import ExitStack
from itertools import pairwise

import pytest

from tests.support.lab import protected_stack
from tests.support.lab.harness import PHONES
from tests.support.lab.protected_stack import (
    FAULTS,
    await_recovery,
    await_standby,
    await_writes,
    missing,
    pair,
    record,
)

pytestmark = pytest.mark.slow

DROPS = int(os.environ.get("CLOUDLET_STANDBY_DROPS", "3"))
CUTS = int(os.environ.get("CLOUDLET_STANDBY_CUTS", "1"))


@pytest.fixture(scope="module")
def protected(lab):
    home = pair(protected_stack.deploy(lab)).home
    # Docker does not sync the image's files with which it fills a new volume.
    lab.on(home, "sync -f /run/cloudlet-failover/db/store")
    return lab


@pytest.fixture
def not_durable():
    """The writes that their database has acknowledged before they were on its disk."""
    return set()


@pytest.fixture
def home(protected, not_durable):
    """Afterwards it must still be the home, with every write."""
    began, before = time.time(), await_standby(protected)
    await_writes(protected, began)
    yield before.home
    assert pair(protected).home == before.home
    assert not any(protected_stack.set_aside(protected, phone) for phone in PHONES)
    assert {*missing(protected, began)} <= not_durable
    protected_stack.assert_consistent(protected)


@pytest.mark.parametrize("trial", range(DROPS))
def test_a_wifi_drop_of_the_home(lab, home, trial):
    seconds = random.Random(trial).uniform(20, 50) if trial else 50
    with FAULTS.wifi(home):
        time.sleep(seconds)
    record("wifi drop", seconds=seconds, back=await_recovery(lab))


@pytest.mark.parametrize("trial", range(CUTS))
def test_a_power_cut_of_all_phones(lab, home, not_durable, trial):
    """By default, SQLite does not sync the removal of its journal. So it rolls its last commit
    back, on ext4 too: https://www.sqlite.org/pragma.html#pragma_synchronous"""
    with protected_stack.power_cut(*PHONES):
        off = time.time()
        time.sleep(5 + trial)
    record("power cut", back=await_recovery(lab))
    earlier = [it for it in protected_stack.writes(lab) if it.acknowledged < off]
    in_sqlite = [it for it in earlier if it.database == "sqlite"]
    not_durable.add(max(in_sqlite, key=lambda it: it.acknowledged))


@pytest.mark.usefixtures("home")
def test_a_reboot_of_the_router(lab):
    with ExitStack() as faults:
        for phone in PHONES:
            faults.enter_context(FAULTS.wifi(phone))
        time.sleep(130)
    record("router", back=await_recovery(lab))


def test_a_dead_standby_stops_nothing(lab, home):
    dead = pair(lab).standby
    tasks = "docker ps -q -f name=db_postgres -f name=db_mariadb -f name=db_sqlite"
    before, began = lab.on(home, tasks), time.time()
    with protected_stack.power_cut(dead):
        await_standby(lab, [it for it in PHONES if it != dead])
        time.sleep(max(0, began + 120 - time.time()))
        assert lab.on(home, tasks) == before
    times = [
        it.acknowledged
        for it in protected_stack.writes(lab, 600)
        if (it.phone, it.database) == (home, "postgres") and it.acknowledged > began - 5
    ]
    gap = max(later - earlier for earlier, later in pairwise([*times, time.time()]))
    record("dead standby", longest_gap=gap)
    await_recovery(lab)
    # A lease that had ended would leave a gap of one tick at least.
    assert gap < 10
