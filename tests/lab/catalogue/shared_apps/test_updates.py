"""`lock` pins a version. `update` brings a newer one, and can roll back version and data."""

import json
import threading

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.harness import wait_for
from tests.support.lab.next_steps import follow
from tests.support.lab.own_app import PHONE, OwnApp
from tests.support.lab.shared_lab import OwnStack


@pytest.fixture(scope="class")
def notes(own_stack):
    return OwnApp(own_stack, deploy=app.QUICK)


def image_of(lab, service):
    shown = "{{.Spec.TaskTemplate.ContainerSpec.Image}}"
    return lab.on(PHONE, f"docker service inspect -f '{shown}' {service}").strip()


def write_to_version(version, row):
    if wait_for(lambda: app.version() == version, 120):
        app.rows(row)


@pytest.mark.promise("image-lock", "update", "newest-data")
class TestUpdate:
    def test_the_first_lock_pins_what_runs_although_the_tag_has_moved(self, lab, notes):
        running, tasks = image_of(lab, f"{notes.name}_web"), lab.tasks()
        notes.release("1.0", 1, built="again")
        assert "which runs now" in lab.operations("lock").ok().output
        assert running.split("@")[1] in app.lock_file(lab).read_text()

        # Without the lock file, a new service would get the tag's new digest.
        later = OwnStack(lab)
        idle = {"image": f"{notes.image}:1.0", "deploy": {"replicas": 0}}
        later.write(json.dumps({"services": {"web": idle}}))
        lab.up().ok()
        assert (image_of(lab, f"{later.name}_web"), lab.tasks()) == (running, tasks)

    def test_the_list_names_the_newer_version_and_the_next_series(self, lab, notes):
        notes.release("1.1", 2, dies_after=6)
        notes.release("2.0", 9)
        rows = [line.split() for line in app.update(lab).ok().output.splitlines()]
        images = [f"{notes.image}:{tag}" for tag in ("1.0", "1.1", "2.0")]
        assert [notes.name, f"{notes.name}_web", *images] in rows

    def test_a_version_that_migrates_and_then_dies_is_rolled_back_with_its_data(self, lab, notes):
        before = image_of(lab, f"{notes.name}_web")
        writer = threading.Thread(target=write_to_version, args=("1.1", "eve"))
        writer.start()
        done = notes.update("--yes")
        writer.join()
        assert done.status == 1
        assert f"{notes.name}_web keeps failing" in done.output
        assert "fatal: the migrated index is corrupt" in done.output
        assert f"write hold: [web] under stacks.{notes.name}" in done.output
        assert (app.version(), image_of(lab, f"{notes.name}_web")) == ("1.0", before)
        notes.assert_serves("1.0", app.ROWS)
        data, files = notes.set_aside()
        assert data in done.output
        assert files in done.output
        assert app.rows_in(lab, PHONE, data) == ["2:ada", "2:bob", "2:eve"]
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_after_git_revert_of_an_update_up_refuses_and_undo_brings_the_old_data(
        self, lab, notes
    ):
        committed = app.lock_file(lab).read_text()
        notes.release("1.2", 2)
        notes.update("--yes", "--seconds=1").ok()
        newest = app.rows("zoe")
        assert newest == ["2:ada", "2:bob", "2:zoe"]

        app.lock_file(lab).write_text(committed)
        refused = lab.up()
        assert refused.status
        assert notes.goes_back("1.2", "1.0") in refused.output
        notes.assert_serves("1.2", newest)

        follow(lab, refused.output, "To go back")
        notes.assert_serves("1.0", app.ROWS)
        assert newest in [app.rows_in(lab, PHONE, it) for it in notes.set_aside() if "_data" in it]
