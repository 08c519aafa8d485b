"""The seventh release's mirrors under today's code, through a restore and on a second computer."""

import os
import re
import shutil

import pytest
import yaml

from tests.support.compose_app import chosen
from tests.support.file_trees import write
from tests.support.lab import marker_stack, own_name, released, terminal
from tests.support.lab.harness import NAME, ROOT
from tests.support.lab.versioned_app import VOLUMES

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("folders")]

PHONE, STACK, PHOTOS = "phone-1", f"{NAME}-mirrors", 12
# The size of each folder's photos. A global service mounts the last folder.
FOLDERS = {"large": 100_000, "small": 10, "wiki": 10, "spread": 10}
RECEIPTS = ROOT / ".cloudlet/mirrors" / STACK


def photos(lab):
    count = f"for d in {' '.join(FOLDERS)}; do find app_dir-$d/_data -name '*.jpg' | wc -l; done"
    return [*map(int, lab.on(PHONE, f"cd {VOLUMES}; {count}").split())]


def run(lab, *words):
    output = lab.operations(*map(str, words)).ok().output
    print(output)
    return " ".join(output.split())


@pytest.fixture(scope="module")
def app(lab, tmp_path_factory):
    """The release has made a backup, and then removed one photo of each folder."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("seventh") / "code", released.SEVENTH)
    folder = lab.folder / "app"
    idle = {"image": "busybox:1", "init": True, "command": "sleep 1d"}
    spread = chosen("mirror", "./spread", read_only=True)
    services = {
        "web": idle | {"volumes": ["./large:/large:ro", "./small:/small:ro", "./wiki:/wiki"]},
        "edge": idle | {"volumes": [spread], "deploy": {"mode": "global"}},
    }
    write(folder, {"compose.yaml": yaml.safe_dump({"services": services}).encode()})
    for name, size in FOLDERS.items():
        media = {f"media/{number}.jpg": os.urandom(size) for number in range(PHOTOS + 1)}
        write(folder / name, {"index.html": b"one", **media})
    lab.configure(stacks={"app": {"compose": str(folder)}}, secrets=None)
    with marker_stack.editing(lab, "ssh") as ssh:
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    lab.lab_up()
    own_name.give(lab, STACK)
    with released.at_work(code):
        lab.up().ok()
        run(lab, "backup", "--file", lab.folder / "backup", "--yes")
        for name in FOLDERS:
            (folder / name / "media/0.jpg").unlink()
        lab.up().ok()
    yield folder
    shutil.rmtree(RECEIPTS, ignore_errors=True)


def test_the_upgrade_loses_no_file_and_restarts_no_task(lab, app):
    tasks = lab.tasks()
    assert "fetches them" not in run(lab, "up")
    assert (photos(lab), lab.tasks()) == ([12] * 4, tasks)


def test_neither_the_old_filler_nor_up_undoes_a_restore(lab, app):
    volumes = "app_dir-large,app_dir-small,app_dir-wiki"
    said = run(lab, "restore", lab.folder / "backup", "--volumes", volumes, "--yes")
    assert "app_dir-small keeps 1 file" in run(lab, "up", "--yes")
    assert photos(lab) == [13, 13, 13, 12]
    assert "small lacks 1 of 14 files" in said


def test_a_large_removal_is_counted_needs_a_yes_and_can_be_undone(lab, app):
    shutil.rmtree(app / "large/media")
    planned = run(lab, "preview")
    with terminal.running(lab.command("up"), lab.environment) as screen:
        assert "would lose 12 files" in screen.until("Type yes")
        assert photos(lab)[0] == 13
        screen.type("yes")
    assert photos(lab)[0] == 1
    (name,) = {*re.findall(r"app_dir-large\.files-\d+-\d+", run(lab, "volumes"))}
    run(lab, "restore", "--volumes", name)
    assert photos(lab)[0] == 13
    assert "puts them back" in " ".join(screen.screen.split())
    assert "./large has 1 file; 12 deleted, 1 kept" in planned


def test_a_clone_keeps_the_photos_until_it_fetches_or_removes_them(lab, app):
    shutil.rmtree(RECEIPTS)
    for name in FOLDERS:
        shutil.rmtree(app / name)
        write(app / name, {"index.html": b"two"})
    assert "app_dir-spread keeps 12 files" in run(lab, "up", "--yes")
    assert photos(lab) == [13, 13, 13, 12]
    pages = " ".join(f"{VOLUMES}/app_dir-{it}/_data/index.html" for it in FOLDERS)
    assert lab.on(PHONE, f"cat {pages}") == "two" * 4
    run(lab, "cp", "app_dir-small.kept:/", app / "small")
    assert "app_dir-small keeps" not in run(lab, "up", "--prune", "app_dir-wiki,app_dir-spread")
    assert photos(lab) == [13, 13, 0, 0]
