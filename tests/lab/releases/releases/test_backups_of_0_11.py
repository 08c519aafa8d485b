"""Each kind of backup that release 0.11.0 has made restores after the lab's upgrade."""

import pytest

from tests.support.lab import copies, released, small_swarm, versioned_app, volume_data
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import wait_for
from tests.support.lab.versioned_app import lock_file, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(2), pytest.mark.promise("last-release")]

HOME, KEEPER = "phone-1", "phone-2"
IMAGE = versioned_app.new_repository()
VOLUME = "notes_data"
PHOTOS = "for name in $(seq 25); do head -c 4000000 /dev/urandom >photo-$name; done"


def back_up(lab):
    copies.copy(lab, [(HOME, VOLUME)])


def stored_megabytes(lab):
    return int(lab.on(KEEPER, f"du -sm {copies.KEPT}/{VOLUME}").split()[0])


def restore(lab, *words):
    lab.operations("restore", *words, "--volumes", "notes", "--yes").ok()


@pytest.fixture(scope="module")
def upgraded(lab, tmp_path_factory):
    """Each backup has one row more than the one before."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("old") / "code", released.TWELFTH)
    app.provide(tmp_path_factory.mktemp("image"))
    stack = app.write_stack(lab, app.release(IMAGE, "1.0"), deploy=volume_data.pinned(HOME))
    roles = {HOME: "manager", KEEPER: "worker"}
    small_swarm.configure(
        lab, roles, stacks={"notes": stack}, lock=str(lock_file(lab)), backup={"every": "6h"}
    )
    with released.at_work(code):
        lab.up().ok()
        lab.on(HOME, f"cd {volume_data.VOLUMES}/{VOLUME}/_data && {PHOTOS}")
        app.rows("update")
        app.release(IMAGE, "1.1")
        update(lab, "notes", "--yes", "--seconds=1").ok()
        app.rows("file")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
        app.rows("schedule")
        back_up(lab)
    app.rows("latest")
    tasks = released.users_tasks(lab)
    lab.up().ok()
    assert released.users_tasks(lab) == tasks
    return lab


def test_a_file_comes_out_of_its_scheduled_backup(upgraded, tmp_path):
    upgraded.operations("cp", f"{VOLUME}:/photo-7", str(tmp_path), "--at", "0m").ok()
    assert [(it.name, it.stat().st_size) for it in tmp_path.iterdir()] == [("photo-7", 4_000_000)]


def test_a_repository_without_room_for_a_second_form_goes_on_in_its_own(upgraded):
    before, kept = stored_megabytes(upgraded), copies.KEPT
    upgraded.on(
        KEEPER,
        f"mv {kept} {kept}.large && mkdir {kept} && "
        f"mount -t tmpfs -o size={before + 250}m none {kept} && cp -a {kept}.large/. {kept}",
    )
    try:
        back_up(upgraded)
        assert stored_megabytes(upgraded) < before * 1.2
    finally:
        upgraded.on(KEEPER, f"umount {kept} && rmdir {kept} && mv {kept}.large {kept}")


def test_its_scheduled_backup_restores_and_its_repository_goes_on(upgraded):
    restore(upgraded)
    assert app.rows("new") == ["update", "file", "schedule", "new"]
    before = stored_megabytes(upgraded)
    back_up(upgraded)
    print(f"the repository has grown from {before} MB to {stored_megabytes(upgraded)} MB")
    app.rows("lost")
    restore(upgraded)
    assert app.rows() == ["update", "file", "schedule", "new"]


def test_its_backup_file_restores(upgraded):
    restore(upgraded, str(upgraded.folder / "backup"))
    assert app.rows() == ["update", "file"]


def test_its_update_can_be_undone_and_the_old_data_is_backed_up_at_once(upgraded):
    back_up(upgraded)
    update(upgraded, "notes", "--undo", "--yes").ok()
    assert (app.rows(), app.version()) == (["update"], "1.0")
    inode = f"stat -c %i {volume_data.VOLUMES}/{VOLUME}/_data"
    is_saved = f'[ "$({inode})" != "$(cat {copies.COPIES_DIR}/folders/{VOLUME})" ] || echo yes'
    assert wait_for(lambda: upgraded.on(HOME, is_saved), 60)
