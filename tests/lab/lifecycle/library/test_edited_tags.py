"""In an own program, too, no edit of a tag or a volume costs an application its rows."""

import json
import shutil

import pytest

from tests.support.lab import small_disks
from tests.support.lab import versioned_app as app
from tests.support.lab.installing import ODD_NAME
from tests.support.lab.own_project import Team
from tests.support.lab.released import lend_pulumi

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
MIGRATED = ["2:ada", "2:bob", "2:zoe"]
HOG = "/var/lib/docker/hog"
PROGRAM = """
import pulumi

from cloudlet import Phone, Stack, Swarm

config = pulumi.Config()
((name, settings),) = config.require_object("phones").items()
phone = Phone(name, password=config.require_secret("password"), **settings)
swarm = Swarm("swarm", managers=[phone], backup=False)
notes = Stack("notes", swarm=swarm, file="notes.yml")
Stack("beside", swarm=swarm, file="idle.yml")
Stack("after", swarm=swarm, file="idle.yml", opts=pulumi.ResourceOptions(depends_on=[notes]))
"""


class Notes(Team):
    image = app.new_repository()

    def write(self, tag, volume="data", **deploy):
        web = {
            "image": f"{self.image}:{tag}",
            "ports": [f"{app.PORT}:8080"],
            "volumes": [f"{volume}:/data", "files:/files", "/var/log:/seen"],
            "deploy": app.QUICK | deploy,
        }
        document = {"services": {"web": web}, "volumes": {volume: {}, "files": {}}}
        (self.folder / "notes.yml").write_text(json.dumps(document))

    def write_idle(self, seconds):
        idle = {"image": "busybox:1", "command": f"sleep {seconds}", "init": True}
        (self.folder / "idle.yml").write_text(json.dumps({"services": {"idle": idle}}))

    def try_up(self):
        return self.attempt("pulumi up --yes")

    def assert_serves(self, version, rows):
        app.await_version(version)
        assert (app.rows(), app.stage(self.lab), app.refusals(self.lab)) == (rows, None, [])


@pytest.fixture(scope="module")
def notes(lab, environment, tmp_path_factory):
    small_disks.ensure_small_disks(lab, [PHONE])
    made = Notes(lab, environment, tmp_path_factory.mktemp("team") / ODD_NAME)
    shutil.rmtree(made.folder)
    lend_pulumi(made.folder)
    (made.folder / "__main__.py").write_text(PROGRAM)
    app.release(made.image, "1.0", 1)
    made.write("1.0")
    made.write_idle(1000)
    made.pulumi(f"login {made.folder.parent.as_uri()}")
    made.create({})
    made.list_phones(PHONE)
    made.up()
    app.write_rows()
    return made


class TestEditedTags:
    def test_a_tag_that_migrates_and_crashes_leaves_the_old_version_with_its_rows(self, notes):
        app.release(notes.image, "1.1", 2, dies_at_once="yes")
        notes.write("1.1")
        assert notes.try_up().status
        notes.assert_serves("1.0", app.ROWS)

    def test_a_good_tag_just_works(self, notes):
        app.release(notes.image, "1.2", 2)
        notes.write("1.2")
        notes.try_up().ok()
        assert app.rows("zoe") == MIGRATED

    def test_an_older_tag_is_held_back_and_only_the_independent_stack_deploys(self, lab, notes):
        notes.write("1.0")
        notes.write_idle(2000)
        assert "goes back to an older version" in notes.try_up().output
        notes.assert_serves("1.2", MIGRATED)
        has_edit = "docker service inspect {}_idle | grep -c '\"2000\"' || true"
        assert [bool(int(lab.on(PHONE, has_edit.format(it)))) for it in ("beside", "after")] == [
            True,
            False,
        ]

    def test_a_renamed_volume_is_held_back(self, notes):
        notes.write("1.2", "db")
        assert "notes_data to notes_db" in notes.try_up().output
        notes.assert_serves("1.2", MIGRATED)

    def test_undo_returns_the_old_version_with_its_data(self, notes):
        notes.write("1.2")
        notes.run("cloudlet update notes --undo --yes")
        notes.assert_serves("1.0", app.ROWS)
        notes.write("1.0")
        notes.try_up().ok()
        notes.assert_serves("1.0", app.ROWS)
        notes.pulumi("preview --refresh --expect-no-changes")

    def test_a_backup_that_does_not_fit_holds_the_stack_back(self, lab, notes):
        tasks, data = lab.tasks(), f"{app.VOLUMES}/notes_data/_data"
        free = "$(df -Pm /var/lib/docker | awk 'NR == 2 { print $4 }')"
        small_disks.fill(lab, PHONE, f"head -c 300M /dev/zero >{data}/photos")
        small_disks.fill(lab, PHONE, f"fallocate -l $(({free} - 250))M {HOG}")
        app.release(notes.image, "1.2.1", 2)
        notes.write("1.2.1")
        refused = notes.try_up()
        assert f"{notes.image}:1.2.1 without backup" in refused.output
        assert (bool(refused.status), lab.tasks()) == (True, tasks)
        lab.on(PHONE, f"rm {HOG}")

    def test_a_migration_that_fills_the_disk_is_rolled_back(self, lab, notes):
        app.release(notes.image, "1.3", 2, fills_disk="yes", dies_at_once="yes")
        notes.write("1.3")
        assert f"runs {notes.image}:1.0 again" in notes.try_up().output
        notes.assert_serves("1.0", app.ROWS)
        assert (
            lab.on(PHONE, f"stat -c %s {app.VOLUMES}/notes_data/_data/photos") == f"{300 << 20}\n"
        )
