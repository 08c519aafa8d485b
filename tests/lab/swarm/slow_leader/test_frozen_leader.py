"""A leader that answers nothing for 30 s costs time, but ends no run and doubles no object."""

import json
import os
import random

import pytest

from tests.support.lab import members_lab, slow_leader, small_swarm
from tests.support.lab.harness import PHONES, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("removed_at_the_end")]

SEED = int(os.environ.get("CLOUDLET_SEED", "1"))
FREEZES = int(os.environ.get("CLOUDLET_FREEZES", "2"))
# The steps of a first `up`: the line with which each begins, and about how long it takes.
STEPS = {
    "init": ("SwarmInit swarm-init creating", 1.0),
    "managers-join": ("Membership swarm-phone-2 creating", 0.5),
    "managers-vote": ("Membership swarm-phone-3 creating", 2.5),
    "worker-joins": ("Membership swarm-phone-4 creating", 1.0),
    "joined": ("Membership swarm-phone-4 created", 0.3),
    "network": (r"docker:index:Network \S+ creating", 0.5),
    "secret": (r"docker:index:Secret \S+ creating", 0.5),
    "service": (r"docker:index:Service \S+ creating", 0.5),
    "first-rollout": ("Rollout app-db-rollout creating", 2.0),
    "last-rollout": ("Rollout app-web-rollout creating", 2.0),
}


def moments():
    """Each step comes once in ten moments. The seed chooses their order, and when in the step."""
    chance = random.Random(SEED)
    order = chance.sample([*STEPS], len(STEPS))
    for number in range(FREEZES):
        name = order[number % len(order)]
        line, seconds = STEPS[name]
        delay = chance.uniform(0, seconds)
        yield pytest.param(line, delay, id=f"{name}+{delay:.2f}")


@pytest.mark.parametrize(("step", "delay"), [*moments()])
def test_a_first_up_succeeds_and_makes_each_object_once(tmp_path, step, delay):
    lab = slow_leader.blank_lab(tmp_path)
    done = slow_leader.run_with_frozen_leader(lab, "up", step, delay).ok()
    print(f"up took {done.seconds:.0f} s")
    slow_leader.assert_each_object_once(lab)
    wanted = {"app_db": 1, "app_web": 2, "app_everywhere": len(PHONES)}
    assert wait_for(
        lambda: {name: len(it) for name, it in small_swarm.running(lab).items()} == wanted,
        members_lab.BACK_SECONDS,
    )


def test_a_first_up_succeeds_if_the_leader_freezes_before_it_answers_its_second_manager(tmp_path):
    lab = slow_leader.blank_lab(tmp_path)
    step, _ = STEPS["init"]
    slow_leader.run_with_frozen_leader(
        lab, "up", step, during=slow_leader.unanswered_raft_join
    ).ok()
    slow_leader.assert_each_object_once(lab)


class TestARunningLab:
    @pytest.fixture(scope="class")
    @classmethod
    def lab(cls, tmp_path_factory):
        lab = slow_leader.blank_lab(tmp_path_factory.mktemp("lab"))
        lab.up().ok()
        return lab

    def test_up_removes_a_stack(self, lab):
        settings = lab.config.read_text()
        small_swarm.configure(lab, stacks={})
        slow_leader.run_with_frozen_leader(lab, "up", r"cloudlet:Drain \S+ deleting").ok()
        members_lab.leader(lab)
        assert not any(slow_leader.objects(lab).values())
        lab.config.write_text(settings)
        lab.up().ok()
        slow_leader.assert_each_object_once(lab)

    def test_down_takes_each_phone_out_of_the_swarm(self, lab):
        delay = random.Random(SEED).uniform(0, 2)
        slow_leader.run_with_frozen_leader(lab, "destroy", "SwarmEnd \\S+ deleting", delay).ok()
        assert "resources" not in json.loads(lab.export())["deployment"]
        for phone in PHONES:
            assert not lab.on(phone, "ls /var/lib/docker/swarm 2>/dev/null || true")
