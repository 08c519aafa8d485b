"""The home dies again and again, and nobody acts. The timers are the usual ones."""

import os
import time

import pytest

from tests.support.lab import protected_stack
from tests.support.lab.protected_stack import (
    await_standby,
    await_writes,
    leader,
    missing,
    poll,
    read,
    record,
)

pytestmark = pytest.mark.slow

# The manual's figures need 5.
KILLS = int(os.environ.get("CLOUDLET_KILLS", "3"))
WORKER = "phone-4"


@pytest.fixture(scope="module")
def protected(lab):
    """The worker is the home in every second trial, so the leader can die with it."""
    protected_stack.deploy(lab).operations("move", "db_postgres", WORKER).ok()
    return lab


@pytest.fixture(scope="module")
def starts():
    """When each home began to serve."""
    return [time.time()]


@pytest.mark.parametrize("trial", range(KILLS))
def test_the_databases_come_back_with_all_but_the_last_writes(protected, starts, trial):
    lab, in_transfer = protected, trial % 3 == 1
    await_standby(lab)
    # So that some writes are old enough, and the kill comes at a different moment of the period.
    time.sleep(max(0, starts[-1] + 95 + trial * 7 % 20 - time.time()))
    old, leading = await_standby(lab), leader(lab)
    victims = {old.home, leading} - {old.standby} if old.home == WORKER else {old.home}
    if in_transfer:
        protected_stack.await_slow_transfer(lab, old)
    with protected_stack.power_cut(*victims):
        died = time.time()
        back = await_writes(lab, died, 300)
        starts.append(time.time())
        assert protected_stack.running_on(lab) == old.standby
    protected_stack.assert_consistent(lab)
    read(lab, old.standby, "nft delete table ip slow")
    assert poll(lambda: len(protected_stack.set_aside(lab, old.home)) == 3, 180), (
        protected_stack.logs(lab)
    )
    lost = missing(lab, starts[-2])
    oldest = max((died - it.acknowledged for it in lost), default=0.0)
    record(
        f"kill {trial}",
        with_leader=leading in victims,
        in_transfer=in_transfer,
        back=back,
        oldest_lost=oldest,
    )
    await_standby(lab, [old.home])
    protected_stack.remove_set_aside(lab, old.home)
    assert back <= protected_stack.BACK_SECONDS
    assert oldest < protected_stack.LOST_SECONDS


def test_the_next_up_accepts_the_home_that_the_phones_chose(protected):
    lab = protected
    home, tasks = await_standby(lab).home, lab.tasks()
    lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert (protected_stack.running_on(lab), lab.tasks()) == (home, tasks)
