"""A service that changes its volume, where the records alone must tell whose data is whose."""

from dataclasses import replace

import pytest

from components.storage.downgrades import abandoned
from components.storage.downgrades.image_history import History, ImageRun
from components.storage.downgrades.last_mounts import Surroundings
from components.storage.downgrades.version_model import (
    DeployedService,
    PlannedService,
    RetiredTwin,
    VolumeState,
)

DB = PlannedService(service="s_db", image="postgres:16", mounts={"new": "/d"})


def find(planned, deployed, volumes, declared):
    lab = Surroundings(planned=planned, deployed=deployed, volumes=volumes, declared=declared)
    return [it for it in abandoned.find(lab) if not isinstance(it, RetiredTwin)]


def used_by(service, *images, is_empty=False):
    history = History(target="/d", runs=tuple(ImageRun(image=it) for it in images))
    return VolumeState(record={service: history}, is_empty=is_empty)


@pytest.mark.parametrize(
    ("old", "declared", "found"),
    [
        (used_by("t_db", "postgres:16"), [], ["old"]),
        (used_by("t_db", "postgres:16"), ["t_db"], []),
        (used_by("t_db", "postgres:16", "redis:7"), [], []),
        (replace(used_by("t_db", "postgres:16"), is_retired=True), [], []),
        (replace(used_by("s_db", "postgres:16"), is_retired=True), [], ["old"]),
    ],
)
def test_only_the_data_of_a_removed_twin_counts_as_left_behind(old, declared, found):
    volumes = {"old": old, "new": VolumeState(is_empty=True)}
    assert [it.old for it in find([DB], [], volumes, declared)] == found


def test_a_service_leaves_its_data_behind_even_if_another_one_still_mounts_it():
    dump = PlannedService(service="s_dump", image="alpine", mounts={"old": "/in"})
    volumes = {"old": used_by("s_db", "postgres:16"), "new": VolumeState(is_empty=True)}
    assert [it.old for it in find([DB, dump], [], volumes, ["s_db", "s_dump"])] == ["old"]


@pytest.mark.parametrize("is_empty", [True, False])
def test_a_former_volume_is_stale_only_if_it_has_data(is_empty):
    running = DeployedService(service="s_db", stack="s", image=DB.image, mounts={"old": "/d"})
    volumes = {"old": used_by("s_db"), "new": used_by("s_db", is_empty=is_empty)}
    (found,) = find([DB], [running], volumes, ["s_db"])
    assert found.is_stale != is_empty


def test_a_renamed_stacks_service_is_not_offered_the_data_of_its_neighbour():
    record = {**used_by("t_cache", "redis:7").record}
    record["t_db"] = History(target="", runs=(ImageRun(image=DB.image),))
    volumes = {"old": VolumeState(record=record), "new": VolumeState(is_empty=True)}
    assert not find([DB], [], volumes, [])


def test_a_renamed_stack_is_recognized_with_an_underscore_in_a_services_name():
    web = PlannedService(service="s_web", image="nginx:1", mounts={})
    record = {**used_by("t_main_db", DB.image).record, **used_by("t_web", web.image).record}
    volumes = {"old": VolumeState(record=record), "new": VolumeState(is_empty=True)}
    assert [it.old for it in find([DB, web], [], volumes, [])] == ["old"]


def test_a_volume_that_the_service_fills_at_another_path_is_not_stale():
    mounts = {"old": "/d", "new": "/next"}
    running = DeployedService(service="s_db", stack="s", image=DB.image, mounts=mounts)
    volumes = {"old": used_by("s_db"), "new": used_by("s_db")}
    left, moved = find([DB], [running], volumes, ["s_db"])
    assert (left.old, left.is_stale, moved.old, moved.target) == ("old", False, "/next", "/d")
