"""`update` judges only its own stack, and rolls back only to data that the old version will get."""

from dataclasses import replace
from unittest.mock import MagicMock, Mock

import pytest

from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.updates import installed, rollback, services
from cloudlet.operations.updates.running_lab import RunningLab
from cloudlet.operations.updates.services import RunningService
from cloudlet.operations.updates.versions import locked
from components import compose
from components.images.versions.update_record import Stage, Update
from components.services.stack_order import StackOrder
from components.storage.downgrades.image_history import History, ImageRun
from components.storage.downgrades.version_model import DeployedService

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
    assert installed.last_update(records, ["x_db", "x_web", "x_new"]) == replace(
        UPDATE, volumes=["x_data"]
    )
    assert installed.last_update({"x_data": {"x_db": updated(0)}}, ["x_db"]) is None


@pytest.mark.parametrize("is_deployed", [True, False])
def test_the_failure_of_a_different_stack_does_not_fail_the_new_version(monkeypatch, is_deployed):
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr(RunningLab, "_is_deployed", lambda _: is_deployed)
    app = RunningLab(lab=Mock(), stack="x", spec=stack(), specs={}, deploy=lambda _: 1, echo=print)
    assert app.up() is is_deployed


def test_the_services_of_a_stack_with_an_unreadable_file_do_not_count_as_renamed(monkeypatch):
    deployed = [
        DeployedService(service=name, stack=name.partition("_")[0], image=MAJOR, mounts={})
        for name in ("x_former", "unreadable_db", "removed_db")
    ]
    records = Mock(view=Mock(deployed=deployed))
    monkeypatch.setattr(installed.image_records, "view_of", Mock())
    monkeypatch.setattr(installed.image_records, "LabRecords", lambda *_: records)
    monkeypatch.setattr(installed.downgrade_inputs, "planned", Mock())
    app = MagicMock(specs={"x": stack("data")})
    app.lab.configured.stacks = dict.fromkeys(("x", "unreadable"))
    installed.check(app, {})
    assert records.check.call_args.args[1] == ["x_db", "unreadable_db"]
