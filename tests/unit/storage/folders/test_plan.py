"""What `add` and the plan make of an existing installation, without a phone."""

import os
import shutil
import struct
import subprocess
from dataclasses import replace

import pytest
import yaml

from cloudlet.operations.configuration.add import add
from cloudlet.operations.errors import OperationError
from components.compose import ComposeError, DataFolder, load_compose
from components.storage.folders import source
from components.storage.folders.app_folder import AppFolder
from tests.support.catalogue_samples import FileLab
from tests.support.file_trees import write

LARGE = os.urandom(1_100_000)
SQLITE = b"SQLite format 3\0"


@pytest.fixture
def lab(tmp_path):
    return FileLab.at(tmp_path)


def added(lab, mounts, files=None, name="notes", volumes=None, other=(), **keys):
    """What `add` prints."""
    services = {"web": {"image": "web:1", "volumes": mounts, **keys}}
    services |= {"other": {"image": "web:1", "volumes": other}} if other else {}
    text = yaml.safe_dump({"services": services, "volumes": volumes or {}})
    write(lab.root / name, {"compose.yaml": text.encode(), **(files or {})})
    lines = []
    add(lab, [lab.root / name], "", lab.root, lines.append, yes=True)
    return "\n".join(lines)


def imports(lab):
    return {it.path: it for it in lab.stacks().specs["notes"].data_folders if it.source}


@pytest.mark.parametrize(
    "files",
    [
        {"data/film": LARGE},
        {"data/film": LARGE * 5},
        {"data/app.db-wal": b"rows"},
        {"data/film": LARGE, "data/line\nbreak": b""},
        {f"data/{number}": b"" for number in range(2001)},
    ],
    ids=["large", "above the limit of a compose file", "journal", "odd name", "many"],
)
def test_data_that_no_config_takes_is_imported(lab, files):
    printed = added(lab, ["./data:/data"], files)
    assert "copies only once" in printed
    assert "./data into notes_dir-data" in printed
    assert imports(lab)["./data"].source == str(lab.root / "notes/data")


@pytest.mark.parametrize("keys", [{}, {"user": "33:33"}])
@pytest.mark.parametrize("mounts", [["./data:/d"], ["./data:/d", "./data/films:/films"]])
def test_a_computer_without_the_data_deploys_the_same_services(lab, mounts, keys):
    added(lab, mounts, {"data/films/one": LARGE}, **keys)
    with_data = lab.stacks().specs["notes"]
    shutil.rmtree(lab.root / "notes/data")
    without = lab.stacks().specs["notes"]
    assert (with_data.services, with_data.configs) == (without.services, without.configs)


def test_small_data_is_imported_so_that_its_folder_may_go(lab):
    files = {"db/app.db": SQLITE, "conf/a": b"a", "data/note": b"1", "data/.htaccess": b"deny"}
    added(lab, ["./db:/db", "./conf:/conf", "./data:/d"], files)
    assert [*lab.stacks().specs["notes"].configs] == ["dir-conf"]
    assert lab.written["stacks"]["notes"]["imports"] == ["./data", "./db"]


def test_merged_warnings_about_absolute_folders_have_no_stray_word(lab):
    added(lab, ["/music:/music:ro", "/films:/films:ro"])
    (warning,) = [line for line in lab.stacks().warnings if "Likewise" in line]
    assert "(/music, `make cp " in warning


def test_the_size_limit_of_compose_files_does_not_apply_to_mounted_files(lab):
    """The database and the log compress so well that they fit into a config."""
    files = {"db/app.db": SQLITE + bytes(5_000_000), "log": bytes(5_000_000), "film": LARGE * 5}
    added(lab, ["./db:/db:ro", "./log:/log"], files)
    assert not imports(lab)
    services = {"web": {"image": "web:1", "volumes": ["./db:/db", "./film:/film"]}}
    (lab.root / "notes/compose.yaml").write_text(yaml.safe_dump({"services": services}))
    assert imports(lab).keys() == {"./db", "./film"}


def test_a_folder_is_imported_without_the_volumes_inside_it(lab):
    files = {"data/one": LARGE, "data/db/PG_VERSION": b"16"}
    printed = added(lab, ["./data:/d"], files, other=["./data/db:/db"])
    assert [*source.survey(imports(lab)["./data"]).files] == ["", "one"]
    assert "./data/db has the files of PostgreSQL" in printed
    assert "no hard link or rename can cross /d/db" in printed


def test_a_large_file_stays_in_its_volume_if_an_empty_one_takes_its_place(lab):
    assert "put an empty file" in added(lab, ["./app.db:/app.db"], {"app.db": LARGE})
    assert imports(lab)["./app.db"].is_file
    before = lab.stacks().specs["notes"].services["web"].mounts
    write(lab.root / "notes", {"app.db": b""})
    (after,) = lab.stacks().specs["notes"].services["web"].mounts
    assert before == (replace(after, volume_no_copy=False),)


@pytest.mark.parametrize(("keys", "volume"), [({}, "notes_data"), ({"name": "own"}, "own")])
def test_a_named_volume_starts_with_the_folder_that_it_names(lab, keys, volume):
    volumes = {"data": {"x-cloudlet-import": "../old", **keys}}
    assert "no files on this computer" in added(lab, ["data:/d"], volumes=volumes)
    assert "../old has no files" in "".join(lab.stacks().specs["notes"].warnings)
    write(lab.root, {"old/small": b"1"})
    found = imports(lab)["../old"]
    assert (found.volume, found.source, found.is_required) == (volume, str(lab.root / "old"), True)


@pytest.mark.parametrize(
    ("path", "words"),
    [("~/old", "an absolute one"), ("compose.yaml", "is a file"), ("..", "the lab's own files")],
)
def test_a_wrong_folder_to_import_is_a_mistake(lab, path, words):
    with pytest.raises(OperationError, match=words):
        added(lab, ["data:/d"], volumes={"data": {"x-cloudlet-import": path}})


@pytest.mark.parametrize("value", [True, ["./old"], {"from": "./old"}])
def test_an_import_without_a_path_gets_one_error_with_an_example(lab, value):
    with pytest.raises(OperationError, match=r"as in \./old") as raised:
        added(lab, ["data:/d"], volumes={"data": {"x-cloudlet-import": value}})
    assert str(raised.value).count("x-cloudlet-import") == 1


@pytest.mark.parametrize("key", ["x-cloudlet-imports", "x-cloudlet_import", "x-cloudet-import"])
def test_a_misspelt_import_is_not_dropped_in_silence(lab, key):
    printed = added(lab, ["data:/d"], volumes={"data": {key: "./old", "x-backup": "${UNSET:?}"}})
    assert f"volumes.data.{key}: cloudlet ignores this key; write x-cloudlet-import" in printed
    assert "x-backup" not in printed


@pytest.mark.parametrize("in_mount", [False, True])
def test_an_import_at_a_service_is_not_dropped_in_silence(lab, in_mount):
    key, mount = {"x-cloudlet-import": "./old"}, {"type": "volume", "source": "d", "target": "/d"}
    mounts, keys = ([mount | key], {}) if in_mount else ([mount], key)
    printed = added(lab, mounts, volumes={"d": {}}, **keys)
    assert printed.count("write it at the volume, under the top-level key volumes") == 1


def test_a_program_that_imports_nothing_gets_an_error_and_no_empty_volume(lab):
    added(lab, ["./data:/d"], {"data/one": LARGE})
    disk = AppFolder(lab.root / "notes", lab.root)
    with pytest.raises(ComposeError, match="only a stack in a lab's file imports"):
        load_compose(["compose.yaml"], stack="notes", variables={}, disk=disk)


def test_a_file_that_the_user_cannot_read_stops_add(lab, monkeypatch):
    # Root may read everything, and may run this test.
    monkeypatch.setattr(os, "access", lambda path, _mode: not str(path).endswith("key"))
    before = lab.written
    with pytest.raises(OperationError, match=r"cannot read notes/data/key; `sudo setfacl"):
        added(lab, ["./data:/d"], {"data/a.rdb": b"1", "data/key": b"k"})
    assert lab.written == before


def test_the_advised_setfacl_does_not_open_a_private_key_to_its_group(tmp_path, monkeypatch):
    write(tmp_path, {"key": b"k"})
    (tmp_path / "key").chmod(0o640)
    entries = [(1, 6, 0), (2, 4, 1000), (4, 0, 0), (16, 4, 0), (32, 0, 0)]
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *it) for it in entries)
    monkeypatch.setattr(os, "getxattr", lambda *_: acl, raising=False)
    folder = DataFolder(volume="v", path=".", source=str(tmp_path))
    assert source.survey(folder).files["key"].mode == 0o100600


def test_files_that_lost_their_owners_on_the_way_get_the_services_user(lab):
    added(lab, ["./data:/d"], {"data/one": LARGE}, environment={"PUID": "911", "PGID": "912"})
    found = source.survey(imports(lab)["./data"]).files.values()
    assert {(it.uid, it.gid) for it in found} == {(911, 912)}


@pytest.mark.integration
def test_add_makes_git_ignore_the_data(lab):
    subprocess.run(["git", "init", "-q", lab.root], check=True)
    printed = added(lab, ["./data:/d"], {"data/one": LARGE})
    assert "git now ignores notes/data" in printed
    assert "git does not ignore" not in printed
    assert "./data" in imports(lab)
    (lab.root / "notes/.gitignore").unlink()
    advice = "1 MB of data that git does not ignore; write /data into notes/.gitignore"
    assert any(advice in line for line in lab.stacks().warnings)


@pytest.mark.parametrize("path", ["/mnt/usb/photos", "~/photos"])
def test_a_path_of_the_old_server_gets_a_warning_with_the_long_form(lab, path):
    assert "create_host_path: false" in added(lab, [f"{path}:/p"])


@pytest.mark.parametrize(
    ("first", "second"), [("/srv/in", "/srv/in"), ("../in", "../in"), ("/srv/in", "/srv/in/new")]
)
def test_two_stacks_with_one_folder_get_a_warning_whose_remedy_works(lab, first, second):
    added(lab, [f"{first}:/in"], name="scanner")
    volume = lab.stacks().specs["scanner"].data_folders[0].volume
    printed = added(lab, [f"{second}:/in:ro"])
    assert f"{second} is also mounted by the stack scanner" in printed
    assert f"`name: {volume}` and `external: true` in notes" in printed
    added(lab, ["inbox:/in:ro"], volumes={"inbox": {"name": volume, "external": True}})
    assert not [line for line in lab.stacks().warnings if "also mounted" in line]


@pytest.mark.parametrize("mount", ["..:/d", "..:/d:ro"])
def test_the_labs_own_folder_is_not_mirrored(lab, mount):
    (lab.root / "Pulumi.yaml").write_text("name: cloudlet")
    with pytest.raises(OperationError, match="the lab's own files"):
        added(lab, [mount], {"photo": LARGE})
