"""A volume has all of its old files or all of its new ones, and the old ones are never lost."""

import base64
import itertools
import shutil
import threading
from dataclasses import replace
from types import SimpleNamespace

import pytest

from cloudlet.operations.volumes import incomplete
from components.remote.ssh import PhoneError
from components.storage.updates import data
from components.storage.volumes import on_phones, replacing
from components.storage.volumes.replacing import NoRoomError, Room, VolumeReplacement
from tests.support import captures
from tests.support.fake_phone import wait_for
from tests.support.volume_phone import HOST, VOLUMES, listed, with_volumes

TARGET = VolumeReplacement(volume="data", stack="app", host=HOST, size=1, generation=500)
SOURCE = "data.moved-source"
OLD, NEW = ("old rows", "old images"), ("new rows", "new images")
MB = 1024**2


@pytest.fixture
def volumes(phone, monkeypatch):
    return fill(with_volumes(phone, monkeypatch))


def fill(phone):
    shutil.rmtree(phone.root / VOLUMES, ignore_errors=True)
    for name, (rows, images) in {"data": OLD, SOURCE: NEW}.items():
        phone.write(f"{VOLUMES}/{name}/_data/rows", rows)
        phone.write(f"{VOLUMES}/{name}/cloudlet.images", images)
    phone.write(f"{VOLUMES}/data/cloudlet.generation", "100")
    return phone.root / VOLUMES


def contents(folder):
    record = folder / "cloudlet.images"
    return (folder / "_data/rows").read_text(), record.read_text() if record.exists() else None


def stage():
    replacing.stage_copy(HOST, SOURCE, "data")


def run(target=TARGET, stage=stage, writers=None):
    said = []
    replacing.replace([target], stage, said.append, writers)
    return "\n".join(said)


def unfinished():
    return {copy.name: copy for copy in incomplete.find({HOST.name: HOST})}


@pytest.mark.parametrize("in_store", [False, True])
def test_the_old_files_are_set_aside_with_their_image_record(phone, volumes, in_store):
    if in_store:
        (volumes / "data/cloudlet.protected").touch()
    said = run()
    (kept,) = listed(phone).keys() - {"data", SOURCE}
    assert f"make restore VOLUMES={kept} PHONE=phone-1` puts it back" in said
    assert [contents(volumes / it) for it in ("data", kept, SOURCE)] == [NEW, OLD, NEW]
    assert int((volumes / "data/cloudlet.generation").read_text()) == (100 if in_store else 500)
    assert not unfinished()


def test_files_without_a_record_do_not_inherit_the_old_one(volumes):
    (volumes / SOURCE / "cloudlet.images").unlink()
    run()
    assert contents(volumes / "data") == (NEW[0], None)


@pytest.mark.parametrize("is_sealed", [False, True])
def test_a_phone_without_the_data_gets_it_with_a_generation(phone, volumes, is_sealed):
    shutil.rmtree(volumes / "data")
    if is_sealed:
        on_phones.run(HOST, on_phones.HOME, "seal", "data", "app")
    assert run() == ""
    assert (contents(volumes / "data"), listed(phone)["data"].generation) == (NEW, 500)


def test_a_clock_that_is_behind_does_not_lower_the_generation(phone, volumes):
    run(replace(TARGET, generation=7))
    assert listed(phone)["data"].generation > 100


@pytest.mark.slow
def test_a_kill_before_any_rename_loses_nothing_and_the_next_run_finishes(phone, volumes):
    countdown = phone.state / "countdown"
    for name in ("mv", "rmdir"):
        phone.program(
            name,
            f"left=$(cat {countdown}); echo $((left - 1)) >{countdown}\n"
            '[ "$left" -ne 0 ] || { kill -9 "$PPID"; exit 1; }\n'
            f'PATH=${{PATH#*:}} exec {name} "$@"',
        )
    seen = set()
    for moment in itertools.count():
        fill(phone)
        countdown.write_text(str(moment))
        try:
            run()
            break
        except PhoneError:
            found = {name: contents(volumes / name) for name in listed(phone)}
        seen.add(found["data"])
        assert {*found.values()} == {OLD, NEW}, moment
        assert found["data"] == NEW or listed(phone)["data"].generation == 100
        run()
        found = {name: contents(volumes / name) for name in listed(phone)}
        assert (found["data"], {*found.values()}) == (NEW, {OLD, NEW}), moment
        assert {it.name for it in volumes.iterdir()} == {*found, *unfinished()}
    assert seen == {OLD, NEW}


def test_services_run_until_the_new_files_are_complete(phone, volumes):
    users, started = phone.state / "users", []
    users.write_text("app_web.1")

    def stop():
        assert (volumes / "data/cloudlet.new/rows").exists()
        users.unlink()

    run(
        writers=SimpleNamespace(stop=stop, start=lambda: started.append(contents(volumes / "data")))
    )
    assert started == [NEW]


def test_a_volume_in_use_is_not_replaced_and_its_staged_files_can_be_deleted(phone, volumes):
    (phone.state / "users").write_text("somebody")
    with pytest.raises(PhoneError, match="data is still in use by somebody"):
        run()
    hosts = {HOST.name: HOST}
    assert incomplete.named(hosts, "data", "") == []
    (left,) = incomplete.named(hosts, "data.incomplete", "")
    incomplete.delete([left], hosts, print, yes=True)
    assert (contents(volumes / "data"), unfinished()) == (OLD, {})


def test_no_volume_changes_if_one_of_two_cannot(phone, volumes):
    phone.write(f"{VOLUMES}/files/_data/a", "")
    with pytest.raises(PhoneError, match="nothing was staged for files"):
        replacing.replace([TARGET, replace(TARGET, volume="files")], stage, print)
    assert contents(volumes / "data") == OLD


def test_a_failed_transfer_stops_no_service_and_frees_its_disk(volumes):
    def fails():
        stage()
        raise PhoneError("the connection broke")

    with pytest.raises(PhoneError, match="connection broke"):
        run(stage=fails, writers=SimpleNamespace(stop=pytest.fail))
    assert (contents(volumes / "data"), unfinished()) == (OLD, {})


def test_files_that_do_not_fit_are_refused_before_anything_happens(volumes):
    with pytest.raises(NoRoomError, match="phone-1 has only"):
        run(replace(TARGET, size=10**18), pytest.fail, SimpleNamespace(stop=pytest.fail))


@pytest.mark.parametrize(
    ("beside", "disk", "words"), [(90, 9000, "failoverSize"), (9000, 1000, "make room")]
)
def test_a_store_needs_room_for_the_new_files_and_the_disk_for_the_old(
    monkeypatch, beside, disk, words
):
    found = Room(used=500 * MB, beside=beside * MB, disk=disk * MB, is_in_store=True)
    monkeypatch.setattr(replacing, "room", lambda *_: found)
    one = replace(TARGET, size=50 * MB)
    replacing.check_room([one])
    with pytest.raises(NoRoomError, match=words):
        replacing.check_room([one, replace(one, volume="files")])


def test_what_a_failed_restore_of_an_older_release_left_is_set_aside(phone, volumes):
    phone.write(f"{VOLUMES}/data/cloudlet.old/rows", "newest rows")
    assert [*unfinished()] == ["data.incomplete"]
    said = run()
    kept = {contents(volumes / name)[0] for name in listed(phone) if f"as {name};" in said}
    assert kept == {"newest rows", OLD[0]}


def test_a_repeated_rollback_keeps_the_new_versions_data(phone, volumes):
    for _ in range(2):
        data.put_back(SOURCE, HOST, data.rolled_back("data", "app", HOST, "0"), print)
    found = {name: contents(volumes / name) for name in listed(phone)}
    assert found == {"data": NEW, SOURCE: NEW, "data.moved-19700101-000000": OLD}


def test_a_copy_under_way_is_listed_and_an_undo_ends_it(phone, volumes):
    slow = 'touch "$STATE/begun"; for _ in $(seq 300); do sleep 0.1; done; touch "$STATE/end"'
    phone.program("tar", f"case $1 in --version) echo GNU ;; -C) {slow} ;; esac")
    name = "data.moved-slow"
    words = data.SCRIPT, "keep", "data", name, "app", "before-update"
    copying = threading.Thread(target=phone.run, args=words)
    copying.start()
    assert wait_for((phone.state / "begun").exists)
    assert [*unfinished()] == [name]
    assert name not in listed(phone)
    data.drop(HOST, name)
    copying.join()
    assert not (phone.state / "end").exists()
    assert not (volumes / name).exists()


def test_the_image_record_stays_with_files_that_are_renamed(volumes):
    kept = on_phones.revive(HOST, SOURCE, "data", "app")
    assert [contents(volumes / it) for it in ("data", kept)] == [NEW, OLD]


def test_the_image_record_travels_beside_the_one_tar_of_a_backup_file(phone, volumes):
    owner, mode, _, images = phone.succeeds("volume.sh", "look", SOURCE).split()
    assert base64.b64decode(images).decode() == NEW[1]
    tar = phone.sh(f"tar -C {volumes / SOURCE}/_data -c .").stdout.encode()
    unpack = ("volume.sh", "unpack", "data", "app", owner, mode)
    run(stage=lambda: phone.takes(tar, *unpack, ENCODED_IMAGES=images))
    assert contents(volumes / "data") == NEW


@pytest.mark.parametrize("length", [512, 513])
def test_the_image_record_travels_with_the_changes(phone, volumes, length):
    (volumes / SOURCE / "cloudlet.images").write_text("x" * length)
    run(stage=lambda: captures.send(phone, SOURCE, "data"))
    assert contents(volumes / "data") == (NEW[0], "x" * length)
    assert [it.name for it in (volumes / "data/_data").iterdir()] == ["rows"]
