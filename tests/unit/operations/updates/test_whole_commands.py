"""`update`, `lock`, `take-over` and `recover` in an imitated lab, amid edits and faults."""

from contextlib import nullcontext
from dataclasses import replace

import pytest

from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.swarm import carry_over
from cloudlet.operations.updates import undo, update
from cloudlet.operations.updates.keep import keep
from cloudlet.operations.volumes import homes, in_place, move
from components.remote.ssh import PhoneError
from components.storage.volumes import inventory, volume_labels
from components.storage.volumes.replacing import VolumeReplacement
from components.storage.volumes.scan_model import Copy, Kind
from tests.support.imitated_lab import Data, ImitatedLab, Machine

APP, OTHER = "acme/app", "acme/other"


def write(lab, tag, service="web", stack="x", image=APP):
    volume = {} if stack == "x" else {"external": True, "name": "x_data"}
    services = {service: {"image": f"{image}:{tag}", "volumes": ["data:/data"]}}
    lab.stacks[stack] = {"services": services, "volumes": {"data": volume}}
    lab.said = []
    return lab


def runs(lab):
    return {name: lab.releases.number(image) for name, (image, _) in lab.tasks.items()}


def said(lab):
    return "\n".join(filter(None, lab.said))


def copies(lab):
    return [it.rows for name, it in sorted(lab.machines["b"].volumes.items()) if ".moved-" in name]


def run(lab, command, stack="x"):
    command(lab.application(stack), yes=True)


def refusal(lab, command):
    """Returns all that a failing command says."""
    with pytest.raises((OperationError, PhoneError)) as raised:
        run(lab, command)
    return f"{said(lab)}\n{raised.value}"


def interrupt(lab, command, step):
    def fail(*_):
        raise KeyboardInterrupt

    with pytest.MonkeyPatch.context() as patch, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        patch.setattr(Machine, step, fail)
        run(lab, command)


def run_lock(lab):
    lab.read_files()
    deployed = lab.deployed
    deployed.configured.lock.write_text(lab.lock_text)
    lock.lock(deployed.stack, deployed.configured, lab.said.append)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """Runs release 0 as `latest`. The registry has got the releases 1 and 2 since."""
    made = ImitatedLab(tmp_path, monkeypatch)
    made.releases.publish(APP)
    write(made, "latest").up()
    made.data("x_data").rows.add("old")
    for name in (APP, APP, OTHER):
        made.releases.publish(name)
    return made


@pytest.fixture
def updated(lab):
    run(lab, update.update)
    lab.data("x_data").rows.add("new")
    return lab


def test_the_release_before_latest_is_refused_even_if_the_registry_has_lost_latest(updated):
    answer, lost = updated.releases.answer, updated.releases.tags[APP]["latest"]
    updated.releases.answer = lambda name, what: answer(name, what.replace(lost, "gone"))
    assert write(updated, "1.1.0").up()
    assert "acme/app:latest → acme/app:1.1.0 goes back" in said(updated)


def test_going_back_to_a_tag_that_has_moved_on_is_no_downgrade(lab):
    run(write(lab, "1.1.0"), update.update)
    assert (write(lab, "latest").up(), "older" in said(lab), runs(lab)) == (0, False, {"x_web": 2})


def test_an_unchanged_up_asks_no_registry(updated):
    updated.releases.answer = None
    assert (write(updated, "latest").up(), said(updated)) == (0, "")


def test_a_second_stack_with_the_old_tag_is_refused_and_the_advice_works(updated):
    assert write(updated, "1.0.0", stack="y").up()
    assert "acme/app:latest of x_web, which `update` installed" in said(updated)
    assert ("APP=y KEEP=1" in said(updated), "UNDO" in said(updated)) == (True, False)
    keep(updated.application("y"))
    assert runs(updated) == {"x_web": 2, "y_web": 2}


def test_a_second_stack_that_falls_behind_is_named_once_and_also_starts_after_down(lab):
    write(lab, "1.0.0", stack="y").up()
    run(lab, update.update)
    assert "y_web still runs acme/app:1.0.0 on x_data" in said(lab)
    lab.end_swarm()
    assert (write(lab, "latest").up(), said(lab)) == (0, "")


def rename_and_reuse_the_name(lab):
    write(lab, "latest", "app").stacks["x"]["services"]["web"] = {"image": f"{OTHER}:1"}


def test_undo_follows_a_service_whose_name_a_different_one_has_taken(updated):
    rename_and_reuse_the_name(updated)
    run(updated, undo.undo)
    assert updated.tasks["x_web"][0].startswith(OTHER)
    assert (runs(updated)["x_app"], updated.data("x_data").rows) == (0, {"old"})
    # The second copy is the backup for the new image of x_web.
    assert copies(updated) == [{"old", "new"}, {"old"}]


def test_undo_gives_a_service_that_has_only_taken_a_name_no_image_of_its_namesake(updated):
    rename_and_reuse_the_name(updated)
    assert not updated.up()
    assert "has added x_web, which has no old version" in refusal(updated, undo.undo)
    assert updated.tasks["x_web"][0].startswith(OTHER)
    assert (runs(updated)["x_app"], updated.data("x_data").rows) == (2, {"old", "new"})


def test_undo_stops_nothing_if_it_cannot_find_its_service(updated):
    write(updated, "1", "app", image=OTHER).up()
    with pytest.raises(OperationError, match="has added x_app, which has no old version"):
        run(updated, undo.undo)
    assert (runs(updated), copies(updated)) == ({"x_app": 0}, [{"old"}, {"old", "new"}])


def test_undo_restarts_a_second_stack_on_its_volume(updated):
    write(updated, "1", stack="y", image=OTHER).up()
    run(updated, undo.undo)
    assert "This also restarts y_web" in said(updated)
    assert (runs(updated), updated.data("x_data").rows) == ({"x_web": 0, "y_web": 0}, {"old"})


def test_undo_stops_nothing_if_a_second_stack_would_migrate_the_data_again(updated):
    write(updated, "1.2.0", stack="y").up()
    with pytest.raises(OperationError, match=r"y_web runs acme/app:1\.2\.0, and would migrate"):
        run(updated, undo.undo)
    assert runs(updated) == {"x_web": 2, "y_web": 2}


@pytest.mark.parametrize("command", [update.update, undo.undo])
def test_nothing_stops_while_a_container_outside_the_swarm_has_the_volume(updated, command):
    updated.releases.publish(APP)
    mine = {"Names": ["/mine"], "Labels": {}, "Mounts": [{"Name": "x_data"}]}
    updated.machines["b"].containers, updated.starts = [mine], []
    assert "in use by mine on b" in refusal(updated, command)
    assert (runs(updated), updated.starts) == ({"x_web": 2}, [])


def test_an_undo_brings_back_the_old_version_and_its_data_even_if_up_fails(updated):
    undo.undo(replace(updated.application("x"), deploy=lambda _: 1), yes=True)
    assert "warning: `up` has failed" in said(updated)
    assert (runs(updated), updated.data("x_data").rows) == ({"x_web": 0}, {"old"})
    assert (updated.up(), runs(updated), copies(updated)) == (0, {"x_web": 0}, [{"old", "new"}])


def test_an_update_that_leaves_the_old_version_is_no_success_and_stops_nothing(lab):
    lab.starts = []
    with pytest.raises(OperationError, match="x keeps its version"):
        update.update(replace(lab.application("x"), deploy=lambda _: 0), yes=True)
    assert ("instead of" in said(lab), lab.starts, lab.locks.of("x")) == (True, [], {})


@pytest.mark.parametrize(("free", "kept"), [(10**8, [{"old"}]), (10, [])])
def test_the_old_copy_outlasts_an_unhealthy_start_if_the_disk_has_room(updated, free, kept):
    updated.fault, updated.machines["b"].free = "x_web has failed", free
    with pytest.raises(OperationError, match="is not healthy"):
        run(updated, undo.undo)
    assert copies(updated) == [*kept, {"old", "new"}]


@pytest.mark.parametrize("step", ["do_keep", "do_commit"])
def test_an_undo_that_has_changed_no_data_can_be_cancelled_and_begun_again(updated, step):
    write(updated, "1", stack="y", image=OTHER).up()
    before = copies(updated)
    interrupt(updated, undo.undo, step)
    assert not runs(updated)
    keep(updated.application("x"))
    assert (runs(updated), copies(updated)) == ({"x_web": 2, "y_web": 0}, before)
    assert updated.data("x_data").rows == {"old", "new"}
    run(updated, undo.undo)
    assert runs(updated)["x_web"] == 0


def test_an_undo_that_has_replaced_data_is_not_cancelled_and_resumes_with_success(updated):
    interrupt(updated, undo.undo, "do_mark")
    with pytest.raises(OperationError, match="may already have replaced data"):
        keep(updated.application("x"))
    run(updated, update.update)
    assert (runs(updated), copies(updated)) == ({"x_web": 0}, [{"old", "new"}])


def test_an_update_can_be_cancelled_during_its_backup(lab):
    interrupt(lab, update.update, "do_keep")
    keep(lab.application("x"))
    assert (runs(lab), lab.stage("x")) == ({"x_web": 0}, None)


def test_a_repeated_undo_does_not_undo_the_update_before(updated):
    updated.releases.publish(APP)
    run(updated, update.update)
    run(updated, undo.undo)
    with pytest.raises(OperationError, match="no update to undo"):
        run(updated, undo.undo)


def test_a_lock_file_with_a_conflict_is_rebuilt_before_and_after_an_undo(lab):
    run(write(lab, "1.1.0"), update.update)
    for command, number in ((lambda *_, **__: None, 1), (undo.undo, 0)):
        run(lab, command)
        lab.lock_text = f"<<<<<<< HEAD\n{lab.lock_text}=======\n>>>>>>> theirs\n"
        run_lock(lab)
        assert "conflict markers" in said(lab)
        assert (lab.up(), runs(lab)) == (0, {"x_web": number})


@pytest.mark.parametrize("reason", ["state lacks the version", "unfinished update"])
def test_a_damaged_lock_file_stays_if_only_it_has_the_facts(updated, reason):
    if "state" in reason:
        updated.lose_state()
    else:
        # As a release up to 0.10.0 has written it.
        text = updated.lock_text.replace("lastUpdate:", "update:")
        updated.lock_text = text.replace("stage: done", "stage: restoring")
    damaged = updated.lock_text = updated.lock_text.replace("  x:", "\tx:")
    with pytest.raises(OperationError, match=reason):
        run_lock(updated)
    assert updated.lock_text == damaged


def test_lock_moves_the_images_of_one_variable_together(lab):
    tag = "${VERSION:-latest}"
    write(lab, tag).stacks["x"]["services"]["ml"] = {"image": f"{OTHER}:{tag}"}
    lab.up()
    run_lock(lab)
    run_lock(lab)
    assert "the newer acme/app:latest waits for the same release of acme/other" in said(lab)
    assert (lab.up(), runs(lab)) == (0, {"x_web": 0, "x_ml": 0})
    for number in (0, 2):
        lab.releases.publish(OTHER)
        run_lock(lab)
        assert (lab.up(), runs(lab)) == (0, {"x_web": number, "x_ml": number})


def test_an_update_to_a_tag_that_has_moved_for_one_image_only_waits(lab):
    write(lab, "${V}").stacks["x"]["services"]["ml"] = {"image": OTHER + ":${V}"}
    lab.variables = {"V": "1.0.0"}
    lab.up()
    lab.variables = {"V": "1"}
    run(lab, update.update)
    assert "waits for the same release of x_ml" in said(lab)
    assert runs(lab) == {"x_web": 0, "x_ml": 0}


def test_a_stack_waits_for_its_phone_despite_older_copies_and_on_any_computer(lab, monkeypatch):
    backup = Copy(volume="x_data", phone="b", kind=Kind.SCHEDULED, written=1)
    monkeypatch.setattr(
        inventory, "_with_scheduled_copies", lambda scan, *_, **__: replace(scan, archived=[backup])
    )
    lab.machines["a"].volumes["x_data"] = Data(rows={"stale"}, generation=5)
    lab.has_new_router, lab.off = True, {"b"}
    assert lab.take_over()
    lab.lose_state()
    assert (lab.up(), runs(lab)) == (1, {})
    lab.off = set()
    assert (lab.up(), runs(lab), lab.data("x_data").rows) == (0, {"x_web": 0}, {"old"})
    assert not lab.machines["a"].awaited


def test_an_absent_phone_holds_no_new_stack_and_no_data_that_the_owner_has_chosen(lab):
    lab.has_new_router, lab.off = True, {"b"}
    lab.stacks["y"] = lab.stacks["x"]
    assert (lab.take_over(), [*runs(lab)]) == (1, ["y_web"])
    lab.machines["a"].do_claim("x_data", lab.stored["generations"]["x_data"] + 2)
    assert (lab.up(), sorted(runs(lab))) == (0, ["x_web", "y_web"])


def test_take_over_ends_no_swarm_before_the_phones_have_its_facts(lab, monkeypatch):
    def fail(*_):
        raise PhoneError("the disk is full")

    monkeypatch.setattr(Machine, "do_await", fail)
    lab.has_new_router, lab.off = True, {"b"}
    with pytest.raises(PhoneError):
        lab.take_over()
    assert (runs(lab), lab.stored["homes"]) == ({"x_web": 0}, {"x_data": ["b"]})


def test_recover_repeats_the_update_and_the_move_that_its_manager_has_missed(updated):
    lab = updated.deployed
    found, ran = homes.find_deployed_homes(lab), carry_over.running_images(lab.hosts)
    container = updated.swarm["x_web"]["TaskTemplate"]["ContainerSpec"]
    container["Image"] = updated.releases.resolve(f"{APP}:1.0.0")
    updated.labels["x_data"] = ["a"]
    carry_over.after_recovery(lab, lab.hosts["a"], found, ran, print)
    updated.schedule()
    assert (runs(updated), updated.labels) == ({"x_web": 2}, {"x_data": ["b"]})


def test_take_over_after_a_new_router_keeps_the_version_of_a_floating_tag(lab):
    lab.has_new_router = True
    assert (lab.take_over(), runs(lab)) == (0, {"x_web": 0})


@pytest.mark.parametrize(("users", "expected"), [(["x_web"], [{"x_web"}]), ([], [])])
def test_a_volumes_new_label_waits_for_no_removed_service(lab, monkeypatch, users, expected):
    waits, lab.labels["x_data"] = [], []
    monkeypatch.setattr(volume_labels, "manager_of", lambda _: nullcontext(lab.machines["a"]))
    monkeypatch.setattr(volume_labels.host_cache, "all_hosts", lambda _: lab.hosts)
    monkeypatch.setattr(volume_labels, "await_tasks", lambda _, only=None: waits.append(only))
    volume_labels.VolumeLabelsProvider().create({"homes": {"x_data": ["b"]}, "users": users})
    assert (lab.labels, waits) == ({"x_data": ["b"]}, expected)


def restore_in_place(app, *, yes):
    volume = VolumeReplacement(volume="x_data", stack="x", host=app.lab.hosts["b"])
    in_place.replace_contents(app.lab, [volume], lambda: None, print, stops_first=True, yes=yes)


def move_volume(app, *, yes):
    move.move(app.lab, "x_data", "a", print, copy=True, yes=yes)


@pytest.mark.parametrize("command", [restore_in_place, move_volume, update.update, undo.undo])
def test_no_command_stops_a_service_with_unnamed_data(updated, monkeypatch, command):
    updated.releases.publish(APP)
    updated.machines["b"].unnamed = {"x_web": "/var/lib/store"}
    before = updated.lock_text
    monkeypatch.setattr(homes, "locked", lambda *_: nullcontext())
    monkeypatch.setattr(updated, "send", lambda _: pytest.fail("a service was changed"))
    assert "x_web has data in /var/lib/store" in refusal(updated, command)
    assert (updated.lock_text, updated.data("x_data").rows) == (before, {"old", "new"})


@pytest.fixture
def two_edited(lab):
    """The stacks x and z have data of release 0, and their files name a later release."""
    web = {"image": f"{OTHER}:1.0.0", "volumes": ["data:/data"]}
    lab.stacks["z"] = {"services": {"web": web}, "volumes": {"data": {}}}
    lab.up()
    lab.data("z_data").rows.add("old")
    lab.releases.publish(OTHER)
    web["image"] = f"{OTHER}:1.1.0"
    return write(lab, "1.1.0")


def test_an_update_leaves_the_edited_tag_of_a_second_stack_to_its_own_update(two_edited):
    run(two_edited, update.update)
    assert (runs(two_edited), two_edited.data("z_data").schema) == ({"x_web": 1, "z_web": 0}, 0)
    assert "z has a new image, too; `make up` installs it" in said(two_edited)
    run(two_edited, update.update, "z")
    assert (runs(two_edited), len(copies(two_edited))) == ({"x_web": 1, "z_web": 1}, 2)


def test_an_update_installs_the_edited_tag_of_a_stack_that_it_needs_with_a_backup(two_edited):
    two_edited.stacks["x"]["services"]["web"]["depends_on"] = ["z_web"]
    two_edited.starts = []
    run(two_edited, update.update)
    assert two_edited.starts == [("z_web", 1, 0), ("x_web", 1, 0)]
    assert copies(two_edited) == [{"old"}, {"old"}]
