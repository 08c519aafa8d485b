"""`update` judges only its own stack, and rolls back only to data that the old version will get."""

from dataclasses import replace
from unittest.mock import MagicMock, Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.updates import data, installed, rollback, running_lab, services
from cloudlet.operations.updates.running_lab import RunningLab
from cloudlet.operations.updates.services import RunningService
from cloudlet.operations.updates.steps import DataLocations
from cloudlet.operations.updates.versions import locked
from components import compose
from components.images.update_record import Stage, Update
from components.services.stack_order import StackOrder
from components.volumes import replacing
from components.volumes.image_history import History, ImageRun

OLD, NEW, MAJOR = "db:16.1@sha256:a", "db:16.2@sha256:b", "db:17@sha256:c"
UPDATE = Update(stage=Stage.DONE, began=7, old={"x_db": locked(OLD)}, new={"x_db": locked(NEW)})


def stack(*volumes):
    mounts = [f"{it}:/{it}" for it in volumes]
    text = f"{{services: {{db: {{image: 'db:16.1', volumes: {mounts}}}}}, volumes: {{data, more}}}}"
    return compose.load(text, source="x.yml", stack="x", variables={}, read=str)


@pytest.mark.parametrize(
    ("in_state", "in_swarm", "is_stopped", "is_deployed"),
    [
        (NEW, NEW, False, True),
        (OLD, NEW, False, False),
        (NEW, OLD, False, False),
        (NEW, NEW, True, False),
    ],
)
def test_a_failed_up_counts_only_if_it_has_not_deployed_the_stack(
    in_state, in_swarm, is_stopped, is_deployed
):
    running = {
        "x_db": RunningService(stack="x", image=in_swarm, is_stopped=is_stopped),
        "y_web": RunningService(stack="y", image="broken", is_stopped=True),
    }
    lock, state = {"db:16.1": locked(NEW)}, {"x_db": locked(in_state)}
    assert services.are_deployed(stack(), lock, state, running) is is_deployed


def test_only_the_stacks_that_an_update_needs_come_before_it():
    plan = StackOrder(order=(*"abcxz",), needs={"c": ["a"], "x": ["c"], "z": ["x", "b"]})
    assert plan.with_needs("x") == (*"acx",)


@pytest.mark.parametrize(
    ("volumes", "image", "reason"),
    [
        (["more"], MAJOR, "x has left x_data since its update"),
        (["data", "more"], MAJOR, "x_db has got a different image and x_more since its update"),
        (["data", "more"], NEW, ""),
        (["data"], MAJOR, ""),
    ],
)
def test_undo_refuses_to_start_the_old_image_on_a_later_volume(volumes, image, reason):
    update, written = replace(UPDATE, volumes=["x_data"]), [f"x_{it}" for it in volumes]
    assert rollback.changed_volumes(stack(*volumes), update, written, {"x_db": image}) == reason


def test_the_phones_know_the_last_update_without_a_lock_file():
    def updated(began):
        runs = ImageRun(image=OLD), ImageRun(image=NEW, update=began), ImageRun(image=MAJOR)
        return History(runs=runs)

    records = {"x_data": {"x_db": updated(7), "x_web": updated(5), "y_db": updated(9)}}
    assert installed.last_update(records, ["x_db", "x_web", "x_new"]) == UPDATE
    assert installed.last_update({"x_data": {"x_db": updated(0)}}, ["x_db"]) is None


@pytest.mark.parametrize("is_deployed", [True, False])
def test_the_failure_of_a_different_stack_does_not_fail_the_new_version(monkeypatch, is_deployed):
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr(RunningLab, "_is_deployed", lambda _: is_deployed)
    app = RunningLab(lab=Mock(), spec=stack(), specs={}, deploy=lambda _: 1, echo=print)
    assert app.up() is is_deployed


def test_a_volume_that_is_too_large_to_copy_gets_the_advice_to_back_up(monkeypatch):
    room = replacing.Room(used=2**31, beside=2**30, disk=2**30, is_in_store=False)
    monkeypatch.setattr(replacing, "room", lambda *_: room)
    with pytest.raises(OperationError, match=r"`make backup VOLUMES=x`, .* `make up`"):
        data.check_room(Mock(hosts={"a": "a"}), "x", DataLocations(homes={"x_data": "a"}))


@pytest.mark.parametrize("is_stopped", [True, False])
def test_a_renamed_services_leftover_fails_an_undo_only_if_it_runs(monkeypatch, is_stopped):
    running = {
        "x_db": RunningService(stack="x", image=OLD),
        "x_former": RunningService(stack="x", image=NEW, is_stopped=is_stopped),
    }
    monkeypatch.setattr(RunningLab, "manager", MagicMock())
    monkeypatch.setattr(services, "read", lambda _: running)
    app = RunningLab(lab=Mock(), spec=stack("data"), specs={}, deploy=Mock(), echo=print)
    undone = replace(UPDATE, stage=Stage.RESTARTING, volumes=["x_data"])
    assert (app.mismatch(undone) == "") is is_stopped


def test_a_stopped_stack_may_start_only_after_its_backup_is_recorded(monkeypatch):
    done = []
    monkeypatch.setattr(RunningLab, "own_lock", lambda _: running_lab.StackLock())
    monkeypatch.setattr(RunningLab, "save", lambda _, own: done.append(own.update.stage))
    monkeypatch.setattr(running_lab, "set_stopped", lambda *_, **it: done.append(it))
    lab = Mock(configured=Mock(stacks={"x": Mock(stopped=True)}))
    app = RunningLab(lab=lab, spec=stack("data"), specs={}, deploy=Mock(), echo=print)
    for stage in (Stage.COPYING, Stage.TRYING):
        app.record(replace(UPDATE, stage=stage))
    assert done == [Stage.COPYING, Stage.TRYING, {"stopped": False}]
