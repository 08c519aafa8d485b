"""With only `pulumi up --yes`, no edit of a tag or a volume costs an application its rows."""

import json
import re

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.daily_stack import problems
from tests.support.lab.own_app import PHONE, OwnApp
from tests.support.lab.shared_lab import OwnStack

MIGRATED = ["2:ada", "2:bob", "2:zoe"]
IDLE = {"image": "busybox:1", "command": "sleep 1d", "init": True}


@pytest.fixture(scope="class")
def notes(own_stack):
    return OwnApp(own_stack, deploy=app.QUICK)


def up(lab):
    done = lab.pulumi("up", "--yes")
    print(f"$ pulumi up --yes: {done.status}, {done.seconds:.0f} s\n{done.output}")
    assert "Traceback" not in done.output
    return done


def accept(notes, refusal):
    """Writes the line that the refusal prints."""
    (phrase,) = {*re.findall(r'cloudlet\.accept: "(.*?)"', refusal)}
    notes.keys["deploy"] = app.QUICK | {"labels": {"cloudlet.accept": phrase}}


@pytest.mark.promise("update", "newest-data")
class TestEditedTags:
    def test_an_edit_that_changes_no_image_makes_no_backup(self, lab, notes):
        notes.keys["environment"] = {"GREETING": "hello"}
        notes.write("1.0")
        up(lab).ok()
        notes.assert_serves("1.0", app.ROWS)
        assert notes.set_aside() == []

    def test_the_plan_names_the_backup_and_the_pause(self, lab, notes):
        notes.release("1.1", 2, dies_at_once="yes")
        notes.write("1.1")
        volumes = f"{notes.name}_data, {notes.name}_files"
        assert f"pauses the stack and backs up {volumes}" in lab.pulumi("preview").ok().output
        assert f"stops while {volumes} are backed up" in lab.operations("preview").ok().output

    def test_a_tag_that_migrates_and_crashes_leaves_the_old_version_with_its_rows(self, lab, notes):
        with app.downtime() as seconds:
            failed = up(lab)
        print(f"the site was down for {seconds():.0f} s")
        assert failed.status
        assert "fatal: the migration is incomplete" in failed.output
        assert f"runs {notes.image}:1.0 again, with its data from before" in failed.output
        notes.assert_serves("1.0", app.ROWS)
        assert ("update-failed", notes.name) in problems(lab)

    def test_a_tag_that_crashes_later_is_rolled_back_and_the_copies_do_not_pile_up(
        self, lab, notes
    ):
        earlier = notes.set_aside()
        notes.release("1.2", 2, dies_after=8)
        notes.write("1.2")
        assert up(lab).status
        notes.assert_serves("1.0", app.ROWS)
        assert (len(notes.set_aside()), {*notes.set_aside()} & {*earlier}) == (2, set())

    def test_taking_the_edit_back_restarts_nothing_and_ends_the_problem(self, lab, notes):
        tasks = lab.tasks()
        notes.write("1.0")
        up(lab).ok()
        assert (lab.tasks(), ("update-failed", notes.name) in problems(lab)) == (tasks, False)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_a_good_tag_just_works(self, lab, notes):
        notes.release("1.3", 2)
        notes.write("1.3")
        up(lab).ok()
        assert app.rows("zoe") == MIGRATED
        lab.pulumi("preview", "--expect-no-changes").ok()
        listed = lab.operations("volumes").ok().output
        assert f"before an update, from {notes.image}:1.0" in listed
        assert f"of a failed update, from {notes.image}:1.2" in listed

    def test_an_older_tag_is_held_back_while_another_stack_deploys(self, lab, notes):
        other = OwnStack(lab)
        other.write(json.dumps({"services": {"idle": IDLE}}))
        notes.write("1.0")
        refused = up(lab)
        assert refused.status
        assert notes.goes_back("1.3", "1.0") in refused.output
        assert lab.on(PHONE, f"docker ps -q -f name={other.name}_idle")
        notes.assert_serves("1.3", MIGRATED)

    def test_a_line_in_the_file_accepts_one_downgrade_which_gets_a_backup(self, lab, notes):
        notes.release("1.2.9", 2)
        notes.write("1.2.9")
        accept(notes, up(lab).output)
        notes.write("1.0")
        assert notes.goes_back("1.3", "1.0") in up(lab).output
        notes.write("1.2.9")
        up(lab).ok()
        notes.assert_serves("1.2.9", MIGRATED)
        app.rows("lost")
        notes.update("--undo", "--yes").ok()
        notes.assert_serves("1.3", MIGRATED)

    def test_undo_after_a_good_tag_returns_the_old_version_with_its_data(self, lab, notes):
        notes.release("1.4", 3)
        notes.write("1.4")
        up(lab).ok()
        newest = app.rows("eve")
        notes.update("--undo", "--yes").ok()
        notes.assert_serves("1.3", MIGRATED)
        assert newest in [app.rows_in(lab, PHONE, it) for it in notes.set_aside() if "_data" in it]
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_a_renamed_volume_is_held_back_until_the_file_accepts_it(self, lab, notes):
        notes.volumes = {"db": {}, "files": {}}
        notes.keys["volumes"] = ["db:/data", "files:/files", "/var/log:/seen"]
        notes.write("1.4")
        refused = up(lab)
        assert refused.status
        notes.assert_serves("1.3", MIGRATED)
        accept(notes, refused.output)
        notes.write("1.4")
        up(lab).ok()
        notes.assert_serves("1.3", [])
        assert app.rows_in(lab, PHONE, f"{notes.name}_data") == MIGRATED

    def test_two_writers_are_held_back(self, lab, notes):
        tasks = lab.tasks()
        # With `routing: host`, only one task can publish a port.
        notes.keys |= {"ports": [], "deploy": {"replicas": 2}}
        notes.keys["environment"] = {"DATABASE": "/data/notes.db"}
        notes.write("1.4")
        refused = up(lab)
        assert (bool(refused.status), lab.tasks()) == (True, tasks)
        assert "two tasks can write" in refused.output


@pytest.mark.slow
class TestSeveralServices:
    """`migrate` ends, and `web` follows it. `page` depends on `web`, and keeps its image."""

    def write(self, notes, tag, **migration):
        migrate = {
            "image": f"{notes.image}:{tag}",
            "entrypoint": ["sh", "-c", 'echo "$$VERSION" >>/data/migrations; exit $${CODE:-0}'],
            "volumes": ["data:/data"],
            "restart": "no",
            **migration,
        }
        notes.beside = {"migrate": migrate, "page": IDLE | {"depends_on": ["web"]}, "cache": IDLE}
        notes.keys["depends_on"] = {
            "migrate": {"condition": "service_completed_successfully"},
            "cache": {"condition": "service_started"},
        }
        notes.write(tag, key="compose")

    def migrations(self, notes):
        return notes.lab.on(PHONE, f"cat {app.VOLUMES}/{notes.name}_data/_data/migrations").split()

    def assert_all_run(self, notes):
        names = notes.lab.on(PHONE, f"docker ps --format '{{{{.Names}}}}' -f name={notes.name}_")
        running = sorted(name.partition(".")[0].partition("_")[2] for name in names.split())
        assert running == ["cache", "page", "web"]

    def test_a_crash_after_the_migration_rolls_back_every_service(self, lab, notes):
        notes.keys["volumes"] = ["data:/data", "files:/files"]
        self.write(notes, "1.0")
        up(lab).ok()
        notes.release("1.1", 2, dies_at_once="yes")
        self.write(notes, "1.1")
        assert up(lab).status
        notes.assert_serves("1.0", app.ROWS)
        self.assert_all_run(notes)
        assert self.migrations(notes) == ["1.0"]

    def test_a_failed_migration_starts_no_new_server(self, lab, notes):
        notes.release("1.2", 2)
        self.write(notes, "1.2", environment={"CODE": "3"})
        assert up(lab).status
        notes.assert_serves("1.0", app.ROWS)
        self.assert_all_run(notes)
        assert self.migrations(notes) == ["1.0"]

    def test_the_failure_of_another_stack_leaves_no_service_stopped(self, lab, notes):
        broken = IDLE | {"command": ["sh", "-c", "exit 1"], "deploy": app.QUICK}
        OwnStack(lab).write(json.dumps({"services": {"broken": broken}}))
        self.write(notes, "1.2")
        assert up(lab).status
        notes.assert_serves("1.2", ["2:ada", "2:bob"])
        self.assert_all_run(notes)
        assert self.migrations(notes) == ["1.0", "1.2"]


@pytest.mark.slow
class TestWithADatabase:
    """`web` has a health check, and needs PostgreSQL. `page` depends on `web`."""

    def write(self, notes, tag, **settings):
        db = {
            "image": "postgres:14-alpine",
            "environment": {"POSTGRES_PASSWORD": "of-the-test"},
            "healthcheck": {"test": "pg_isready -h 127.0.0.1", "interval": "2s"},
            "volumes": ["db:/var/lib/postgresql/data"],
        }
        notes.beside = {"db": db, "page": IDLE | {"depends_on": ["web"]}}
        notes.volumes = app.COMPOSE["volumes"] | {"db": {}}
        notes.keys = {
            "volumes": ["data:/data", "files:/files"],
            "depends_on": {"db": {"condition": "service_healthy"}},
            "healthcheck": {"test": "wget -qO- 127.0.0.1:8080", "interval": "2s"},
            "restart": "always",
        }
        notes.write(tag, key="compose", **settings)

    def assert_serves(self, notes, tag, rows):
        notes.assert_serves(tag, rows)
        assert len(notes.lab.on(PHONE, f"docker ps -q -f name={notes.name}_").split()) == 3

    def test_a_version_that_exits_at_once_is_rolled_back(self, lab, notes):
        self.write(notes, "1.0")
        up(lab).ok()
        notes.release("1.1", 2, dies_at_once="yes")
        self.write(notes, "1.1")
        with app.downtime() as seconds:
            assert up(lab).status
            self.assert_serves(notes, "1.0", app.ROWS)
        print(f"the site was down for {seconds():.0f} s")

    def test_a_saved_plan_allows_the_restart_of_the_dependents(self, lab, notes, tmp_path):
        notes.release("1.2", 2)
        self.write(notes, "1.2")
        plan = str(tmp_path / "plan.json")
        lab.pulumi("preview", "--save-plan", plan).ok()
        lab.pulumi("up", "--yes", "--plan", plan).ok()
        self.assert_serves(notes, "1.2", ["2:ada", "2:bob"])

    def test_a_run_that_excludes_a_dependent_leaves_no_service_stopped(self, lab, notes):
        notes.release("1.3", 2)
        self.write(notes, "1.3")
        failed = lab.pulumi("up", "--yes", "--exclude", f"**::{notes.name}-page-rollout")
        assert (bool(failed.status), "needs all its services" in failed.output) == (True, True)
        self.assert_serves(notes, "1.2", ["2:ada", "2:bob"])

    def test_a_tag_that_was_edited_while_stopped_gets_its_trial_at_the_start(self, lab, notes):
        earlier = notes.set_aside()
        notes.release("1.4", 3, dies_at_once="yes")
        self.write(notes, "1.4", stopped=True)
        up(lab).ok()
        assert notes.set_aside() == earlier
        self.write(notes, "1.4")
        assert "stays stopped, with its data from before the update" in up(lab).output
        self.write(notes, "1.2")
        up(lab).ok()
        self.assert_serves(notes, "1.2", ["2:ada", "2:bob"])
