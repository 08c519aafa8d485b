"""Follows the advice about data that a newer version has migrated."""

from types import SimpleNamespace

import pytest
import yaml

from cloudlet.operations.monitoring import service_problems
from tests.support.advised import advised
from tests.support.scripted_lab import IMAGE

pytestmark = pytest.mark.integration
OLD, NEW = {"runs": 0, "migrated": False, "rows": 5}, {"runs": 1, "migrated": True, "rows": 8}


def state(lab):
    return {
        "runs": lab.releases.number(lab.tasks["app_web"][0]),
        "migrated": (lab.files() / "schema-1").exists(),
        "rows": lab.serves()[1],
    }


def update(lab):
    lab.releases.publish(IMAGE)
    printed = lab.type("make update APP=app")
    lab.add_rows(3)
    return printed


def update_by_hand(lab):
    lab.releases.publish(IMAGE)
    container = lab.swarm["app_web"]["TaskTemplate"]["ContainerSpec"]
    container["Image"] = lab.releases.resolve(f"{IMAGE}:1.1.0")
    lab.schedule()
    lab.add_rows(3)


def question_of_restore(lab, file):
    return lab.declines(f"make restore FILE='{file}' VOLUMES=app")


@pytest.mark.parametrize(
    ("purpose", "result"), [("keep", NEW), ("go back", OLD), ("start", NEW | {"runs": 0})]
)
def test_each_way_out_of_a_refused_downgrade_lasts(lab, purpose, result):
    update(lab)
    lab.describe(tag="1.0.0")
    lab.follow(lab.refuses("make up"), f"To {purpose} .*: ``")
    lab.type("make up")
    assert (state(lab), lab.all_rows()[-1]) == (result, 8)


def test_an_update_by_hand_is_taken_back_with_a_file(lab):
    file = lab.save()
    update_by_hand(lab)
    lab.follow(lab.refuses("make refresh up"), "the data of a backup: ``", file=file)
    assert (state(lab), lab.all_rows()[-1]) == (OLD, 8)


def test_a_stack_in_code_goes_back_without_a_migration(lab):
    file, lab.in_code = lab.save(), ["app"]
    update_by_hand(lab)
    refusal = lab.refuses("make refresh up")
    lab.describe(replicas=0)
    lab.follow(refusal, "write `replicas: 0` .* run `` and ``", file=file)
    lab.describe()
    lab.type("make up")
    # Both the forced downgrade and the restore have kept the newer data.
    assert (state(lab), lab.all_rows()) == (OLD, [5, 8, 8])


def test_a_stack_in_code_keeps_the_newer_version(lab):
    lab.in_code = ["app"]
    update_by_hand(lab)
    assert "write its tag into the Stack's file" in lab.refuses("make refresh up")
    lab.describe(tag="1.1.0")
    lab.type("make up")
    assert state(lab) == NEW


def test_a_file_brings_its_images_back(lab):
    file = lab.save()
    update(lab)
    lab.follow(question_of_restore(lab, file), "`` also brings back the images")
    assert (state(lab), lab.all_rows()[-1]) == (OLD, 8)


def test_a_stack_in_code_gets_the_images_of_a_file(lab):
    file, lab.in_code = lab.save(), ["app"]
    lab.releases.publish(IMAGE)
    lab.describe(tag="1.1.0")
    lab.type("make up")
    lab.add_rows(3)
    assert "first deploy them with `replicas: 0`" in question_of_restore(lab, file)
    lab.describe(tag="1.0.0", replicas=0)
    lab.follow(lab.refuses("make up"), "To start .* anyway: ``")
    lab.type(f"make restore FILE='{file}' VOLUMES=app")
    lab.describe(tag="1.0.0")
    lab.type("make up")
    # Both the forced downgrade and the restore have kept the newer data. The first backup stays.
    assert (state(lab), lab.all_rows()) == (OLD, [5, 5, 8, 8])


def test_the_rows_of_an_undone_update_return_with_their_version(lab):
    (line,) = advised(lab.follow(update(lab), r"\. `` rolls it back"), "`` puts it back")
    assert state(lab) == OLD
    lab.follow(lab.refuses(line), "First install that version: run ``")
    lab.type(line)
    assert state(lab) == NEW


def test_newer_data_of_a_dead_phone_is_restored(lab):
    printed = update(lab)
    file = lab.save()
    lab.follow(printed, r"\. `` rolls it back")
    lab.off = lab.removed = {"b"}
    (line,) = advised(lab.refuses("make up"), "`` restores it", file=file)
    refusal = lab.refuses(line)
    lab.follow(refusal, "`` must put the volume on a phone")
    lab.follow(refusal, "First install that version: run ``")
    lab.type(line)
    assert state(lab) == NEW


def test_a_full_phone_is_updated_with_a_file_as_its_way_back(lab):
    file = lab.save()
    lab.releases.publish(IMAGE)
    lab.machines["b"].has_free(1)
    (label,) = advised(lab.refuses(line := "make update APP=app"), "with no rollback: write ``")
    lab.describe(labels=yaml.safe_load(label))
    lab.type(line)
    assert state(lab) == NEW | {"rows": 5}
    lab.machines["b"].has_free(5000)
    lab.follow(lab.refuses("make update APP=app UNDO=1"), "`` restores a backup", file=file)
    assert state(lab) == OLD


@pytest.mark.parametrize(("choice", "result"), [("ends it", OLD), ("cancels it", NEW)])
def test_an_interrupted_rollback_is_ended_or_cancelled(lab, choice, result):
    update(lab)
    lab.machines["b"].fails = "back"
    lab.follow(lab.refuses("make update APP=app UNDO=1"), f"`` {choice}")
    assert (state(lab), lab.all_rows()[-1]) == (result, 8)


@pytest.mark.parametrize("edit", ["new volume", "second stack"])
def test_an_update_is_undone_after_the_edit_that_hinders_it(lab, edit):
    update(lab)
    services = lab.stacks["app"]["services"]
    if edit == "new volume":
        lab.describe("other")
    else:
        shared = {"data": {"external": True, "name": "app_data"}}
        lab.stacks["viewer"] = {"services": services, "volumes": shared}
    lab.type("make up FORCE=app")
    refusal = lab.refuses(line := "make update APP=app UNDO=1")
    lab.stacks = {}
    lab.describe()
    if edit == "new volume":
        # The service has written into that volume meanwhile.
        (up,) = advised(refusal, "again, and run ``")
        lab.follow(lab.refuses(up), "To start it anyway: ``")
    else:
        lab.follow(refusal, "after the rollback, and run ``")
    lab.type(line)
    assert (state(lab), lab.all_rows()[-1]) == (OLD, 8)


def test_the_data_from_before_an_added_service_comes_back(lab):
    update(lab)
    services = lab.stacks["app"]["services"]
    lab.releases.publish("acme/other")
    services["other"] = services.pop("web") | {"image": "acme/other:1"}
    lab.type("make up")
    lab.add_rows(2)
    refusal = lab.refuses("make update APP=app UNDO=1")
    lab.stacks = {}
    lab.describe()
    lab.follow(refusal, "edit back, and run ``")
    lab.follow(refusal, "Then `` brings back")
    assert state(lab) == NEW


@pytest.mark.parametrize("in_code", [[], ["app"]], ids=["file", "code"])
def test_a_version_that_status_reports_as_changed_is_kept(lab, in_code):
    lab.in_code = in_code
    lab.type("make up")
    update_by_hand(lab)
    service = SimpleNamespace(name="app_web", stack="app")
    running = SimpleNamespace(of=lambda name: [SimpleNamespace(image=lab.tasks[name][0])])
    problem = service_problems._changed_image(service, running, lab._recorded())
    (line,) = advised(problem, "`` changes it back, unless that version is older")
    assert "goes back to an older version" in lab.refuses(line)
    if in_code:
        assert "to keep it, write its tag into the Stack's file" in problem
        lab.describe(tag="1.1.0")
    else:
        lab.follow(problem, "`` keeps it")
    lab.type(line)
    assert state(lab) == NEW


def test_a_stack_in_code_gets_the_version_of_newer_data_first(lab):
    printed = update(lab)
    line = f"make restore FILE='{lab.save()}' VOLUMES=app"
    lab.follow(printed, r"\. `` rolls it back")
    lab.in_code = ["app"]
    refusal = lab.refuses(line)
    lab.describe(tag="1.1.0")
    lab.follow(refusal, "that version: write it into the compose file and run ``")
    lab.type(line)
    assert state(lab) == NEW


def test_an_undo_after_a_move_fetches_the_old_data_from_the_former_phone(lab):
    printed = update(lab)
    lab.type("make move VOLUME=app_data PHONE=a")
    lab.follow(printed, r"\. `` rolls it back")
    assert (state(lab), lab.serves()[0]) == (OLD, "a")


def test_a_file_undoes_an_update_whose_old_data_is_on_a_dead_phone(lab):
    file = lab.save()
    update(lab)
    lab.type("make move VOLUME=app_data PHONE=a")
    lab.off, line = {"b"}, "make update APP=app UNDO=1"
    assert "permanently lost, remove it from the lab's file" in lab.refuses(line)
    lab.removed = {"b"}
    refusal = lab.refuses(line)
    assert state(lab) == NEW
    lab.follow(refusal, "`` restores a backup", file=file)
    assert state(lab) == OLD


def test_an_older_releases_update_is_undone_once_its_lock_file_is_back(lab):
    lab.describe(tag="1.0.0")
    lab.type("make up")
    update(lab)
    # That release has kept no record of the images beside a volume.
    for record in lab.machines["b"].root.rglob("cloudlet.images"):
        record.unlink()
    lock, lab.lock_text = lab.lock_text, ""
    refusal = lab.refuses("make up")
    lab.lock_text = lock
    lab.follow(refusal, "bring its lock file back, and run ``")
    lab.type("make up")
    assert (state(lab), lab.all_rows()[-1]) == (OLD, 8)


def test_an_undo_after_an_interrupted_move_never_starts_the_new_version_on_the_old_data(lab):
    update(lab)
    lab.machines["a"].fails = "commit"
    lab.refuses("make move VOLUME=app_data PHONE=a")
    lab.type("make update APP=app UNDO=1")
    assert state(lab) == OLD
