"""Folders of code and settings belong to their services' release."""

import base64
import shutil
from unittest.mock import Mock

import pytest

from components.compose import ComposeError
from components.compose.folders.packing import unpack
from components.placement.pipeline import Ingress, place
from components.project import run_options
from components.remote.ssh import PhoneError
from components.services.readiness.filled_folders import read_only_advice
from components.services.specs.fingerprints import spec_digest
from components.state.stacks import DeployedService
from components.storage.folders import deployed_folders, last_deployment, releases
from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts
from components.storage.folders.review import review
from components.storage.volumes import on_phones
from tests.support.compose_app import LARGE, ComposeApp, chosen

MANY = {"deploy": {"replicas": 4}}
VOLUME = "app_dir-src.release"


class ReleasedApp(ComposeApp):
    def __init__(self, folder):
        super().__init__(folder)
        self.receipts = Receipts(folder.parent, "lab")
        self.state = []

    def plan(self):
        self.last = releases.with_history(self.last, self.receipts, lambda: self.state)
        return super().plan()

    def up(self):
        spec = self.remember(self.plan())
        (folder,) = spec.data_folders
        releases.record(folder, self.receipts)
        container = {
            "Mounts": [{"Source": folder.volume}],
            "Configs": [{"ConfigName": key} for key in spec.configs],
        }
        labels = spec.services[f"dir-src-{folder.mark}"].labels
        inputs = {"spec": {"Labels": labels, "TaskTemplate": {"ContainerSpec": container}}}
        self.state = [{"type": DeployedService.TYPES[0], "inputs": inputs}]
        for name, config in spec.configs.items():
            inputs = {"name": name, "data": base64.b64encode(config.data)}
            self.state.append(
                {"type": "docker:index/serviceConfig:ServiceConfig", "inputs": inputs}
            )
        return spec

    def clone_without(self, *names):
        shutil.rmtree(self.folder.parent / ".cloudlet")
        self.delete(*names)


@pytest.fixture
def app(tmp_path):
    made = ReleasedApp(tmp_path / "app")
    made.describe("./src:/src:ro")
    made.write({"src/main.py": b"1"})
    return made


def files(spec):
    found = unpack(b"".join(it.data for it in spec.configs.values()))
    return {name: it.data for name, it in found.items() if it.kind == "file"}


def role(spec):
    return spec.data_folders[0].role


@pytest.mark.parametrize(
    "mount",
    ["./src:/src:ro", chosen("release", "./src"), chosen("release", "./src", read_only=True)],
)
@pytest.mark.parametrize("picture", [b"1", LARGE], ids=["small", "large"])
def test_shared_code_pins_no_task_and_reaches_every_phone(app, mount, picture):
    app.describe(mount, **MANY)
    app.write({"src/logo.png": picture})
    spec = place({"app": app.plan()}, Ingress())["app"]
    web, filler = spec.services.values()
    assert (web.pinned_volumes, web.mounts[0].read_only) == ((), True)
    assert (filler.mode, filler.attachments, filler.guard_port) == ("global", (), 0)
    assert files(spec) == {"main.py": b"1", "logo.png": picture}


def test_an_edit_leaves_the_old_version_and_its_filler_for_a_rollback(app):
    old = app.up().services
    app.write({"src/main.py": b"typo"})
    new = app.up().services
    assert old["web"].mounts[0].volume_subpath != new["web"].mounts[0].volume_subpath
    assert old.keys() & new.keys() == {"web"}
    app.write({"src/main.py": b"1"})
    assert app.up().services == old


def test_a_release_becomes_writable_without_its_ro(app):
    app.up()
    app.describe("./src:/src")
    assert not app.plan().services["web"].mounts[0].read_only


def test_keys_reach_only_the_phones_that_may_run_their_service(app):
    app.describe("./src:/src:ro", deploy={"placement": {"constraints": ["node.role == manager"]}})
    web, filler = app.plan().services.values()
    assert filler.placement == web.placement


@pytest.mark.parametrize("first", ["./src:/src", chosen("mirror", "./src", read_only=True)])
def test_a_mirror_stays_one_with_ro_and_after_an_edit(app, first):
    app.describe(first)
    before = app.remember(app.plan())
    app.receipts.write(before.data_folders[0], Receipt(had={"main.py": ["0"]}))
    app.describe("./src:/src:ro")
    app.write({"src/main.py": b"2"})
    assert role(app.plan()) == "mirror"


def test_files_that_a_computer_never_had_stay_until_it_prunes_them(app, monkeypatch):
    app.write({"src/own/key": b"k"})
    (app.folder / "src/own/key").chmod(0o600)
    before = app.up()
    app.clone_without("src/own/key")
    (app.folder / "src/own").rmdir()
    assert app.up().services == before.services
    app.write({"src/main.py": b"2"})
    assert files(spec := app.up()) == {"main.py": b"2", "own/key": b"k"}
    assert VOLUME in releases.kept_warning(spec.data_folders[0])
    monkeypatch.setenv(run_options.PRUNE, VOLUME)
    assert files(app.up()) == {"main.py": b"2"}


def test_a_missing_folder_changes_nothing(app):
    before = app.up()
    shutil.rmtree(app.folder / "src")
    after = app.up()
    assert after.configs == before.configs
    for key, it in after.services.items():
        assert spec_digest(it, []) == spec_digest(before.services[key], [])


@pytest.mark.parametrize(("count", "left"), [(1, 1), (11, 12)])
def test_only_a_small_deletion_needs_no_consent(app, count, left):
    more = {f"src/{number}.py": b"x" for number in range(count)}
    app.write(more)
    app.up()
    app.delete(*more)
    # The first rollout fails.
    releases.record(app.plan().data_folders[0], app.receipts)
    assert len(files(app.up())) == left


@pytest.mark.integration
def test_a_deletion_in_git_arrives_from_any_computer(app):
    app.write({"src/old.py": b"x"})
    app.commit()
    app.up()
    app.clone_without("src/old.py")
    app.commit()
    assert files(app.up()) == {"main.py": b"1"}


@pytest.mark.parametrize("unknown", ["state", "archive"])
def test_without_the_deployed_files_the_phones_are_asked(app, monkeypatch, unknown):
    app.write({"src/key": b"k"})
    app.up()
    app.clone_without("src/key")
    app.state = None
    if unknown == "state":
        app.forget()
    listed = "app_dir-src app_dir-src:/ ./main.py\napp_dir-src app_dir-src:/ ./key\n"
    monkeypatch.setattr(on_phones, "run", lambda *_: listed)
    (folder,) = app.plan().data_folders
    assert folder.is_new
    (line,) = deployed_folders.refusals([folder], {"a": Mock()}, app.receipts, {})
    assert "such as key (1 in all)" in line


@pytest.mark.integration
def test_git_shows_that_a_large_folder_is_no_data(app):
    app.describe("./assets:/media")
    app.write({"assets/a.png": LARGE})
    assert role(app.plan()) == "import"
    app.commit()
    assert role(app.plan()) == "mirror"


def test_size_alone_makes_no_folder_data(app):
    app.describe("./d:/d")
    app.write({"d/blob": LARGE})
    assert role(spec := app.plan()) == "mirror"
    assert "x-cloudlet-role: import" in spec.warnings[0]


def test_a_released_file_is_a_mistake(app):
    app.describe(chosen("release", "./src/main.py", read_only=True))
    with pytest.raises(ComposeError, match="only a folder"):
        app.plan()


@pytest.mark.parametrize(("version", "is_refused"), [("25.0.5", True), ("26.1.5+dfsg1", False)])
def test_a_docker_that_ignores_subpaths_is_named(app, version, is_refused):
    about = {"Hostname": "a", "Engine": {"EngineVersion": version}}
    node = {"ID": "1", "Spec": {"Labels": {}}, "Description": about}
    assert bool(releases.old_engines(app.plan().data_folders, [node])) == is_refused


def test_a_failed_write_into_a_shared_folder_gets_the_remedy(app):
    app.describe(chosen("release", "./src"), **MANY)
    storage = last_deployment.storage_of(app.plan(), "web", {})
    assert ":rw" in read_only_advice(storage, "touch: /src/a: Read-only file system")


def test_a_mirror_whose_phone_is_off_does_not_count_as_empty(app):
    (line,) = deployed_folders.refusals(
        app.plan().data_folders, {}, app.receipts, {"app_dir-src": ["a"]}
    )
    assert "does not answer" in line


@pytest.mark.parametrize(
    ("answers", "told"),
    [
        (
            ["2026-12-01T08:00:00Z b 0:0 755 id nas 9 9 0 - 0 - 0 - - - - 0"],
            "x-cloudlet-role: mirror",
        ),
        ([PhoneError("b: a lacks the key of this volume")], "x-cloudlet-role: mirror"),
        ([PhoneError("nas is off")] * 2, "nas is off"),
        ([PhoneError("a phone is off"), ""], ""),
        ([""], ""),
    ],
)
def test_a_clone_does_not_leave_a_lost_mirrors_files_in_the_backup(app, monkeypatch, answers, told):
    monkeypatch.setattr(on_phones, "run", Mock(side_effect=["", *answers]))
    folders = app.plan().data_folders
    lines = deployed_folders.refusals(folders, {"a": Mock()}, app.receipts, {}, has_backups=True)
    assert [told in it for it in lines] == [True] * bool(told)


def test_a_volume_that_another_stack_mounts_never_goes_stale(app):
    released = app.plan()
    app.describe(chosen("mirror", "./src", read_only=True))
    mirrored = app.plan()
    (line,) = review({"app": released, "other": mirrored}, app.folder.parent).problems
    assert "x-cloudlet-role: mirror" in line


def test_deleting_an_old_version_leaves_that_of_another_computer(app, tmp_path):
    app.write({"src/key": b"old"})
    app.up()
    own, app.receipts = app.receipts, Receipts(tmp_path / "other", "lab")
    app.write({"src/key": b"new"})
    app.up()
    app.receipts = own
    app.delete("src/key")
    assert files(app.up())["key"] == b"new"


def test_renaming_many_files_needs_no_consent(app):
    app.write({f"src/old/{number}.py": b"%d" % number for number in range(11)})
    app.up()
    (app.folder / "src/old").rename(app.folder / "src/new")
    assert len(files(app.up())) == 12


@pytest.mark.parametrize("role", ["import", "mirror", "release"])
@pytest.mark.parametrize("read_only", [False, True])
def test_a_role_on_a_missing_folder_gets_one_warning(app, role, read_only):
    app.describe(chosen(role, "./scr", read_only=read_only))
    (warning,) = app.plan().warnings
    assert "./scr is missing" in warning


@pytest.mark.integration
@pytest.mark.parametrize("phone", ["busybox"], indirect=True)
@pytest.mark.parametrize("lacks", ["folder", "state", "archive", "key"])
def test_a_former_release_does_not_start_without_its_files(app, phone, monkeypatch, lacks):
    def refusals():
        due = [it for it in app.plan().data_folders if it.is_new]
        return [*deployed_folders.refusals(due, {"a": Mock()}, app.receipts, {})]

    monkeypatch.setattr(on_phones, "run", lambda _, *words: phone.succeeds(*words))
    app.write({"src/key": b"k"})
    mark = app.up().data_folders[0].mark
    for name in ("newest", f"{mark}/key", f"{mark}/main.py"):
        phone.write(f"var/lib/docker/volumes/{VOLUME}/_data/{name}", mark)
    app.clone_without("src/key")
    if lacks == "folder":
        shutil.rmtree(app.folder / "src")
    else:
        app.describe("./src:/src:rw")
    if lacks == "archive":
        app.state = None
    elif lacks != "key":
        app.forget()
    (line,) = refusals()
    assert f"FROM={VOLUME}:/{mark}/" in line
    assert f"PRUNE={VOLUME}`" in line
    with monkeypatch.context() as patch:
        patch.setenv(run_options.PRUNE, VOLUME)
        assert refusals() == []
    app.write({"src/key": b"k", "src/main.py": b"1"})
    assert refusals() == []


def test_an_unchanged_empty_folder_asks_no_phone(app):
    app.describe("./none:/none:ro")
    app.remember(app.plan())
    assert not app.plan().data_folders[0].is_new


def test_a_lab_in_which_no_phone_lists_its_files_does_not_count_as_new(app, monkeypatch):
    monkeypatch.setattr(on_phones, "run", Mock(side_effect=PhoneError("a: cannot read")))
    with pytest.raises(PhoneError, match=r"cannot tell which files \./src has.*cannot read"):
        [*deployed_folders.refusals(app.plan().data_folders, {"a": Mock()}, app.receipts, {})]


@pytest.mark.integration
def test_a_phone_prints_no_partial_list_of_files(phone):
    phone.write("var/lib/docker/volumes/app_dir-src/_data/main.py", "1")
    phone.program("find", "printf './a\\000'; exit 1")
    assert "cannot read app_dir-src" in phone.fails("folder_files.sh", "list", "app_dir-src")
