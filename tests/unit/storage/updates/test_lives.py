"""The decision on interrupted updates keeps its rules in seeded lives, which notice mistakes."""

from itertools import batched

import pytest

from components.stacks.rollouts import rollout_changes
from components.storage.downgrades import downgrade_holds
from components.storage.unfinished import handovers, updates
from components.storage.unfinished.updates import Cancel, Continue, Keep, RollBack
from components.storage.updates import services
from components.storage.updates.data_check import DataCheck
from tests.support.interrupted_lives import LifeWithMovingPort, live

QUICK, MORE = range(110), range(110, 400)
RARE = (
    700855,  # a successor crashes on data that it has migrated in a killed run
    4100377,  # an undo follows a rollback that was killed before its first stop
    4101340,  # a rollback gives a port back after the successor's rollout has succeeded
    4101734,  # a killed rollback is continued as a trial, and that is killed, too
    4102646,  # `update` meets an interrupted update of a tag that the files no longer have
    4105355,  # a service returns to the files after an update has kept newer data
    7301379,  # an undo follows a rename that is not deployed
    11001940,  # the undo of a stack that is not deployed is killed, and the stack is removed
    12014373,  # two killed renames leave an old service without a history, beside a new sibling
    12016818,  # an undo meets both services of a rename, which the files have taken back
    15002652,  # a successor's first start has no trial, because a killed run has recorded its image
    15003939,  # the same, while the predecessor has stayed stopped
    17013385,  # an undo meets the killed update of the stack's other name
)
BATCHES = [
    *batched(QUICK, 10, strict=True),
    RARE,
    *(pytest.param(it, marks=pytest.mark.integration) for it in batched(MORE, 58, strict=True)),
]


@pytest.mark.parametrize("seeds", BATCHES)
def test_no_write_vanishes_no_old_version_meets_new_data_and_one_up_ends_it(tmp_path, seeds):
    for seed in seeds:
        live(seed, tmp_path)


@pytest.mark.parametrize(
    "seeds",
    [
        (140, 312),  # a predecessor stops itself before the state has its successor
        pytest.param(range(60), marks=pytest.mark.integration),
    ],
)
def test_a_port_that_moves_between_staying_services_blocks_no_up(tmp_path, seeds):
    for seed in seeds:
        live(seed, tmp_path, LifeWithMovingPort)


def deciding(mistake):
    """Returns the patch with which ``mistake`` changes each action."""
    right = updates.action_for
    return updates, "action_for", lambda *facts: mistake(right(*facts))


def instead(right, wrong):
    return deciding(lambda action: wrong(action.update) if isinstance(action, right) else action)


MISTAKES = {
    "rolls back what has served": instead(Keep, RollBack),
    "rolls back an unchanged service's writes": instead(Cancel, RollBack),
    "cancels after a migration": instead(Keep, Cancel),
    "forgets the users of a continued trial": instead(Continue, lambda it: Continue(it, False)),
    "starts services that lack their new image": (services, "postpone", lambda *_: []),
    "leaves the journal of a removed stack": (DataCheck, "end_removed", lambda *_: None),
}
OF_ROLLOUTS = {
    "leaves a held service stopped": (DataCheck, "_awaiting_rollouts", lambda _: []),
    "trusts the state after a kill": (rollout_changes, "is_unrecorded", lambda *_: False),
    "starts a service beside its successor": (handovers, "obstacle", lambda *_: ""),
}


@pytest.mark.integration
@pytest.mark.parametrize("mistake", MISTAKES | OF_ROLLOUTS)
def test_the_lives_notice_a_mistake(tmp_path, monkeypatch, mistake):
    monkeypatch.setattr(*(MISTAKES | OF_ROLLOUTS)[mistake])
    with pytest.raises(AssertionError) as caught:  # noqa: PT012  any of the lives may fail
        for seed in QUICK if mistake in MISTAKES else (*QUICK, *MORE):
            live(seed, tmp_path)
    print(caught.value.__notes__[0][:9])


@pytest.mark.parametrize("seed", [15002652, 15003939])
def test_the_lives_notice_a_predecessor_that_resumes_unchecked(tmp_path, monkeypatch, seed):
    monkeypatch.setattr(downgrade_holds, "refuse_older", lambda *_: None)
    with pytest.raises(AssertionError, match="data of a newer version"):
        live(seed, tmp_path)
