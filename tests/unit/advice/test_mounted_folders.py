"""Follows the advice about imported, mirrored and released folders."""

import os
import re
import shutil
from contextlib import chdir, nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import patch

import pytest
import yaml

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.errors import OperationError
from cloudlet.operations.files import copying
from cloudlet.operations.phones import packages
from cloudlet.operations.volumes import homes, set_aside_files
from components.compose.folders.data_folders import KEEP_FILE
from components.compose.folders.filler import read_script
from components.project import run_options
from components.remote.ssh import PhoneError
from components.storage.folders import deployed_folders, last_deployment, mirror_undo, releases
from components.storage.folders.review import review
from tests.support import operations_samples
from tests.support.advised import advised, arguments
from tests.support.compose_app import LARGE, chosen
from tests.support.fake_phone import ONE_ROUND
from tests.support.file_trees import write
from tests.support.mirrored_app import files_in, on_phone
from tests.support.needed_programs import needed
from tests.unit.operations.phones.test_upgrade import Phones, with_swarm
from tests.unit.storage.folders.test_releases import ReleasedApp

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]
PHOTOS = {f"d/media/{number} a.jpg": b"photo %d" % number for number in range(12)}


@pytest.fixture
def app(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as made:
        hosts = {"phone-7": made.wired.host}
        lab = SimpleNamespace(stack=SimpleNamespace(name="lab"), host=hosts.get, swarm_id="")
        found = SimpleNamespace(answering=hosts, hosts=hosts)
        monkeypatch.setattr(prepare, "lab", lambda *_, **__: lab)
        monkeypatch.setattr(homes, "find_homes", lambda *_, **__: found)
        made.describe(chosen("mirror", "./d", read_only=True))
        made.write({"d/index": b"one", **PHOTOS})
        yield made


def follow(app, text, sentence, **answers):
    """Runs the advised command in the lab's folder. Returns the path of its last argument."""
    command, *words = arguments(*advised(text, sentence, **answers))
    (app.folder.parent / "Pulumi.yaml").touch()
    with chdir(app.folder.parent):
        assert cli.main([command, "--yes", *words]) == 0
    return app.folder.parent / words[-1]


def count(folder):
    return len(files_in(folder))


def test_files_are_fetched_instead_of_deleted(app):
    app.up()
    app.delete(*PHOTOS)
    follow(app, app.attempt(may_ask=True).question, "answer no; `` fetches them")
    assert (app.up(may_ask=True), app.is_equal(), count(app.volume())) == ("", True, 13)


def test_a_missing_mirror_is_fetched(app):
    app.up()
    shutil.rmtree(app.folder / "d")
    follow(app, "\n".join(app.plan().warnings), "`` fetches")
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 13)


def test_set_aside_files_are_put_back_and_deleted(app):
    app.up()
    app.delete(*PHOTOS)
    app.up(yes=True)
    assert (count(app.volume()), len(app.set_aside())) == (1, 12)
    (archive,) = set_aside_files.find({"phone-7": app.wired.host})
    follow(app, archive.note(), "`` puts them back")
    follow(app, archive.note(), "`` deletes them")
    assert (count(app.volume()), app.set_aside()) == (13, {})


def test_a_volume_in_use_gets_the_folder_and_keeps_its_own_files(app):
    app.describe(chosen("import", "./d"))
    write(app.volume(), {"upload": b"own"})
    follow(app, app.up(), "otherwise `` copies it")
    assert (count(app.volume()), count(app.volume() / "media")) == (14, 12)


def test_a_folder_that_was_missing_is_filled_later(app):
    app.describe("./e:/e:ro")
    warnings = "\n".join(app.plan().warnings)
    app.up()
    follow(app, warnings, "`` copies files into the volume", folder=app.folder / "d")
    app.up(yes=True)
    assert count(app.volume("e")) == 13


def test_half_an_import_is_given_up(app):
    app.describe(chosen("import", "./d"))
    app.write({"d/z": LARGE})
    assert app.attempt(limit=500_000).refusal
    assert [*app.volume().parent.rglob("*.jpg")]
    shutil.rmtree(app.folder / "d")
    follow(app, app.attempt().refusal, "to start without them, run ``")
    assert not [*app.volume().parent.rglob("*.jpg")]
    app.up()
    assert count(app.volume()) == 0


def release(app, released):
    """Deploys a version, and runs its filler once. Returns its files' number, and the warnings."""
    spec = released.up()
    (folder,) = spec.data_folders
    parts, volume = app.folder.with_name("parts"), app.volume("src.release")
    write(parts, {key: it.data for key, it in spec.configs.items()})
    volume.mkdir(parents=True, exist_ok=True)
    script = "sync() { :; }\n" + ONE_ROUND + read_script("keep_release.sh")
    done = app.wired.phone.sh(script, str(volume), str(parts), folder.mark, str(os.getuid()))
    assert done.returncode == 0, done.stderr
    return count(volume / folder.mark), "\n".join(review({"app": spec}, app.folder).warnings)


@pytest.fixture
def released(app):
    made = ReleasedApp(app.folder)
    made.describe("./src:/src:ro")
    made.write({"src/main.py": b"1", "src/own/key": b"k"})
    assert release(app, made) == (2, "")
    return made


def test_a_file_that_a_version_removes_is_fetched(app, released):
    released.delete("src/own/key")
    files, warning = release(app, released)
    fetched = follow(app, warning, "`` fetches the old ones")
    assert (files, [it.read_bytes() for it in fetched.rglob("key")]) == (1, [b"k"])


def test_a_clone_fetches_what_a_version_keeps_and_loses_no_edit(app, released):
    released.clone_without("src/own/key")
    released.write({"src/main.py": b"2"})
    fetched = follow(app, release(app, released)[1], "`` fetches them")
    assert (count(fetched), files_in(app.folder / "src")) == (2, {"main.py": b"2"})


def test_a_missing_release_is_fetched(app, released):
    shutil.rmtree(app.folder / "src")
    follow(app, release(app, released)[1], "`` fetches them")
    assert release(app, released) == (2, "")


def refusals(app, released, *, is_off=False):
    folders, hosts = released.plan().data_folders, {} if is_off else {"phone-7": app.wired.host}
    return "".join(
        deployed_folders.refusals(folders, hosts, released.receipts, {"app_dir-src": ["phone-7"]})
    )


def test_a_clone_without_a_state_adds_the_phones_files(app, released):
    released.clone_without("src/own/key")
    released.forget()
    fetched = follow(app, refusals(app, released), "fetch them with `` and add them to the folder")
    shutil.copytree(fetched, app.folder / "src", dirs_exist_ok=True)
    assert (refusals(app, released), release(app, released)) == ("", (2, ""))


@pytest.mark.parametrize("is_off", [False, True])
def test_a_clone_without_a_state_deploys_only_its_own_files(app, released, monkeypatch, is_off):
    released.clone_without("src/own/key")
    released.forget()
    (line,) = advised(refusals(app, released, is_off=is_off), "`` deploys (?:without|only)")
    command, _, _, option, volume = arguments(line)
    assert (command, option) == ("up", "--prune")
    monkeypatch.setenv(run_options.PRUNE, volume)
    assert (refusals(app, released, is_off=is_off), release(app, released)[0]) == ("", 1)
    assert [it.read_bytes() for it in app.volume("src.release").rglob("key")] == [b"k"]


def test_a_clone_keeps_the_files_of_a_mirror_whose_phone_was_off(app):
    clone = ReleasedApp(app.folder)
    clone.describe("./src:/src:ro")
    clone.write({"src/main.py": b"1"})
    write(app.volume("src"), {"main.py": b"1", "key": b"k"})
    assert "switch it on" in refusals(app, clone, is_off=True)
    role = re.search(r"write x-cloudlet-role: (\w+) at its mount", refusals(app, clone))[1]
    app.describe(chosen(role, "./src", read_only=True))
    app.up(yes=True)
    assert files_in(app.volume("src")) == {"main.py": b"1", "key": b"k"}


def test_a_partly_restored_folder_is_mirrored_again_without_its_marker(app):
    app.up()
    app.delete(*PHOTOS)
    app.write({f"d/{KEEP_FILE}": b"partial"})
    follow(app, warnings := "\n".join(app.plan().warnings), "`` fetches them")
    app.delete(re.search(r"Then delete (\S+)", warnings)[1])
    app.write({"d/new": b"new"})
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 14)


def test_a_mirror_fits_once_its_set_aside_files_are_deleted(app):
    app.up()
    app.delete(*PHOTOS)
    app.up(yes=True)
    is_full = f"[ \"$3\" = '%a %S' ] && find {app.volume().parent} -name '*.jpg' | grep -q ."
    app.wired.phone.program("stat", f'{is_full} && echo 1 4096 || {needed("busybox")} stat "$@"')
    app.write({"d/z": LARGE})
    (line,) = advised(app.attempt().refusal, "`` lists set-aside files to delete")
    assert (arguments(line)[0], len(app.set_aside())) == ("volumes", 12)
    (archive,) = set_aside_files.find({"phone-7": app.wired.host})
    follow(app, archive.note(), "`` deletes them")
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 2)


@pytest.mark.parametrize("logo", [b"1", LARGE], ids=["small", "large"])
def test_an_edit_that_a_failed_rollout_has_left_is_undone_by_hand(app, logo):
    app.describe(chosen("mirror", "./d"))
    app.write({"d/main.py": b"good", "d/logo.png": logo})
    app.up()
    write(app.volume(), {"upload": b"own"})
    before, last = files_in(app.volume()), app.last
    app.write({"d/main.py": b"typo", "d/broken.conf": b"x"})
    app.up()
    (text,) = mirror_undo.undo(last_deployment.storage_of(app.deployed, "web", {}, app.edits), {})
    assert arguments(*advised(text, "undo your edit, and run ``"))[0] == "up"
    # Pulumi keeps the old inputs of a rollout that has failed.
    app.last = last
    app.write({"d/main.py": b"good"})
    app.delete("d/broken.conf")
    app.up()
    assert files_in(app.volume()) == before


def break_program(app, program, words="*", fault="exit 1"):
    """Runs ``fault`` first if the arguments fit ``words``. Returns the repair."""
    phone = app.wired.phone
    real = f'exec {needed("busybox")} {program} "$@"'
    phone.program(program, f"case $* in {words}) {fault} ;; esac; {real}")
    return phone.place_of(program).unlink


@pytest.mark.parametrize(
    ("program", "words", "fault", "advice"),
    [
        ("tar", "*-cf*", "exit 1", "cannot be read; run the command again"),
        ("sha256sum", "''", "[ ! -e index ] || exit 1", "cannot be read; run the command again"),
        ("mv", "-n*", "exit 1", "taken that name meanwhile; run the command again"),
        ("rm", "*.jpg", "exit 1", "during the copy; run the command again"),
        ("chmod", "*' .'", "exit 1", "during the copy; run the command again"),
        ("ln", "*'7 a.jpg'", "exit 1", "none was changed; check that the disk is not full"),
        ("stat", "*'%a %S'*", "exec echo 1 4096", "raise the stack's failoverSize"),
    ],
)
def test_a_mirror_that_has_failed_halfway_is_completed(app, program, words, fault, advice):
    app.write({"d/z": LARGE})
    app.up()
    (app.volume() / "media").chmod(0o700)
    app.delete(*sorted(PHOTOS)[1:])
    app.write({"d/index": b"two", "d/new": b"new"})
    repair = break_program(app, program, words, fault)
    assert advice in app.attempt(yes=True).refusal
    repair()
    app.up(yes=True)
    assert (app.is_equal(), count(app.volume()), len(app.set_aside())) == (True, 4, 12)


@pytest.mark.parametrize(
    ("program", "advice"),
    [("tar", "check that the phone's disk is not full"), ("ls", "check the phone's disk")],
)
def test_an_import_is_completed_once_the_disk_works_again(app, program, advice):
    app.describe(chosen("import", "./d"))
    repair = break_program(app, program)
    assert advice in app.attempt().refusal
    repair()
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 13)


UPLOAD = "`make cp FROM=app/d TO=app_dir-d:/`"


@pytest.mark.parametrize(
    ("folder", "reason"), [("", "does not serve the volume"), ("media", "replaced a folder")]
)
def test_a_copy_whose_target_has_vanished_is_repeated(app, folder, reason):
    write(app.volume(), {"media/upload": b"own"})
    target, away = app.volume() / folder, app.folder.with_name("away")
    app.wired.before_put = lambda: (target.rename(away), target.touch())
    with pytest.raises((OperationError, PhoneError), match=f"{reason} .*; run the command again"):
        app.follow(UPLOAD, "cp")
    app.wired.before_put = lambda: None
    target.unlink()
    away.rename(target)
    app.follow(UPLOAD, "cp")
    assert files_in(app.volume()) == files_in(app.folder / "d") | {"media/upload": b"own"}


@pytest.mark.parametrize(
    ("store", "advice"),
    [("", "make room"), ("app", r"raise stacks\.app\.failoverSize and run `\w+ up`")],
)
def test_files_are_copied_once_the_phone_has_room(app, store, advice, monkeypatch):
    """Only `up` enlarges a store."""
    write(app.volume(), {"upload": b"own"})
    place = copying.place.find()
    place = replace(place, copy=replace(place.copy, stack=store))
    monkeypatch.setattr(copying.place, "find", lambda *_: place)
    make_room = break_program(app, "stat", "*'%a %S'*", "exec echo 1 4096")
    with pytest.raises(OperationError, match=advice):
        app.follow(UPLOAD, "cp")
    assert count(app.volume()) == 1
    make_room()
    app.follow(UPLOAD, "cp")
    assert count(app.volume()) == 14


@pytest.mark.parametrize("command", ["cp", "restore"])
def test_files_come_back_once_this_computer_has_room(app, command):
    app.up()
    app.delete(*PHOTOS)
    text, target = app.attempt(may_ask=True).question, app.folder / "d"
    if command == "restore":
        app.up(yes=True)
        text, target = "\n".join(app.said), app.volume()
    with (
        patch.object(shutil, "disk_usage", return_value=SimpleNamespace(free=10_000)),
        pytest.raises(OperationError, match="; make room"),
    ):
        app.follow(text, command)
    assert count(target) == 1
    app.follow(text, command)
    assert count(target) == 13


@pytest.mark.parametrize("role", ["", "mirror", "import"])
def test_a_misspelt_folder_is_corrected(app, role):
    def describe(path):
        app.describe(chosen(role, path) | {"target": "/d"} if role else f"{path}:/d:ro")
        return "\n".join(app.plan().warnings)

    app.write({"d/film.mp4": LARGE * 8})
    assert "correct the path" in describe("./e")
    app.attempt()
    assert describe("./d") == ""
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 14)


def test_an_old_docker_gets_a_mirror_in_place_of_a_release(app):
    app.describe(chosen("release", "./d", read_only=True))
    engine = {"Hostname": "phone-7", "Engine": {"EngineVersion": "25.0.5"}}
    node = {"ID": "7", "Spec": {"Labels": {}}, "Description": engine}
    refusal = releases.old_engines(app.plan().data_folders, [node])
    role = re.search(r"write x-cloudlet-role: (\w+) at each mount", refusal)[1]
    app.describe(chosen(role, "./d", read_only=True))
    assert (app.up(), app.is_equal(), count(app.volume())) == ("", True, 13)


APK_WITH_NEW_DOCKER = """
case $* in
update*) echo "v3.19 [https://mirror.example/main]" ;;
"upgrade --simulate") echo "(1/1) Upgrading docker-engine (25.0.5-r1 -> 26.1.0-r0)" ;;
upgrade*) printf 26.1.0 >"$STATE/engine" ;;
esac
"""


def test_an_old_docker_gets_the_release_after_an_upgrade(app, phone, tmp_path, monkeypatch):
    swarm = with_swarm(Phones(tmp_path), monkeypatch)
    swarm.lab = operations_samples.lab(tmp_path, {"phone-1": "manager"})
    monkeypatch.setattr(prepare, "lab", lambda *_, **__: swarm.lab)
    monkeypatch.setattr(packages, "connect", nullcontext)
    monkeypatch.setattr(packages, "run_script", lambda _, *words: phone.succeeds(*words))
    monkeypatch.setattr(packages, "POLL_SECONDS", 0.05)
    phone.program("apk", APK_WITH_NEW_DOCKER)
    (version := phone.state / "engine").write_text("25.0.5")
    code = ReleasedApp(app.folder)
    code.describe("./src:/src:ro")
    code.write({"src/main.py": b"1", "src/util.py": b"2"})

    def refusal():
        about = {"Engine": {"EngineVersion": version.read_text()}}
        engine = SimpleNamespace(get=lambda _: [{"ID": "1", "Spec": {}, "Description": about}])
        folders = code.plan().data_folders
        return releases.check(folders, {}, lambda: nullcontext(engine), code.receipts)

    assert cli.main(arguments(*advised(refusal(), "need 26.1; run ``"))) == 0
    assert (refusal(), release(app, code)) == ("", (2, ""))


def test_a_servers_folder_that_is_moved_away_leaves_an_empty_volume_for_its_dump(app):
    app.describe("./db:/var/lib/postgresql/data")
    app.write({"db/PG_VERSION": b"16", "db/base/1": b"rows"})
    warnings = review({"app": app.plan()}, app.folder).warnings
    assert "move the folder away, and import a dump" in "".join(warnings)
    away = (app.folder / "db").rename(app.folder.with_name("old"))
    assert (app.up(), count(app.volume("db")), count(away)) == ("", 0, 2)


def test_a_servers_folder_that_is_imported_gives_way_to_one_with_a_new_name(app):
    app.describe("./db:/var/lib/postgresql/data")
    app.write({"db/PG_VERSION": b"16", "db/base/1": b"rows"})
    app.up()
    assert "mount one with a new name" in "".join(review({"app": app.plan()}, app.folder).warnings)
    (app.folder / "db").rename(app.folder.with_name("old"))
    app.describe("./new:/var/lib/postgresql/data")
    assert (app.up(), count(app.volume("new")), count(app.volume("db"))) == ("", 0, 2)


def test_the_import_of_a_named_volume_is_corrected_and_then_removed(app):
    def describe(path):
        web = {"image": "web:1", "volumes": ["dir-d:/d"]}
        volumes = {"dir-d": {"x-cloudlet-import": path} if path else {}}
        text = yaml.safe_dump({"services": {"web": web}, "volumes": volumes})
        app.write({"compose.yaml": text.encode()})
        return "\n".join(app.plan().warnings)

    assert "correct the path" in describe("./e")
    assert (describe("./d"), app.up(), count(app.volume())) == ("", "", 13)
    shutil.rmtree(app.folder / "d")
    assert "remove this key if the import is done" in describe("./d")
    assert (describe(""), app.up(), count(app.volume())) == ("", "", 13)
