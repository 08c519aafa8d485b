"""Swarm calls a demoted manager ready while that phone still looks for another manager."""

import pytest
import swarmkit
from labkit import wait_for
from swarmkit import KEEPER, MISSED_SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

# The managers' open connections stay, so the demotion itself works.
SLOW_SEARCH = """nft 'add table ip slow;
add chain ip slow out { type filter hook output priority 0; };
add rule ip slow out tcp dport 2377 tcp flags == syn reject with tcp reset'"""


def test_up_ends_only_when_a_demoted_phone_runs_its_tasks_again(lab):
    swarmkit.cluster(lab, {"phone-1": "manager", KEEPER: "manager"})
    swarmkit.configure(lab, {"phone-1": "manager", KEEPER: "worker"})
    lab.on(KEEPER, SLOW_SEARCH)
    with lab.running_up(f"Membership swarm-{KEEPER} updating") as up:
        assert wait_for(lambda: " down " in swarmkit.members(lab)[KEEPER], MISSED_SECONDS)
        assert up.poll() is None
        lab.on(KEEPER, "nft delete table ip slow")
    assert up.returncode == 0
    assert swarmkit.all_run(lab)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
