"""`cp` names the volume and the path for somebody who writes them as for `docker cp`."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.files import container_paths, copying, place
from cloudlet.operations.files.arguments import parse
from cloudlet.operations.services import running
from cloudlet.operations.volumes.delete import NoSuchVolumeError
from components.storage.files import on_phone
from components.storage.files.entries import FileEntry
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm


def find(_lab, request, _phone):
    if request.volume != "notes_data":
        raise NoSuchVolumeError("no such volume")
    return Mock(copy=Mock(users=()))


@pytest.fixture
def advice(monkeypatch, tmp_path):
    """Returns a function that runs `cp`, and returns the argument that its error suggests."""
    web = service("notes_web")
    inner = {"Source": "notes_cache", "Target": "/data/cache", "VolumeOptions": {"Subpath": "web"}}
    web["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [
        {"Type": "volume", "Source": "notes_data", "Target": "/data"},
        {"Type": "volume", **inner},
        {"Type": "tmpfs", "Target": "/data/tmp"},
        {"Type": "volume", "Source": "notes_dir-site.release", "Target": "/data/site"},
    ]
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([web], []))
    monkeypatch.setattr(place, "find", find)
    monkeypatch.setattr(copying, "connect", lambda _: nullcontext())
    monkeypatch.setattr(on_phone, "listing", lambda *_: SimpleNamespace(tree={}))

    def run(source, target):
        request = parse(source, target)
        with pytest.raises(OperationError) as refusal:
            copying.copy_files(lab(tmp_path, {"phone-1": "manager"}), request, "", print, yes=True)
        return str(refusal.value).partition("; write ")[2]

    return run


@pytest.mark.parametrize(
    ("source", "meant"),
    [
        ("notes_web:/data/a.txt", "notes_data:/a.txt"),
        ("notes_data:/data/a.txt", "notes_data:/a.txt"),
        ("notes_web:/data", "notes_data:/"),
        ("notes_web:/data/cache/b", "notes_cache:/web/b"),
        ("notes_web:/database", ""),
        ("notes_web:/data/tmp/c", ""),
        ("notes_web:/data/site/c", ""),
        ("notes_data:/b.txt", ""),
    ],
)
def test_a_path_of_the_container_gets_its_place_in_the_volume(advice, tmp_path, source, meant):
    assert advice(source, f"{tmp_path}/") == meant


@pytest.mark.parametrize(
    ("target", "meant"),
    [
        ("notes_web:/data/uploads/", "notes_data:/uploads/"),
        ("notes_web:/data/uploads", "notes_data:/uploads"),
        ("notes_web:/data/cache/", "notes_cache:/web/"),
        ("notes_web:/data/", "notes_data:/"),
    ],
)
def test_a_target_that_is_written_as_a_folder_stays_one(advice, tmp_path, target, meant):
    (photo := tmp_path / "photo.jpg").touch()
    assert advice(str(photo), target) == meant


def check(target, *present, **mount):
    spec = service("notes_web")["Spec"]
    own = {"Type": "volume", "Source": "notes_data", "Target": "/data"}
    spec["TaskTemplate"]["ContainerSpec"]["Mounts"] = [own | mount]
    tree = dict.fromkeys(("", *present), FileEntry())
    return container_paths.check_upload(parse("photo.jpg", target), [spec], tree)


@pytest.mark.parametrize(("path", "meant"), [("/data/", "/"), ("/data", "/"), ("/data/a/", "/a/")])
def test_an_upload_to_the_mount_point_gets_both_meanings_and_each_works(path, meant):
    with pytest.raises(OperationError) as refusal:
        check(f"notes_data:{path}")
    advised = [line.rpartition("write ")[2] for line in str(refusal.value).splitlines()]
    assert advised == [f"notes_data:{meant}", f"notes_data:.{path}"]
    assert [check(target) for target in advised] == ["", ""]


def test_an_upload_goes_into_a_folder_that_really_has_the_mount_points_name():
    assert "the volume's own folder /data" in check("notes_data:/data/", "data")
    assert not check("notes_data:/data/", VolumeOptions={"Subpath": "data"})
    assert not check("notes_data:/database/")
