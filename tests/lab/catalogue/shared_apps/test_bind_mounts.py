"""A folder of the phone is data, like a volume: no edit takes it away, and a rollback covers it."""

import json

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.own_app import PHONE, start_without_lock_file

pytestmark = pytest.mark.slow


class Notes:
    """The application has its rows in a folder, and writes to all of /media, too."""

    def __init__(self, own_stack):
        self.stack, self.lab, self.image = own_stack, own_stack.lab, app.new_repository()
        self.first, self.second = f"/srv/{own_stack.name}", f"/srv/{own_stack.name} 2"

    def deploy(self, tag, folder):
        mounts = {folder: "/data", "/media": "/files", "/var/log": "/seen"}
        volumes = [{"type": "bind", "source": key, "target": it} for key, it in mounts.items()]
        web = {"image": f"{self.image}:{tag}", "volumes": volumes, "deploy": app.QUICK}
        self.stack.write(json.dumps({"services": {"web": app.COMPOSE["services"]["web"] | web}}))
        done = self.lab.up()
        print(f"$ pulumi up: {done.status}, {done.seconds:.0f} s\n{done.output}")
        assert "Traceback" not in done.output
        return done


@pytest.fixture(scope="class")
def notes(lab, own_stack):
    start_without_lock_file(lab)
    made = Notes(own_stack)
    lab.on(PHONE, f"mkdir -p {made.first} '{made.second}' /media; rm -f {app.REFUSED}")
    app.release(made.image, "1.0", 1)
    made.deploy("1.0", made.first).ok()
    app.write_rows()
    yield made
    lab.on(PHONE, "rm -f /media/schema")


class TestAFolderOfThePhone:
    def test_a_failed_migration_of_all_of_media_is_rolled_back(self, lab, notes):
        app.release(notes.image, "1.1", 2, dies_after=2)
        failed = notes.deploy("1.1", notes.first)
        assert (bool(failed.status), "keeps them in" in failed.output) == (True, True)
        app.await_version("1.0")
        app.assert_old_version_with_every_row(lab)
        assert lab.on(PHONE, "cat /media/schema").strip() == "1"

    def test_a_different_folder_is_used_only_once_it_has_the_rows(self, lab, notes):
        tasks = lab.tasks()
        refused = notes.deploy("1.0", notes.second)
        assert "starts on a different folder" in " ".join(refused.output.split())
        assert (bool(refused.status), lab.tasks()) == (True, tasks)
        lab.on(PHONE, f"cp -a {notes.first}/. '{notes.second}'")
        notes.deploy("1.0", notes.second).ok()
        app.await_version("1.0")
        assert app.rows("zoe") == [*app.ROWS, "1:zoe"]

    def test_the_first_folder_no_longer_has_the_newest_rows(self, notes):
        assert notes.deploy("1.0", notes.first).status
        assert app.rows() == [*app.ROWS, "1:zoe"]
