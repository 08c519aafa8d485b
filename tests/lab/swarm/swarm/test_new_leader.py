"""A new leader lists the old tasks of a phone as running until it hears from the phone."""

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for
from tests.lab.support.phones import switch
from tests.lab.support.small_swarm import KEEPER, MUTE

pytestmark = pytest.mark.slow

TASK = "docker ps -q -f name=still_keeper"


@pytest.fixture
def unheard(lab):
    """The phone with the data has lost its task, and cannot report that to the new leader."""
    # With this heartbeat, the phone stays unknown for six minutes.
    small_swarm.configure(lab, {"phone-1": "manager", KEEPER: "worker"}, swarm={"heartbeat": "60s"})
    lab.up().ok()
    lab.on(KEEPER, MUTE)
    lab.on(KEEPER, f"docker kill $({TASK})")
    switch(lab, "phone-1", "restart", "docker")
    states = "docker node ls --format {{.Status}} | sort | xargs"
    assert wait_for(lambda: lab.on("phone-1", states) == "Ready Unknown\n", 90)
    own_task = "docker ps -q -f name=still_web"
    assert wait_for(lambda: lab.on("phone-1", own_task), 90)
    return lab


def test_up_ends_only_when_the_tasks_of_an_unheard_phone_run(unheard):
    unheard.pulumi("refresh", "--yes", "--skip-preview").ok()
    with unheard.running_up(f"Membership swarm-{KEEPER} updating") as up:
        unheard.on(KEEPER, "nft delete table ip mute")
    assert up.returncode == 0
    assert unheard.on(KEEPER, TASK)
