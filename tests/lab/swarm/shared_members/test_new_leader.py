"""A new leader lists the old tasks of a phone as running until it hears from the phone."""

import pytest

from tests.support.lab import members_lab
from tests.support.lab.harness import wait_for
from tests.support.lab.members_lab import BACK_SECONDS, global_task, nodes
from tests.support.lab.phones import switch
from tests.support.lab.small_swarm import MUTE

pytestmark = pytest.mark.slow

WORKER = "phone-4"
UNMUTE = "nft 'add table ip mute; delete table ip mute'"


@pytest.fixture
def unheard(lab):
    """The worker has lost its task, and cannot report that to the new leader."""
    # With this heartbeat, the phone stays unknown for 90 s.
    members_lab.configure(lab, swarm={"heartbeat": "15s"})
    lab.up().ok()
    old_leader = members_lab.leader(lab)
    lab.on(WORKER, MUTE)
    lab.on(WORKER, f"docker kill {global_task(lab, WORKER)}")
    switch(lab, old_leader, "restart", "docker")
    states = dict.fromkeys(lab.phones, "Ready") | {WORKER: "Unknown"}
    assert wait_for(lambda: nodes(lab) == states, BACK_SECONDS), nodes(lab)
    assert wait_for(lambda: global_task(lab, old_leader), BACK_SECONDS)
    yield lab
    lab.on(WORKER, UNMUTE)


def test_up_ends_only_when_the_tasks_of_an_unheard_phone_run(unheard):
    unheard.pulumi("refresh", "--yes", "--skip-preview").ok()
    with unheard.running_up(f"Membership swarm-{WORKER} updating") as up:
        assert nodes(unheard)[WORKER] == "Unknown"
        unheard.on(WORKER, UNMUTE)
    assert up.returncode == 0
    assert global_task(unheard, WORKER)
    members_lab.assert_whole(unheard)
