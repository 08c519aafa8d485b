"""Neither a backup nor a lost lock file starts an old version on newer data unasked."""

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.harness import wait_for
from tests.support.lab.next_steps import follow
from tests.support.lab.own_app import PHONE, OwnApp

pytestmark = pytest.mark.slow

# Swarm kills a task that has not answered for three seconds.
CHECK = {"test": "wget -qO- localhost:8080", "interval": "1s", "retries": 3}
MIGRATED = ["2:ada", "2:bob", "2:later"]


@pytest.fixture(scope="class")
def notes(own_stack):
    return OwnApp(own_stack, healthcheck=CHECK)


@pytest.fixture(scope="class")
def backup(lab, notes):
    """A backup of version 1.0."""
    file = str(lab.folder / f"{notes.name}.backup")
    lab.operations("backup", "--file", file).ok()
    return file


def restore_after_down(lab, backup):
    lab.destroy().ok()
    done = lab.operations("restore", backup, "--yes")
    print(done.output)
    return done


class TestOlderVersions:
    def test_a_restored_service_waits_for_up_if_the_users_own_later_tag_has_run(
        self, lab, notes, backup
    ):
        notes.release("1.1", 1)
        notes.write("1.1")
        lab.up().ok()
        app.rows("later")
        assert "so it stays stopped until" in restore_after_down(lab, backup).ok().output
        assert wait_for(lambda: not lab.tasks(), 30)
        notes.write("1.0")
        assert "goes back to an older version" in lab.up().output
        follow(lab, lab.up().output, "To start")
        notes.assert_serves("1.0", [*app.ROWS, "1:later"])

    def test_a_held_service_gets_no_update(self, notes):
        notes.release("1.2", 2, migrates_for=8)
        notes.write("1.0", hold=["web"])
        assert "nothing to update" in notes.update("--yes").ok().output
        notes.write("1.0")

    def test_a_slow_migration_outlasts_the_health_check(self, lab, notes):
        notes.update("--yes", "--seconds=1").ok()
        assert (app.version(), app.rows()) == ("1.2", MIGRATED)
        spec = lab.on(PHONE, f"docker service inspect {notes.name}_web -f '{{{{json .Spec}}}}'")
        assert "StartPeriod" not in spec
        lab.pulumi("preview", "--expect-no-changes").ok()
        assert "nothing to update" in notes.update().ok().output

    def test_undo_names_the_data_that_it_would_set_aside_and_needs_a_yes(self, notes):
        refused = notes.update("--undo")
        assert refused.status == 1
        assert f"{notes.name}_data: the volume on {PHONE}, last written" in refused.output
        assert app.version() == "1.2"

    def test_restore_names_the_image_of_its_data_and_refuses_half_a_stack(self, lab, notes, backup):
        name, image = notes.name, notes.image
        asked = lab.operations("restore", backup, "--volumes", name).output
        assert f"{name}_web: {image}:1.0 in the backup, {image}:1.2 now" in asked
        assert f"VOLUMES={name} IMAGES=1` also brings back" in asked
        half = lab.operations("restore", backup, "--volumes", f"{name}_data", "--images", "--yes")
        assert f"must not start on the present data of {name}_files" in half.output

    def test_a_service_that_is_renamed_and_refused_goes_on_serving(self, lab, notes):
        tasks, locked = lab.tasks(), app.lock_file(lab).read_text()
        app.lock_file(lab).unlink()
        notes.write("1.0", "site")
        assert "goes back to an older version" in lab.up().output
        assert lab.tasks() == tasks
        app.lock_file(lab).write_text(locked)
        assert f"{notes.name}_web stops first" in lab.up().ok().output
        notes.assert_serves("1.2", MIGRATED)

    def test_a_backup_from_before_an_update_is_refused_after_down_and_the_advice_works(
        self, lab, notes, backup
    ):
        notes.write("1.0")
        refused = restore_after_down(lab, backup)
        assert refused.status
        follow(lab, refused.output, "To start")
        notes.assert_serves("1.2", MIGRATED)
        follow(lab, refused.output, "To roll back")
        notes.assert_serves("1.0", app.ROWS)
