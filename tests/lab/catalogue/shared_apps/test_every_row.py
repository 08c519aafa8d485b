"""With one phone and SQLite in WAL mode, an owner's everyday steps end with every row."""

import os
import re
import shutil
import signal
from types import SimpleNamespace

import pytest
import yaml

from tests.support.compose_app import chosen
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.versioned_app import VOLUMES, new_repository, set_aside

pytestmark = pytest.mark.slow

PHONE = "phone-1"
OLD_PORT = 8000
MIRRORED_DATA = chosen("mirror", "./data")
TEN = [f"imported-{number}" for number in range(10)]
MANY = [os.urandom(300).hex() for _ in range(4000)]
AGENT = {
    "image": "busybox:1",
    "command": ["sleep", "1d"],
    "init": True,
    "volumes": ["own:/data"],
    "deploy": {"mode": "global"},
}
DISK, STICK = "/mnt/usb", "/var/lib/stick"
PLUG_IN = f"mount -o bind {STICK} {DISK}"
ALBUM = {
    "image": "busybox:1",
    "command": ["sh", "-c", "cat /own/index >>/disk/starts; exec sleep 1d"],
    "init": True,
    "restart": "always",
    "volumes": [
        {"type": "bind", "source": DISK, "target": "/disk", "bind": {"create_host_path": False}},
        "own:/own",
    ],
}


def write_album(folder):
    (folder / "old").mkdir(parents=True)
    (folder / "old/index").write_text("imported\n")
    file = {"services": {"web": ALBUM}, "volumes": {"own": {"x-cloudlet-import": "./old"}}}
    (folder / "compose.yaml").write_text(yaml.safe_dump(file))
    return folder


@pytest.fixture(scope="class")
def disk(lab):
    lab.on(PHONE, f"mkdir -p {DISK} {STICK}; {PLUG_IN}")
    yield
    lab.on(PHONE, f"umount {DISK}; rm -rf {STICK} {DISK}")


@pytest.fixture(scope="class")
def stacks(lab, own_stack, disk, tmp_path_factory):
    """The names of four stacks. ``notes`` starts with an empty folder, and ``old`` with a filled
    one. ``each`` has a global service. ``album`` imports a named volume, and writes to a disk."""
    keys = ("notes", "old", "each", "album")
    names = SimpleNamespace(**{key: f"{own_stack.name}-{key}" for key in keys})
    app.provide(tmp_path_factory.mktemp("image"))
    image = app.release(new_repository(), "1.0")
    own_stack.file.write_text(
        yaml.safe_dump({"services": {"agent": AGENT}, "volumes": {"own": {}}})
    )
    entries = {
        names.notes: app.write_stack(lab, image, names.notes, "./data", restart="always"),
        names.old: app.write_stack(
            lab, image, names.old, "./data", OLD_PORT, restart="always", volumes=[MIRRORED_DATA]
        ),
    }
    folder = lab.folder / names.old / "data"
    app.write_database(folder, TEN)
    for name in ("config.json", "upload"):
        (folder / name).write_text("first")
    change_settings(lab, stacks=entries | {names.each: {"file": str(own_stack.file)}})
    run(lab, "add", write_album(lab.folder / names.album))
    lab.up().ok()
    return names


@pytest.fixture(scope="class")
def edited(lab, stacks):
    """What `up` prints after the owner has changed the files of ``old`` and ``notes``."""
    assert app.rows("ada", "bob", port=OLD_PORT) == [*TEN, "ada", "bob"]
    folder = lab.folder / stacks.old / "data"
    for name in (app.DATABASE, "upload"):
        (folder / name).unlink()
    (folder / "config.json").write_text("second")
    app.rows("only-in-the-log")
    app.write_database(lab.folder / stacks.notes / "data", MANY)
    return lab.up().ok().output


def run(lab, *words):
    done = lab.operations(*map(str, words))
    print(f"$ {' '.join(map(str, words))}: {done.seconds:.0f} s\n{done.output}")
    return done.ok().output


def data_of(stack):
    return f"{stack}_dir-data"


def starts(lab):
    """For each start of ``album``, what it has found in its volume."""
    return lab.on(PHONE, f"cat {STICK}/starts").split()


def put_back_as_advised(lab, printed):
    name, phone = re.search(r"`make restore VOLUMES=(\S+) PHONE=(\S+)` puts it", printed).groups()
    return run(lab, "restore", "--volumes", name, "--phone", phone, "--yes")


def kill_after(lab, text, *words):
    with lab.start(lab.command(*map(str, words)), stderr=None) as process:
        assert any(text in line for line in process.stdout)
        assert wait_for(lambda: app.version() is None, 60, pause=0.1)
        os.killpg(process.pid, signal.SIGKILL)


class TestEveryRow:
    def test_a_named_volume_is_imported_before_its_service_starts(self, lab, stacks):
        assert starts(lab) == ["imported"]

    def test_deleting_mirrored_files_on_the_computer_keeps_the_rows_and_uploads(
        self, lab, stacks, edited
    ):
        volume = data_of(stacks.old)
        assert app.rows(port=OLD_PORT) == [*TEN, "ada", "bob"]
        read = "cat upload config.json ../cloudlet.set-aside/*/*"
        assert lab.on(PHONE, f"cd {VOLUMES}/{volume}/_data; {read}") == "firstsecondfirst"
        assert f"{volume}: kept app.db, because it is a database" in edited
        assert f"{volume}: set config.json aside" in edited

    def test_a_file_that_up_has_set_aside_can_be_put_back(self, lab, stacks, edited):
        volume = data_of(stacks.old)
        advice = rf"`make restore VOLUMES=({volume}\S*) PHONE=\S+` puts them back"
        name = re.search(advice, run(lab, "volumes"))[1]
        run(lab, "restore", "--volumes", name, "--yes")
        run(lab, "delete-volume", name, "--yes")
        read = "cat config.json; ls -A ../cloudlet.set-aside"
        assert lab.on(PHONE, f"cd {VOLUMES}/{volume}/_data; {read}") == "first"
        assert app.rows(port=OLD_PORT) == [*TEN, "ada", "bob"]

    def test_the_advised_cp_imports_4000_rows_and_one_command_takes_it_back(
        self, lab, stacks, edited, tmp_path
    ):
        assert app.rows() == ["only-in-the-log"]
        folder = shutil.move(lab.folder / stacks.notes / "data", tmp_path)
        target = re.search(r"otherwise `make cp .* TO=(\S+)`", edited)[1]

        printed = run(lab, "cp", folder, target, "--yes")
        assert app.rows("eve") == [*MANY, "eve"]
        printed = put_back_as_advised(lab, printed)
        assert app.rows() == ["only-in-the-log"]
        put_back_as_advised(lab, printed)
        assert app.rows() == [*MANY, "eve"]
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_deleted_volumes_start_with_their_restored_data_and_not_with_an_older_folder(
        self, lab, stacks, tmp_path
    ):
        rows, entries = app.rows("saved"), lab.value("stacks")
        lab.on(PHONE, f"echo newer >{VOLUMES}/{stacks.album}_own/_data/index")
        run(lab, "backup", "--file", tmp_path / "backup")
        record = f"cat {VOLUMES}/{data_of(stacks.notes)}/cloudlet.images"
        images = lab.on(PHONE, record)
        change_settings(lab, stacks={name: entries[name] for name in (stacks.old, stacks.each)})
        lab.up().ok()
        for volume in (data_of(stacks.notes), f"{stacks.album}_own"):
            run(lab, "delete-volume", volume, "--yes")

        both = f"{stacks.notes} {stacks.album}"
        run(lab, "restore", tmp_path / "backup", "--volumes", both, "--yes")
        assert lab.on(PHONE, record) == images
        copies = set_aside(lab, PHONE)
        change_settings(lab, stacks=entries)
        assert "copying ./old" not in lab.up().ok().output
        assert (app.rows(), set_aside(lab, PHONE), starts(lab)[-1]) == (rows, copies, "newer")

    def test_a_killed_restore_hides_no_copy_and_can_be_given_up_or_finished(
        self, lab, stacks, tmp_path
    ):
        note, volume = f"{VOLUMES}/{stacks.each}_own/_data/note", data_of(stacks.notes)
        lab.on(PHONE, f"echo saved >{note}")
        saved, both = app.rows(), f"{stacks.notes} {stacks.each}"
        printed = run(lab, "backup", "--file", tmp_path / "backup", "--volumes", both)
        assert f"- the volume {data_of(stacks.old)}\n" in printed
        lab.on(PHONE, f"echo later >{note}")
        later = app.rows("later")
        restore = ("restore", tmp_path / "backup", "--volumes", both, "--yes")

        # This container keeps the restore waiting between the stop and the rename. It looks like a
        # task, because the restore refuses any other container before the stop.
        shown = "{{.Spec.TaskTemplate.ContainerSpec.Image}}"
        image = f"$(docker service inspect -f '{shown}' {stacks.each}_agent)"
        reader = f"--name reader --network none -v {volume}:/d:ro {image} sleep 600"
        lab.on(PHONE, f"docker run -d --label com.docker.swarm.service.name=reader {reader}")
        try:
            kill_after(lab, f"stopping {stacks.notes}_web", *restore)
        finally:
            lab.on(PHONE, "docker rm -f reader")
        assert re.search(rf"{volume}\.incomplete +{PHONE} .*incomplete copy", run(lab, "volumes"))
        run(lab, "delete-volume", f"{volume}.incomplete", "--yes")
        lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
        assert (app.rows(), run(lab, "exec", "agent", "cat", "/data/note")) == (later, "later\n")

        run(lab, *restore)
        assert (app.rows(), run(lab, "exec", "agent", "cat", "/data/note")) == (saved, "saved\n")
        assert "incomplete" not in run(lab, "volumes")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_a_service_waits_for_its_disk_after_a_reboot(self, lab, stacks):
        before = starts(lab)
        lab.lab("kill", PHONE).ok()
        lab.lab("start", PHONE).ok()
        errors = f"docker service ps --no-trunc --format '{{{{.Error}}}}' {stacks.album}_web"
        assert wait_for(lambda: ".cloudlet-disk" in lab.on(PHONE, f"{errors} 2>&1 || true"), 120)
        assert lab.on(PHONE, f"ls -A {DISK}") == ""
        lab.on(PHONE, PLUG_IN)
        assert wait_for(lambda: starts(lab) == [*before, "newer"], 60)
