"""Swarm calls a demoted manager ready while that phone still looks for another manager."""

import pytest
import swarmkit
from labkit import wait_for
from swarm.test_new_leader import MUTE
from swarmkit import KEEPER, MISSED_SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

# Docker does this by itself only now and then.
LOSE_CONTACT_AS_WORKER = f"""(
while [ "$(docker info --format '{{{{.Swarm.ControlAvailable}}}}')" = true ]; do sleep 0.1; done
{MUTE}
) </dev/null >/dev/null 2>&1 &"""


def test_up_ends_only_when_a_demoted_phone_runs_its_tasks_again(lab):
    swarmkit.cluster(lab, {"phone-1": "manager", KEEPER: "manager"})
    swarmkit.configure(lab, {"phone-1": "manager", KEEPER: "worker"})
    lab.on(KEEPER, LOSE_CONTACT_AS_WORKER)
    with lab.running_up(f"Membership swarm-{KEEPER} updating") as up:
        assert wait_for(lambda: " down " in swarmkit.members(lab)[KEEPER], MISSED_SECONDS)
        assert up.poll() is None
        lab.on(KEEPER, "nft delete table ip mute")
    assert up.returncode == 0
    assert swarmkit.all_run(lab)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
