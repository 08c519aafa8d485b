"""A volume that is larger than its phone's free disk gets new tags, and can be taken back."""

import json

import pytest

from tests.support.lab import copies, small_disks
from tests.support.lab import versioned_app as app
from tests.support.lab.own_app import start_without_lock_file

pytestmark = pytest.mark.slow

PHONE = copies.HOLDER
HOG = "/var/lib/docker/hog"


class Library:
    """The volume `data` has 600 MB of photos, and its phone 400 MB of room."""

    def __init__(self, lab, own_stack):
        self.lab, self.stack, self.image = lab, own_stack, app.new_repository()
        self.volume = f"{own_stack.name}_data"
        self.folder = f"{app.VOLUMES}/{self.volume}/_data"
        start_without_lock_file(lab)
        self.deploy("1.0", 1).ok()
        lab.on(PHONE, f"rm -f {app.REFUSED}; printf '1:ada\\n1:bob\\n' >{self.folder}/rows")
        small_disks.fill(lab, PHONE, f"head -c 600M /dev/zero >{self.folder}/photos")
        free = "$(df -Pm /var/lib/docker | awk 'NR == 2 { print $4 }')"
        small_disks.fill(lab, PHONE, f"fallocate -l $(({free} - 400))M {HOG}")

    def deploy(self, tag, schema, **behaviour):
        app.release(self.image, tag, schema, **behaviour)
        web = {
            "image": f"{self.image}:{tag}",
            "volumes": app.COMPOSE["services"]["web"]["volumes"],
            "deploy": copies.SERVICE["deploy"] | app.QUICK,
        }
        self.stack.write(json.dumps(app.COMPOSE | {"services": {"web": web}}))
        done = self.lab.up()
        print(f"$ up with {tag}: {done.status}, {done.seconds:.0f} s\n{done.output}")
        return done

    def assert_runs(self, tag, rows):
        images = f"docker ps -f name={self.stack.name}_web --format '{{{{.Image}}}}'"
        assert f"{self.image}:{tag}" in self.lab.on(PHONE, images)
        assert app.rows_in(self.lab, PHONE, self.volume) == rows
        assert self.lab.on(PHONE, f"stat -c %s {self.folder}/photos") == f"{600 << 20}\n"
        assert not self.lab.on(PHONE, f"cat {app.REFUSED} 2>/dev/null || true")


@pytest.fixture(scope="class")
def library(lab, own_stack):
    small_disks.ensure_small_disks(lab, [PHONE])
    yield Library(lab, own_stack)
    lab.on(PHONE, f"rm -f {HOG}")


class TestNoRoomForACopy:
    def test_a_tag_that_migrates_and_crashes_returns_with_all_rows(self, library):
        failed = library.deploy("1.1", 2, dies_at_once="yes")
        assert f"runs {library.image}:1.0 again, with its data from before" in failed.output
        library.assert_runs("1.0", app.ROWS)

    def test_a_good_tag_needs_no_label(self, library):
        assert "makes a scheduled backup" in library.deploy("1.2", 2).ok().output
        library.assert_runs("1.2", ["2:ada", "2:bob"])

    def test_one_command_takes_it_back_and_keeps_the_newer_rows(self, lab, library):
        lab.on(PHONE, f"echo 2:zoe >>{library.folder}/rows")
        app.update(lab, library.stack.name, "--undo", "--yes").ok()
        library.assert_runs("1.0", app.ROWS)
        newer = max(name for name in app.set_aside(lab, PHONE) if name.startswith(library.volume))
        refused = lab.operations("restore", "--volumes", newer, "--yes")
        assert refused.status
        time = refused.output.partition("in the scheduled backup of ")[2].partition(". ")[0]
        rows = lab.folder / "newer-rows"
        lab.operations("cp", f"{library.volume}:/rows", str(rows), "--at", time).ok()
        assert rows.read_text().split() == ["2:ada", "2:bob", "2:zoe"]
