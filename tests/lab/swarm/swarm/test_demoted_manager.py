"""Swarm calls a demoted manager ready while that phone still looks for another manager."""

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for
from tests.lab.support.small_swarm import KEEPER, MISSED_SECONDS, MUTE

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

# Docker does this by itself only now and then.
LOSE_CONTACT_AS_WORKER = f"""(
while [ "$(docker info --format '{{{{.Swarm.ControlAvailable}}}}')" = true ]; do sleep 0.1; done
{MUTE}
) </dev/null >/dev/null 2>&1 &"""


def test_up_ends_only_when_a_demoted_phone_runs_its_tasks_again(lab):
    small_swarm.cluster(lab, {"phone-1": "manager", KEEPER: "manager"})
    small_swarm.configure(lab, {"phone-1": "manager", KEEPER: "worker"})
    lab.on(KEEPER, LOSE_CONTACT_AS_WORKER)
    with lab.running_up(f"Membership swarm-{KEEPER} updating") as up:
        assert wait_for(lambda: " down " in small_swarm.members(lab)[KEEPER], MISSED_SECONDS)
        assert up.poll() is None
        lab.on(KEEPER, "nft delete table ip mute")
    assert up.returncode == 0
    assert small_swarm.all_run(lab)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
