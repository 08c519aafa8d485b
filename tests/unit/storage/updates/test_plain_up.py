"""A plain `up` keeps a stack's data safe: the real data check and trial, in an imitated lab."""

import copy
import io
import os
import sys
from contextlib import nullcontext
from dataclasses import replace
from itertools import count

import pytest
import yaml

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import journals, problems, undo, update, versions
from cloudlet.operations.updates.keep import keep
from cloudlet.operations.updates.versions import locked
from cloudlet.operations.volumes import open_updates, update_copies
from components import dynamic
from components.images.versions import lock_file
from components.images.versions.update_record import Stage, Update
from components.members import swarm_end
from components.services import holds
from components.storage.updates import journal, services, steps
from components.storage.updates.journal import SupersededError
from components.storage.volumes import consent
from tests.support.advised import advised
from tests.support.imitated_lab import Data, ImitatedLab

APP, OTHER = "acme/app", "acme/other"
UNFINISHED = [Stage.COPYING, Stage.TRYING, Stage.RESTORING, Stage.RESTARTING]
OLD, NEW = (0, 0, {"old"}), (1, 1, {"old"})


class Lab(ImitatedLab):
    """The stack x runs release 0 with one row. The registry has the releases up to 3."""

    stopped = False

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        for _ in range(4):
            self.releases.publish(APP)
        assert self.deploy(0) == 0
        self.data("x_data").rows.add("old")
        self.starts = []

    def read_files(self):
        super().read_files()
        for name, spec in self.specs.items():
            found = {key: replace(it, stopped=self.stopped) for key, it in spec.services.items()}
            self.specs[name] = replace(spec, services=found)

    def write(self, release, *, stack="x", service="web", volume="data", **keys):
        web = {"image": f"{APP}:1.{release}.0", "volumes": [f"{volume}:/data"], **keys}
        self.stacks[stack] = {"services": {service: web}, "volumes": {volume: {}}}

    def deploy(self, release, **edits):
        self.write(release, **edits)
        self.said.clear()
        return self.up()

    def breaks(self, *releases):
        self.broken = {(APP, number) for number in releases}

    def accepting(self):
        """Returns the edit that the last refusal advises."""
        (label,) = advised(self.text, "write `` under `deploy.labels`")
        return {"deploy": {"labels": yaml.safe_load(label)}}

    def command(self, command):
        command(self.application("x"), **({} if command is keep else {"yes": True}))

    @property
    def text(self):
        return "\n".join(filter(None, self.said))

    @property
    def state(self):
        """The release that serves x, and the schema and rows of its data."""
        ((image, volume),) = (it for name, it in self.tasks.items() if name[0] == "x" and it[1])
        assert all(number >= schema for _, number, schema in self.starts)
        return self.releases.number(image), self.data(volume).schema, self.data(volume).rows

    @property
    def copies(self):
        """The purpose, schema and rows of each copy, oldest first."""
        kept = (it for _, it in sorted(self.machines["b"].volumes.items()) if it.purpose)
        return [(it.purpose.split()[0], it.schema, it.rows) for it in kept]

    @property
    def problems(self):
        configured, manager = self.deployed.configured, self.machines["a"]
        configured.lock.write_text(self.lock_text)
        return [
            *problems.unfinished(configured, journal.read_all(manager), manager.get("/services")),
            *problems.failed(configured, manager.get("/services")),
        ]

    @property
    def runs_new_version(self):
        return any(self.releases.number(image) == 1 for image, _ in self.tasks.values())

    def interrupt(self, stage):
        self.breaks(*[1] * (stage in (Stage.RESTORING, Stage.RESTARTING)))
        assert self.kill(lambda: self.deploy(1), lambda: self.stage("x") is stage)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


def test_an_edited_tag_is_installed_after_a_backup_and_can_be_undone(lab):
    assert (lab.deploy(1), lab.state, lab.copies) == (0, NEW, [("before-update", 0, {"old"})])
    lab.data("x_data").rows.add("new")
    lab.starts = []
    lab.command(undo.undo)
    assert (lab.state, lab.copies) == (OLD, [("undone-update", 1, {"old", "new"})])
    assert (lab.up(), lab.state, lab.problems) == (0, OLD, [])


def test_an_edit_that_changes_no_image_makes_no_backup(lab):
    lab.machines["b"].free = 1
    assert (lab.deploy(0, environment=["A=1"]), lab.text, lab.copies) == (0, "", [])


@pytest.mark.parametrize("fault", ["broken", "unhealthy"])
def test_a_version_that_fails_is_rolled_back_with_its_data_and_status_says_so(lab, fault):
    setattr(lab, fault, {(APP, 1)})
    assert (lab.deploy(1), lab.state, lab.copies) == (1, OLD, [("failed-update", 1, {"old"})])
    assert "x runs acme/app:1.0.0 again, with its data from before the update" in lab.text
    assert [(it.kind, it.subject) for it in lab.problems] == [("update-failed", "x")]
    assert (lab.deploy(0), lab.state, lab.problems) == (0, OLD, [])


@pytest.mark.parametrize("service", ["web", "renamed"])
def test_each_further_try_of_a_failed_version_has_its_backup_too(lab, service):
    lab.breaks(1)
    for _ in range(4):
        assert (lab.deploy(1, service=service), lab.state) == (1, OLD)
    assert lab.copies == [("failed-update", 1, {"old"})]
    lab.breaks()
    assert (lab.up(), lab.state) == (0, NEW)
    lab.starts = []
    lab.command(undo.undo)
    assert lab.state == OLD


def test_a_service_that_has_come_with_a_failed_version_never_runs_on_the_old_data(lab):
    lab.breaks(1)
    lab.write(0)
    services = lab.stacks["x"]["services"]
    services["worker"] = services["web"] | {"image": f"{APP}:1.1.0"}
    for _ in range(4):
        assert (lab.up(), lab.state) == (1, OLD)


def test_only_the_backup_of_the_last_update_stays_and_volumes_names_it(lab):
    assert [lab.deploy(number) for number in (1, 2, 3)] == [0, 0, 0]
    assert lab.copies == [("before-update", 2, {"old"})]
    notes = update_copies.notes(update_copies.find(lab.hosts))
    assert notes[0].endswith("is the data before an update, from acme/app:1.2.0.")


def test_an_undo_names_only_the_changed_service_as_failed(lab, monkeypatch):
    def with_platforms(image, known=()):
        return replace(locked(image), platforms=("linux/arm64",) if known else ())

    monkeypatch.setattr(versions, "locked", with_platforms)
    lab.releases.publish(OTHER)
    for release in (0, 1):
        lab.write(release)
        lab.stacks["x"]["services"]["cache"] = {"image": f"{OTHER}:1.0.0"}
        lab.up()
    lab.command(undo.undo)
    assert [*lab.locks.own("x").failed] == ["x_web"]


def test_a_stack_of_an_own_program_is_undone_without_a_lock_file(lab):
    lab.deploy(1)
    lab.starts = []
    undo.undo_in_program(lab.stack_in_code("x"), yes=True)
    assert (lab.state, lab.lock_text) == (OLD, "")
    assert (lab.deploy(0), lab.state, lab.problems) == (0, OLD, [])


def test_a_downgrade_is_held_back_while_other_stacks_deploy(lab):
    lab.deploy(1)
    lab.write(0, stack="y")
    assert (lab.deploy(0), lab.state, "y_web" in lab.tasks) == (1, NEW, True)


def test_the_label_accepts_one_downgrade_which_gets_a_backup(lab):
    lab.deploy(2)
    lab.deploy(1)
    accepted = lab.accepting()
    assert lab.deploy(0, **accepted) == 1
    assert (lab.deploy(1, **accepted), lab.starts[-1]) == (0, ("x_web", 1, 2))
    # The older version may be able to read only the earlier backup.
    assert lab.copies == [("before-update", 0, {"old"}), ("before-update", 2, {"old"})]
    assert (lab.deploy(1), lab.text) == (0, "")


def test_an_accepted_downgrade_that_fails_or_is_undone_leaves_the_newer_version(lab):
    lab.deploy(1)
    lab.breaks(0)
    lab.write(0)
    assert lab.up(force="x") == 1
    lab.starts = []
    assert lab.state == NEW
    lab.breaks()
    assert (lab.up(), lab.up(force="x")) == (1, 0)
    lab.starts = []
    lab.command(undo.undo)
    assert lab.state == NEW


def test_a_renamed_volume_is_held_back_until_the_label_accepts_that_name(lab):
    assert (lab.deploy(0, volume="db"), lab.state) == (1, OLD)
    accepted = lab.accepting()
    assert (lab.deploy(0, volume="other", **accepted), lab.state) == (1, OLD)
    assert (lab.deploy(0, volume="db", **accepted), lab.state) == (0, (0, 0, set()))
    assert lab.data("x_data").rows == {"old"}


def test_one_label_accepts_several_changes_and_only_in_its_own_stack(lab):
    lab.deploy(1)
    lab.write(0, stack="y", deploy={"labels": {"cloudlet.accept": "x_data to x_db"}})
    assert lab.deploy(1, volume="db") == 1
    label = {"cloudlet.accept": "something else,  x_data   to x_db"}
    assert lab.deploy(1, volume="db", deploy={"labels": label}) == 0


def test_a_backup_that_does_not_fit_stops_nothing_and_only_the_label_skips_it(lab):
    lab.machines["b"].free = 1
    assert (lab.deploy(1), lab.state, lab.starts) == (1, OLD, [])
    accepted = lab.accepting()
    assert (lab.up(force="x"), lab.deploy(2, **accepted), lab.state) == (1, 1, OLD)
    assert (lab.deploy(1, **accepted), lab.state, lab.copies) == (0, NEW, [])
    assert "starts without a backup" in lab.text


def test_a_stack_that_was_removed_by_an_earlier_up_does_not_hold_back_a_new_one(lab):
    lab.stacks.clear()
    assert lab.deploy(0, stack="y") == 1
    lab.stacks.clear()
    assert (lab.up(), lab.deploy(0, stack="z")) == (0, 0)
    assert "Only if you have renamed that stack" in lab.text


def after_each_kill(folder, monkeypatch, prepare, command, check):
    """Calls ``check`` with a lab for each change after which the command can be killed."""
    for step in count():
        with monkeypatch.context() as patch:
            lab, changes = Lab(folder, patch), count()
            prepare(lab)
            if not lab.kill(lambda: command(lab), lambda: next(changes) == step):  # noqa: B023
                assert step > 5
                return
            print("killed after change", step, "in the stage", lab.stage("x"))
            check(lab)


@pytest.mark.parametrize(
    ("broken", "then", "result"),
    [([], 1, NEW), ([1], 1, OLD), ([1], 0, OLD), ([1], 2, (2, 2, {"old"}))],
    ids=["good", "bad", "bad and reverted", "bad and mended"],
)
def test_one_more_up_ends_an_update_that_was_killed_after_any_change(
    tmp_path, monkeypatch, broken, then, result
):
    def check(lab):
        if result == OLD and lab.runs_new_version:
            assert (lab.deploy(then), lab.state, lab.stage("x")) == (1, NEW, None)
            assert "`make update APP=x UNDO=1`" in lab.text
            lab.starts = []
            lab.command(undo.undo)
            assert (lab.state, lab.up()) == (OLD, 0)
            return
        last_backup = ("before-update", int(then == 2 and lab.runs_new_version), {"old"})
        assert (lab.deploy(then), lab.state, lab.stage("x")) == (then in broken, result, None)
        assert result == OLD or last_backup in lab.copies

    after_each_kill(
        tmp_path, monkeypatch, lambda it: it.breaks(*broken), lambda it: it.deploy(1), check
    )


def test_a_killed_second_try_of_a_renamed_service_ends_with_one_up_too(tmp_path, monkeypatch):
    def fail_once(lab):
        lab.breaks(1)
        lab.deploy(1, service="renamed")

    def check(lab):
        result = NEW if lab.runs_new_version else OLD
        assert (lab.up(), lab.state, lab.stage("x")) == (1, result, None)

    after_each_kill(tmp_path, monkeypatch, fail_once, Lab.up, check)


def test_one_more_up_ends_an_undo_that_was_killed_after_any_change(tmp_path, monkeypatch):
    def prepare(lab):
        lab.deploy(1)
        lab.data("x_data").rows.add("new")
        lab.starts = []

    def check(lab):
        assert (lab.up(), lab.stage("x")) == (0, None)
        # Before the lock file has the old version, the files still ask for the new one.
        assert lab.state == (OLD if lab.locks.of("x") else NEW)
        assert ("undone-update", 1, {"old", "new"}) in lab.copies

    after_each_kill(tmp_path, monkeypatch, prepare, lambda it: it.command(undo.undo), check)


def test_a_new_version_that_has_served_since_a_kill_keeps_its_rows(lab):
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.data("x_data").schema == 1)
    lab.data("x_data").rows.add("new")
    lab.time += 600
    assert (lab.deploy(0), lab.state, lab.stage("x")) == (1, (1, 1, {"old", "new"}), None)
    assert "goes back to an older version" in lab.text


@pytest.mark.parametrize("stage", [Stage.TRYING, Stage.RESTORING])
def test_a_version_that_fails_after_it_has_served_unwatched_keeps_its_rows(lab, stage):
    lab.unhealthy = {(APP, 1)}
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.runs_new_version and lab.stage("x") is stage)
    lab.data("x_data").rows.add("new")
    assert (lab.up(), lab.state, lab.stage("x")) == (1, (1, 1, {"old", "new"}), None)
    assert "`make update APP=x UNDO=1`" in lab.text


def remove_by_hand(lab):
    lab.swarm.clear()
    lab.schedule()


@pytest.mark.parametrize(("stack", "release"), [("x", 1), ("x", 2), ("z", 1)])
@pytest.mark.parametrize("remove", [Lab.up, remove_by_hand])
def test_a_stack_that_is_removed_during_an_update_returns_with_every_row(
    lab, remove, stack, release
):
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.runs_new_version)
    lab.data("x_data").rows.add("new")
    lab.stacks.clear()
    remove(lab)
    lab.write(release, stack=stack)
    lab.stacks[stack]["volumes"]["data"] = {"name": "x_data"}
    assert (lab.up(), lab.stage("x"), lab.data("x_data").rows) == (0, None, {"old", "new"})


def with_migration(lab, release, **keys):
    lab.write(release, depends_on=["migrate"])
    migrate = {"image": f"{APP}:1.{release}.0", "volumes": ["data:/data"], **keys}
    lab.stacks["x"]["services"]["migrate"] = migrate
    return lab.up()


@pytest.mark.parametrize("then", [0, 1])
@pytest.mark.parametrize(("keys", "schema"), [({}, 0), ({"ports": ["8000:80"]}, 1)])
def test_a_failing_migration_is_rolled_back_after_a_kill_unless_users_can_reach_it(
    lab, then, keys, schema
):
    assert with_migration(lab, 0, **keys) == 0
    lab.breaks(1)
    assert lab.kill(lambda: with_migration(lab, 1, **keys), lambda: lab.runs_new_version)
    with_migration(lab, then, **keys)
    assert (lab.data("x_data").schema, "x_web" in lab.tasks) == (schema, not schema)


@pytest.mark.parametrize("then", [0, 1])
def test_rows_of_an_unchanged_service_get_a_new_backup_if_the_new_image_had_not_started(lab, then):
    def deploy(release):
        lab.write(release)
        lab.stacks["x"]["services"]["api"] = {"image": f"{OTHER}:1.0.0", "volumes": ["data:/data"]}
        return lab.up()

    lab.releases.publish(OTHER)
    deploy(0)
    lab.breaks(1)
    assert lab.kill(lambda: deploy(1), lambda: lab.stage("x") is Stage.TRYING and lab.tasks)
    lab.data("x_data").rows.add("new")
    assert (deploy(then), lab.data("x_data").schema) == (then, 0)
    assert (lab.data("x_data").rows, sorted(lab.tasks)) == ({"old", "new"}, ["x_api", "x_web"])


@pytest.mark.parametrize("stage", UNFINISHED)
def test_status_reports_an_interrupted_update_until_an_undo_ends_it(lab, stage):
    lab.interrupt(stage)
    (problem,) = lab.problems
    assert problem.message.startswith("the update of x has not ended; `make up` ends it")
    lab.command(undo.undo)
    assert (lab.state, lab.problems, lab.up(), lab.state) == (OLD, [], 0, OLD)


def test_a_killed_run_cannot_go_on_once_a_later_one_has_taken_over(lab):
    lab.interrupt(Stage.TRYING)
    manager = lab.machines["a"]
    earlier = journal.read_all(manager)["x"]
    later = journal.take_over(manager, "x")
    for act in (journal.write, journal.delete):
        with pytest.raises(SupersededError):
            act(manager, earlier)
    assert journal.read_all(manager) == {"x": later}


@pytest.mark.parametrize("stage", UNFINISHED)
def test_an_interrupted_update_ends_before_a_renamed_stack_gets_its_volume(lab, stage):
    lab.interrupt(stage)
    schema = int(lab.runs_new_version)
    lab.write(2, stack="z")
    lab.stacks["z"]["volumes"]["data"] = {"name": "x_data"}
    del lab.stacks["x"]
    assert (lab.up(), lab.stage("x"), lab.data("x_data").schema) == (0, None, 2)
    assert lab.copies[-1] == ("before-update", schema, {"old"})


def test_an_undo_after_an_interrupted_update_that_was_rolled_back_only_pins_the_old_version(lab):
    def has_ended():
        return bool(lab.starts) and lab.stage("x") is None

    lab.breaks(1)
    lab.write(1)
    assert lab.kill(lambda: lab.command(update.update), has_ended)
    lab.data("x_data").rows.add("new")
    lab.command(undo.undo)
    assert "has been rolled back already" in lab.text
    assert (lab.up(), lab.state, lab.problems) == (0, (0, 0, {"old", "new"}), [])


def test_an_old_image_on_migrated_data_does_not_count_as_rolled_back(lab):
    old = copy.deepcopy(lab.swarm["x_web"])
    lab.write(1)
    lab.command(update.update)
    lab.machines["b"].volumes = {"x_data": lab.data("x_data")}
    holds.begin(old, holds.Hold.NEWER_DATA)
    lab.send(old)
    with pytest.raises(OperationError, match="the old data of x is missing"):
        lab.command(undo.undo)


def test_status_says_that_up_keeps_the_writes_of_a_version_that_runs_unwatched(lab):
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.runs_new_version)
    assert ["keeps what users have written" in it.message for it in lab.problems] == [True]


def test_the_version_of_a_given_up_update_counts_as_new_at_its_next_try(lab):
    lab.interrupt(Stage.TRYING)
    deployed, lab.off = lab.deployed, {"b"}
    open_updates.end(deployed, ["x_data"], lab.said.append)
    lab.off = set()
    assert lab.kill(lab.up, lambda: lab.runs_new_version)
    assert (lab.deploy(0), lab.state) == (1, NEW)


def test_a_completed_service_does_not_keep_a_rollback_from_ending(lab):
    def deploy(release):
        lab.write(release)
        lab.stacks["x"]["services"]["setup"] = {"image": f"{OTHER}:1.{release}.0"}
        return lab.up()

    for _ in range(2):
        lab.releases.publish(OTHER)
    deploy(0)
    lab.unhealthy = {(APP, 1)}

    def has_old_data():
        return lab.stage("x") is Stage.RESTORING and not lab.data("x_data").schema

    assert lab.kill(lambda: deploy(1), has_old_data)
    assert (deploy(0), lab.state) == (0, OLD)


def test_a_restore_does_not_delete_the_backup_that_it_is_to_put_back(lab):
    lab.interrupt(Stage.TRYING)
    names = [*lab.machines["b"].volumes]
    with pytest.raises(OperationError, match="`make update APP=x UNDO=1` for the old version"):
        open_updates.refuse_their_copies(lab.deployed, names)


def test_no_rollback_follows_a_restore_although_the_update_could_not_end(lab):
    lab.interrupt(Stage.RESTORING)
    services.stop(lab.machines["a"], journal.read_all(lab.machines["a"])["x"])
    deployed, lab.off = lab.deployed, {"b"}
    with pytest.raises(steps.UpdateError, match="cannot now"):
        open_updates.end(deployed, ["x_data"], lab.said.append, insists=False)
    open_updates.end(deployed, ["x_data"], lab.said.append)
    assert "x_web stays stopped until `make up`" in lab.text
    assert (lab.stage("x"), "It is given up" in lab.text) == (None, True)


def test_a_destroy_first_ends_a_rollback_that_has_begun_to_restore(lab, monkeypatch):
    lab.interrupt(Stage.RESTORING)
    manager = lab.machines["a"]
    services.stop(manager, journal.read_all(manager)["x"])
    monkeypatch.setattr(swarm_end, "manager_of", lambda _: nullcontext(manager))
    monkeypatch.setattr(swarm_end, "stop_all", lambda *_: None)
    monkeypatch.setattr(swarm_end, "leader_of", lambda _: ("", "a"))
    swarm_end._stop_tasks({}, [*lab.hosts.values()])
    assert (lab.data("x_data").schema, lab.stage("x")) == (0, None)


@pytest.mark.parametrize(("is_undo", "kept"), [(False, []), (True, ["undone-update"])])
def test_only_a_failed_versions_data_gives_way_on_a_full_disk(lab, is_undo, kept):
    lab.interrupt(Stage.TRYING if is_undo else Stage.RESTARTING)
    lab.machines["b"].free = 1
    lab.command(undo.undo) if is_undo else lab.deploy(0)
    assert (lab.state, [purpose for purpose, *_ in lab.copies]) == (OLD, kept)


@pytest.mark.parametrize("service", ["web", "renamed"])
def test_a_tag_that_was_edited_while_stopped_gets_its_trial_at_the_start(lab, service):
    lab.breaks(1)
    lab.stopped = True
    assert (lab.up(), lab.deploy(1, service=service), lab.copies) == (0, 0, [])
    lab.stopped = False
    assert (lab.up(), lab.data("x_data").schema) == (1, 0)
    assert (lab.deploy(0, service=service), lab.state) == (0, OLD)


def test_an_older_tag_of_a_stopped_stack_is_held_back_at_the_start(lab):
    lab.deploy(1)
    lab.stopped = True
    assert [lab.deploy(0), lab.up()] == [0, 0]
    lab.stopped = False
    assert (lab.up(), lab.tasks) == (1, {})
    assert "goes back to an older version" in lab.text


def test_a_stop_ends_an_interrupted_update_which_can_still_be_undone(lab):
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.runs_new_version)
    lab.stopped = True
    assert (lab.up(), lab.data("x_data").schema, lab.stage("x")) == (0, 1, None)
    lab.stopped, lab.starts = False, []
    lab.command(undo.undo)
    assert lab.state == OLD


def test_the_undo_of_an_interrupted_start_does_not_migrate_the_data_again(lab):
    lab.stopped = True
    lab.up()
    lab.stopped = False
    assert lab.kill(lambda: lab.deploy(1), lambda: lab.data("x_data").schema == 1)
    lab.command(undo.undo)
    assert (lab.data("x_data").schema, lab.tasks) == (0, {})


def test_an_interrupted_update_that_is_now_refused_leaves_the_old_version_running(lab):
    lab.deploy(1)
    lab.write(0)
    assert lab.kill(lambda: lab.up(force="x"), lambda: lab.stage("x") is Stage.TRYING)
    assert (lab.up(), lab.state, lab.stage("x")) == (1, NEW, None)


def test_an_added_service_leaves_the_backup_of_the_last_real_update(lab):
    lab.deploy(1)
    lab.releases.publish(OTHER)
    lab.stacks["x"]["services"]["tool"] = {"image": f"{OTHER}:1.0.0", "volumes": ["data:/data"]}
    lab.said.clear()
    assert lab.up() == 0
    assert lab.copies == [("before-update", 0, {"old"}), ("before-update", 1, {"old"})]
    assert "UNDO" not in lab.text


@pytest.mark.parametrize("release", [0, 1])
def test_a_mistyped_mount_is_held_back_until_the_label_accepts_that_path(lab, release):
    assert lab.deploy(0, volumes=["data:/data/"]) == 0
    lab.starts = []
    assert (lab.deploy(release, volumes=["data:/date"]), lab.starts) == (1, [])
    assert "x_web gets x_data at /date, and no longer finds that data at /data" in lab.text
    assert lab.deploy(release, volumes=["data:/date"], **lab.accepting()) == 0


def test_an_update_that_renamed_its_service_can_be_undone_after_git_revert(lab):
    assert (lab.deploy(1, service="app"), lab.deploy(0)) == (0, 1)
    lab.starts = []
    lab.command(undo.undo)
    assert (lab.state, [*lab.tasks]) == (OLD, ["x_web"])


def test_a_second_mount_of_a_volume_is_a_path_of_its_data_too(lab):
    assert lab.deploy(0, volumes=["data:/data", "data:/backup"]) == 0
    assert lab.deploy(0, volumes=["data:/backup"]) == 1


def test_an_undo_brings_back_the_old_path_of_a_volume(lab):
    lab.deploy(1, volumes=["data:/new"])
    assert lab.deploy(1, volumes=["data:/new"], **lab.accepting()) == 0
    lab.write(0)
    lab.starts = []
    lab.command(undo.undo)
    (mount,) = lab.swarm["x_web"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    assert (lab.state, mount["Target"]) == (OLD, "/data")


def test_a_different_program_gets_a_backup_before_it_writes_a_volume(lab):
    lab.releases.publish(OTHER)
    assert lab.deploy(0, service="tool", image=f"{OTHER}:1.0.0") == 0
    assert lab.copies == [("before-update", 0, {"old"})]


def test_two_stacks_that_back_up_one_volume_in_one_second_keep_both_backups(lab):
    def write(release):
        lab.write(release)
        lab.write(0, stack="y", image=f"{OTHER}:1.{release}.0")
        lab.stacks["y"]["volumes"]["data"] = {"external": True, "name": "x_data"}

    for _ in range(2):
        lab.releases.publish(OTHER)
    write(0)
    lab.up()
    write(1)
    lab.time += 60
    lab.now = lambda: lab.time
    assert lab.up() == 0
    assert lab.copies == [("before-update", 0, {"old"}), ("before-update", 1, {"old"})]


@pytest.mark.parametrize("has_data", [True, False], ids=["beside a volume", "alone"])
def test_a_new_image_waits_until_unnamed_data_has_moved_into_a_volume(lab, has_data):
    if not has_data:
        lab.data("x_data").rows.clear()
    lab.machines["b"].unnamed["x_web"] = "/uploads"
    lab.write(1, volumes=["data:/data", "uploads:/uploads"])
    lab.stacks["x"]["volumes"]["uploads"] = {}
    assert (lab.up(), lab.starts, lab.copies) == (1, [], [])
    assert "Deploy that with the images that run now" in lab.text


def test_a_consent_for_a_tag_without_a_version_covers_only_that_image():
    first, second = (f"{APP}:latest@sha256:{digit * 64}" for digit in "12")
    assert consent.without_backup(first) != consent.without_backup(second)
    assert consent.without_backup(first.replace("latest", "1.2")) == f"{APP}:1.2 without backup"


def test_a_plugin_that_has_outlived_its_engine_goes_on_without_a_reader(monkeypatch):
    reader, writer = os.pipe()
    os.close(reader)
    with io.TextIOWrapper(io.FileIO(writer, "w"), write_through=True) as broken:
        monkeypatch.setattr(sys, "stdout", broken)
        assert dynamic.show("watching the new version") is None


def leave_in_lock_file(lab, stage):
    """Leaves the lab as release 0.10.0 does when an update to release 1 is killed at this stage."""
    old, new = ({"x_web": locked(lab.releases.resolve(f"{APP}:1.{it}.0"))} for it in (0, 1))
    left = Update(stage=stage, began=lab.now(), old=old, new=new, volumes=["x_data"])
    left = replace(left, copies={"x_data": "b"}, serving=["x_web"])
    volumes, spec = lab.machines["b"].volumes, lab.swarm["x_web"]
    backup = replace(copy.deepcopy(volumes["x_data"]), generation=0)
    volumes[steps.copy_name("x_data", left.began)] = backup
    if stage is not Stage.COPYING:
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = new["x_web"].reference()
        lab.send(spec)
        lab.rolled_out["x_web"], lab._sent["x_web"] = new["x_web"].reference(), copy.deepcopy(spec)
    if stage is not Stage.TRYING:
        holds.begin(spec, holds.Hold.UPDATE)
        lab.send(spec)
    if stage in (Stage.RESTORING, Stage.RESTARTING):
        left = replace(left, undone=lab.now())
    if stage is Stage.RESTARTING:
        volumes[steps.copy_name("x_data", left.undone)] = Data(rows={"old"}, schema=1)
        volumes["x_data"].schema = 0
        left = replace(left, set_aside={"x_data": "b"}, intact=["x_data"])
    own = replace(lab.locks.own("x").at_stage(lab.specs["x"], left), update=left)
    lab.lock_text, lab.starts = lock_file.write(lab.locks.with_own("x", own)), []


@pytest.mark.parametrize("stage", UNFINISHED)
def test_an_update_that_an_older_release_left_holds_its_stack_until_update_ends_it(lab, stage):
    leave_in_lock_file(lab, stage)
    message = "the update of x has not ended; `make update APP=x` ends it"
    assert ([it.message for it in lab.problems], lab.up(), lab.starts) == ([message], 1, [])
    if goes_on := stage in (Stage.COPYING, Stage.TRYING):
        lab.command(update.update)
    else:
        with pytest.raises(OperationError, match="The update has failed"):
            lab.command(update.update)
    result = NEW if goes_on else OLD
    assert (lab.state, lab.problems, lab.up(), lab.state) == (result, [], 0, result)
    if goes_on:
        lab.starts = []
        lab.command(undo.undo)
        assert lab.state == OLD


@pytest.mark.parametrize("stage", UNFINISHED)
def test_an_update_that_an_older_release_left_can_be_undone(lab, stage):
    leave_in_lock_file(lab, stage)
    lab.command(undo.undo)
    assert (lab.state, lab.problems, lab.up(), lab.state) == (OLD, [], 0, OLD)


@pytest.mark.parametrize("stage", [Stage.COPYING, Stage.RESTORING, Stage.RESTARTING])
def test_the_rollback_of_an_older_releases_update_starts_the_old_version_itself(lab, stage):
    leave_in_lock_file(lab, stage)
    journals.move_out_of_lock(lab.application("x"))
    open_updates.end(lab.deployed, ["x_data"], lab.said.append)
    assert (lab.state, lab.stage("x")) == (OLD, None)


@pytest.mark.parametrize(("stage", "result"), [*zip(UNFINISHED, [OLD, NEW, NEW, OLD], strict=True)])
def test_keep_ends_an_older_releases_update_with_the_installed_version(lab, stage, result):
    leave_in_lock_file(lab, stage)
    lab.command(keep)
    assert (lab.state, lab.problems, lab.up(), lab.state) == (result, [], 0, result)


@pytest.mark.parametrize(("stage", "result"), [(Stage.COPYING, OLD), (Stage.TRYING, NEW)])
def test_an_older_releases_failing_update_is_rolled_back_unless_it_had_started(lab, stage, result):
    leave_in_lock_file(lab, stage)
    lab.breaks(1)
    with pytest.raises(OperationError, match="fail"):
        lab.command(update.update)
    assert (lab.state, lab.stage("x")) == (result, None)
