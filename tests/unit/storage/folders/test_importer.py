"""The first import over SSH, with the real scripts in a phone's shell."""

import contextlib
import math
import os
import shutil
import tracemalloc
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from cloudlet.operations.volumes import incomplete
from components.compose import DataFolder
from components.remote.ssh import connect
from components.storage.folders import first_copy, importer, staging
from components.storage.folders.receipts import Receipts
from components.storage.volumes import replacing
from tests.support import ssh_server
from tests.support.file_trees import awkward, facts, write
from tests.support.volume_phone import with_volumes
from tests.support.wired_phone import WiredPhone

pytestmark = pytest.mark.integration
SONGS = {f"album/{number}": os.urandom(100_000) for number in range(10)}


class Lab(WiredPhone):
    def up(self, source, *, deployed=False, home="phone-7", **more):
        """The ruling. ``said`` then has the printed lines."""
        mounts = [{"Source": "music"}] if deployed else []
        services = [{"Spec": {"TaskTemplate": {"ContainerSpec": {"Mounts": mounts}}}}]
        manager = SimpleNamespace(get=lambda _path: services)
        self.said, self.moved = [], 0
        own = importer.Importer(
            {"phone-7": self.host},
            partial(contextlib.nullcontext, manager),
            {"music": [home]},
            Receipts(self.phone.state, "lab"),
            echo=self.said.append,
            show=self.said.append,
        )
        folder = DataFolder(volume="music", path="./data", source=str(source))
        return own.bring("app", [replace(folder, **more)])

    def interrupted(self, source, after):
        self.limit = after
        assert "copies what is still missing" in self.up(source).refusal
        assert self.has_ended()
        self.limit = math.inf


@pytest.fixture
def lab(phone, tmp_path, monkeypatch):
    with_volumes(phone, monkeypatch)
    monkeypatch.setattr(first_copy, "connect", lambda host: connect(host, ssh_server.PASSWORD))
    monkeypatch.setattr(importer.in_swarm, "homes", lambda _manager: {})
    monkeypatch.setattr(importer.in_swarm, "phones_down", lambda _manager: set())
    monkeypatch.setattr(staging, "BATCH_BYTES", 200_000)
    with Lab(phone).served(tmp_path) as made:
        yield made


@pytest.fixture
def data(tmp_path):
    write(tmp_path / "data", SONGS)
    return tmp_path / "data"


def test_the_volume_gets_names_modes_times_and_links_and_keeps_its_image_record(lab, data, request):
    write(awkward(data), {os.fsdecode(b"latin \xe4/\xff"): b"old", ".git/HEAD": b"main"})
    (data / "outside").symlink_to("/usr/share/../lib")
    (data / "twin").hardlink_to(data / "album/3")
    # BusyBox's tar restores a whole mode only for root, which a phone's steps are.
    is_limited = os.getuid() and request.node.callspec.params["phone"] == "busybox"
    (data / "empty").chmod(0o710 if is_limited else 0o2770)
    mode = 0o755 if is_limited else 0o750
    data.chmod(mode)
    os.utime(data / "album", (5000, 5000))
    owner = (os.getuid() or 70, os.getgid() or 71)
    os.chown(data / "album/5", *owner)
    os.mkfifo(data / "pipe")
    (lab.volume.parent / "cloudlet.images").write_text('{"services":{"app:2":{}}}')
    assert not lab.up(data).refusal
    (data / "pipe").unlink()
    assert facts(lab.volume) == facts(data)
    assert (lab.volume / "twin").samefile(lab.volume / "album/3")
    assert (lab.volume.stat().st_mode, (lab.volume / "album").stat().st_mtime) == (
        0o40000 | mode,
        5000,
    )
    assert (lab.volume / "album/5").stat()[4:6] == owner
    assert "app:2" in (lab.volume.parent / "cloudlet.images").read_text()
    assert lab.beside() == ["_data", "cloudlet.images", "cloudlet.imported"]
    assert lab.said[0].startswith("app: copying ./data to phone-7: 0 bytes of 2.1 MB")


def test_an_interrupted_copy_leaves_the_volume_empty_and_the_next_up_sends_the_rest(lab, data):
    lab.interrupted(data, 750_000)
    assert not facts(lab.volume)
    assert [it.name for it in incomplete.find({"phone-7": lab.host})] == ["music.incomplete"]
    assert not lab.up(data).refusal
    assert facts(lab.volume) == facts(data)
    assert lab.moved < 550_000


def test_what_changed_between_two_attempts_arrives_as_it_is_now(lab, data):
    write(data, {"a.db-wal": b"old rows", "a/folder/file": b"x", "a/file": b"x"})
    lab.interrupted(data, 750_000)
    (data / "a.db-wal").unlink()
    shutil.rmtree(data / "a")
    write(data, {"album/0": os.urandom(100_000), "a/folder": b"y", "a/file/inner": b"y"})
    assert not lab.up(data).refusal
    assert facts(lab.volume) == facts(data)


def test_a_kill_just_before_the_rename_sends_no_file_again(lab, data):
    (lab.phone.state / "users").write_text("somebody")
    assert "still in use" in lab.up(data).refusal
    (lab.phone.state / "users").unlink()
    assert "still waits" in lab.up("").refusal
    assert not lab.up(data).refusal
    assert (facts(lab.volume), lab.moved < 100_000) == (facts(data), True)


def test_a_computer_without_the_files_starts_no_service_until_the_import_is_given_up(lab, data):
    assert not lab.up("").refusal
    assert "x-cloudlet-import" in lab.up("", is_required=True).refusal
    lab.interrupted(data, 300_000)
    assert "delete-volume VOLUME=music.incomplete" in lab.up("").refusal
    replacing.abandon(lab.host, "music", print)
    assert not lab.up("").refusal


def test_a_volume_is_filled_once_even_if_its_service_empties_it(lab, data):
    lab.up(data)
    shutil.rmtree(lab.volume / "album")
    for ruling in (lab.up(data), lab.up("", is_required=True)):
        assert (ruling.refusal, ruling.warnings, facts(lab.volume)) == ("", [], {})


@pytest.mark.parametrize(("files", "deployed"), [({"rows": b"newer"}, False), ({}, True)])
def test_a_volume_with_data_or_a_service_stays_as_it_is(lab, data, files, deployed):
    write(lab.volume, files)
    before = facts(lab.volume)
    ruling = lab.up(data, deployed=deployed)
    assert (ruling.refusal, facts(lab.volume), lab.set_aside()) == ("", before, [])
    assert "does not copy ./data" in ruling.warnings[0]


def test_a_home_that_is_away_holds_back_only_services_that_never_ran(lab, data):
    assert "no phone serves music" in lab.up(data, home="phone-8").refusal
    assert not lab.up(data, home="phone-8", deployed=True).refusal


def test_an_installation_that_still_writes_is_not_imported(lab, data):
    lab.before_put = lambda: write(data, {"album/0": os.urandom(100_000)})
    assert "docker compose stop" in lab.up(data).refusal
    assert not facts(lab.volume)


def test_a_full_phone_gets_no_file(lab, data, monkeypatch):
    monkeypatch.setattr(replacing, "SPARE_MB", 2**30)
    assert "phone-7 has only" in lab.up(data).refusal
    assert lab.moved < 50_000


def test_a_single_file_comes_alone_and_an_inner_volume_is_left_out(lab, data):
    assert not lab.up(data / "album/1", is_file=True).refusal
    assert [*facts(lab.volume)] == ["1"]
    shutil.rmtree(lab.volume.parent)
    lab.volume.mkdir(parents=True)
    write(data, {"rows": b"1"})
    assert not lab.up(data, left_out=frozenset({"album"})).refusal
    assert [*facts(lab.volume)] == ["rows"]


def test_a_large_file_is_never_in_memory(lab, data):
    with (data / "film").open("wb") as file:
        file.truncate(40 * 1024**2)
    tracemalloc.start()
    try:
        assert not lab.up(data).refusal
        assert tracemalloc.get_traced_memory()[1] < 15 * 1024**2
    finally:
        tracemalloc.stop()
