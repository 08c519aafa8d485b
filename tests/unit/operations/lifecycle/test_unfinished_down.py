"""`up` stops only while the state lacks what an unfinished `down` has left running."""

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import unfinished_down
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.layout import Layout

STACK = PulumiStack(name="school")
ROLL_CALL = {"type": "pulumi-python:dynamic/cloudlet:RollCall", "inputs": {"revision": {"time": 1}}}
SWARM = {"type": "pulumi-python:dynamic/cloudlet:SwarmInit"}
SERVICE = {"type": "docker:index/service:Service", "deletedWith": "swarm"}


@pytest.fixture
def state(monkeypatch, tmp_path):
    resources = [ROLL_CALL, SWARM, SERVICE]
    monkeypatch.setattr(unfinished_down, "current_layout", lambda: Layout(root=tmp_path))
    monkeypatch.setattr(unfinished_down.PulumiStack, "resources", lambda _: resources)
    unfinished_down.begin(STACK)
    return resources


def test_up_names_both_ways_on_even_after_a_second_unfinished_down(state):
    state.remove(SERVICE)
    for _ in range(2):
        with pytest.raises(OperationError, match=r"down STACK=school.*take-over STACK=school"):
            unfinished_down.check(STACK)
        unfinished_down.begin(STACK)


@pytest.mark.parametrize(
    "left",
    [
        [ROLL_CALL, SWARM, SERVICE],
        [ROLL_CALL],
        [],
        [ROLL_CALL | {"inputs": {"revision": "restored"}}, SWARM],
    ],
    ids=["nothing was dropped", "the swarm has ended", "take-over", "restore"],
)
def test_up_goes_on_with_a_state_that_lacks_nothing(state, left):
    state[:] = left
    unfinished_down.check(STACK)
    assert not unfinished_down.marker(STACK).exists()
