"""The five rules of the manual's page on mounted folders, and what cloudlet says about roles."""

import hashlib
import json
import re
import shutil
from dataclasses import replace
from unittest.mock import Mock

import pytest
import yaml

from cloudlet.operations.labs import configured
from cloudlet.operations.monitoring import folder_notes
from cloudlet.operations.recorded import RecordedState
from components.compose import ComposeError, load_compose
from components.placement.diagnostics import with_notes
from components.placement.pipeline import Ingress, place
from components.project import run_options
from components.storage.folders import deployed_folders, last_deployment, releases
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.receipts import Receipts
from components.storage.volumes import on_phones
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, ROLLOUT, SQLITE, ComposeApp, chosen

THREE = {"deploy": {"replicas": 3}}


@pytest.fixture
def app(tmp_path):
    return ComposeApp(tmp_path / "app")


def fill(app, names):
    app.write({f"d/{it}": SQLITE if it.endswith(".sqlite") else b"1" for it in names.split()})


def commit(app, ignored):
    app.write({".gitignore": ignored.encode()})
    app.commit()


def role(app):
    return app.plan().data_folders[0].role


def printed_mounts(text):
    return [yaml.safe_load(it) for it in re.findall(r"\{type: bind.*?\}", text)]


def describe_services(app, **mounts):
    services = {name: {"image": "web:1", "volumes": own} for name, own in mounts.items()}
    app.write({"compose.yaml": yaml.safe_dump({"services": services}).encode()})


def state_of(spec, *services):
    inputs = (
        {
            "service": f"app_{key}",
            "storage": last_deployment.storage_of(spec, key, {}),
            "spec": {"Labels": {**spec.services[key].labels}},
        }
        for key in services or spec.services
    )
    return [{"type": ROLLOUT, "inputs": it} for it in inputs]


class TestANewFolder:
    @pytest.mark.parametrize("names", ["main.py", "main.py lib/a.py", "todos.json", "a.pem"])
    def test_without_ro_is_writable_for_any_number_of_tasks(self, app, names):
        app.describe("./d:/app", **THREE)
        fill(app, names)
        assert (role(app), app.plan().services["web"].mounts[0].read_only) == ("mirror", False)

    @pytest.mark.parametrize("other", ["./d/in:/in", "./d:/d"])
    def test_is_no_release_if_one_service_may_write_it(self, app, other):
        describe_services(app, reader=["./d/in:/in:ro"], writer=[other])
        fill(app, "in/a.conf")
        assert role(app) == "mirror"
        assert not any(it.read_only for it in app.plan().services["writer"].mounts)

    @pytest.mark.parametrize(
        ("mount", "names", "expected"),
        [
            ("./d:/data", "a.txt b.txt config.json", "import"),
            ("./d:/data", "index.html", "mirror"),
            ("./d:/data", "a.py __pycache__/a.312.pyc __pycache__/a.313.pyc", "mirror"),
            ("./d:/d", "app.sqlite config.json", "import"),
            ("./d:/d", "app.sqlite main.py", "mirror"),
            ("./d:/data", "app.sqlite hooks/update.sh", "import"),
            ("./d:/data:ro", "app.sqlite", "release"),
        ],
    )
    def test_gets_a_role_without_git(self, app, mount, names, expected):
        app.describe(mount)
        fill(app, names)
        assert role(app) == expected

    @pytest.mark.integration
    @pytest.mark.parametrize(
        ("mount", "names", "ignored", "expected"),
        [
            ("./d:/data", "users.json", "/d", "import"),
            ("./d:/d", "README.md 1.txt .htaccess", "*.txt\n.htaccess", "import"),
            ("./d:/d", "config.json", "/d", "mirror"),
            ("./d:/www", "index.html a.png b.png", "/d", "mirror"),
            ("./d:/d", "sample.sqlite", "", "import"),
            ("./d:/data", "main.ex dev.sqlite", "*.sqlite", "mirror"),
            ("./d:/d:ro", "index.html a.html a.jpg", "*.jpg", "mirror"),
            ("./d:/d:ro", "app-3f2a.js", "/d", "mirror"),
            ("./d:/d:ro", "main.py __pycache__/main.pyc", "__pycache__", "release"),
        ],
    )
    def test_gets_a_role_with_git(self, app, mount, names, ignored, expected):
        app.describe(mount)
        fill(app, names)
        commit(app, ignored)
        assert role(app) == expected

    @pytest.mark.integration
    def test_with_tracked_code_is_never_frozen_by_a_test_database(self, app):
        app.describe("./d:/d")
        app.write({"d/main.py": b"1", "d/photo.jpg": LARGE, "d/dev.sqlite": SQLITE})
        commit(app, "dev.*")
        assert role(app) == "mirror"
        fill(app, "dev.sqlite-wal")
        with pytest.raises(ComposeError, match=r"both code and .*dev\.sqlite-wal") as raised:
            app.plan()
        app.describe(*printed_mounts(str(raised.value)))
        assert role(app) == "mirror"

    @pytest.mark.parametrize(("is_own_project", "expected"), [(True, "import"), (False, "mirror")])
    def test_of_another_user_is_data_unless_the_project_is_theirs(
        self, app, monkeypatch, is_own_project, expected
    ):
        describe = AppFolder._entry

        def entry(disk, path, status):
            is_own = is_own_project and path == "."
            found = describe(disk, path, status)
            return replace(found, foreign_owner=0 if is_own else 33, is_own=is_own, is_roots=False)

        monkeypatch.setattr(AppFolder, "_entry", entry)
        app.describe("./d:/d")
        fill(app, "index.php")
        assert role(app) == expected

    def test_of_a_template_gets_its_placeholders_filled_in(self, app, tmp_path):
        app.describe("./files/d:/data")
        app.write({"files/d/passwd": b"{{cloudlet.WORD}}"})
        stack = {"compose": "app", "sandbox": True, "variables": {"WORD": "open"}}
        (folder,) = FileLab.at(tmp_path, stacks={"app": stack}).stacks().specs["app"].data_folders
        assert (folder.role, folder.list_files()["passwd"].content.data) == ("mirror", b"open")

    @pytest.mark.integration
    def test_has_the_same_role_in_the_copy_that_a_preview_reads(self, app, tmp_path, monkeypatch):
        app.describe("./d:/data")
        fill(app, "page.md")
        commit(app, "")
        copy = ComposeApp(tmp_path / "copy" / app.folder.relative_to("/"))
        shutil.copytree(app.folder, copy.folder, ignore=shutil.ignore_patterns(".git"))
        monkeypatch.setenv(run_options.VARIABLE, json.dumps({"copy_root": f"{tmp_path}/copy"}))
        assert role(copy) == "mirror"

    def test_can_be_a_release_in_a_stack_with_a_long_name(self, app):
        app.describe("./grafana/provisioning/plugins:/plugins:ro")
        app.write({"grafana/provisioning/plugins/a.yml": b"1"})
        disk = AppFolder(app.folder, app.folder)
        spec = load_compose(["compose.yaml"], stack="s" * 21, variables={}, disk=disk)
        assert spec.data_folders[0].role == "release"


class TestADeployedFolder:
    @pytest.fixture
    def without_ro(self, app):
        """The state has a release whose mount has neither ``:ro`` nor a role."""
        app.describe(chosen("release", "./d"), **THREE)
        fill(app, "main.py")
        deployed = app.remember(app.plan())
        app.describe("./d:/d", **THREE)
        return deployed

    def test_that_is_read_only_without_ro_stays_so_with_a_warning(self, app, without_ro):
        spec = app.plan()
        assert spec.services == without_ro.services
        assert [it for it in spec.warnings if re.search(r"\./d is read-only.*:ro.*:rw", it)]

    def test_is_settled_by_ro_without_a_restart(self, app, without_ro):
        app.describe("./d:/d:ro", **THREE)
        assert (app.plan().services, app.plan().warnings) == (without_ro.services, ())

    def test_is_made_writable_by_rw(self, app, without_ro):
        app.describe("./d:/d:rw", **THREE)
        assert (role(app), app.plan().services["web"].mounts[0].read_only) == ("mirror", False)

    def test_never_makes_a_new_services_mount_read_only(self, app, without_ro):
        describe_services(app, web=["./d:/d"], worker=["./d:/d"])
        with pytest.raises(ComposeError, match=r"services\.worker.*cannot be writable"):
            app.plan()

    def test_becomes_a_mirror_with_a_warning_if_it_outgrows_a_release(self, app):
        app.describe("./d:/d:ro")
        fill(app, "main.py")
        app.remember(app.plan())
        app.write({"d/film": bytes(21 * 1024**2)})
        (warning,) = app.remember(app.plan()).warnings
        app.delete("d/film")
        assert ("too large for a release" in warning, role(app)) == (True, "mirror")

    def test_stays_a_mirror_if_a_failed_change_of_role_is_reverted(self, app):
        fill(app, "main.py")
        app.describe(chosen("release", "./d"))
        failed = app.plan()
        app.describe("./d:/d")
        before = app.plan()
        filler = state_of(failed, *failed.services["web"].depends_on)
        app.last = last_deployment.parse([*state_of(before), *filler])
        assert app.plan().services == before.services

    @pytest.mark.integration
    def test_plan_and_status_name_a_releases_files_until_git_has_them(self, app, tmp_path):
        def status():
            lab = configured(FileLab.at(tmp_path, stacks={"app": {"compose": str(app.folder)}}))
            return folder_notes.collect(lab, RecordedState(resources=state), tmp_path)

        app.describe("./d:/d:ro")
        fill(app, "index.html")
        state = state_of(spec := app.remember(app.plan()))
        assert "neither git nor" in "".join(spec.notes)
        fill(app, "a.jpg")
        commit(app, "*.jpg")
        for (line,) in (app.plan().warnings, status()):
            assert "neither git nor a scheduled backup has, such as a.jpg (1 in all)" in line
        commit(app, "")
        assert (app.plan().warnings, status()) == ((), [])

    def test_status_names_such_files_even_if_it_lacks_the_stacks_variables(self, app, tmp_path):
        app.describe("./d:/d:ro")
        fill(app, "a.jpg")
        spec = app.plan()
        lab = configured(FileLab.at(tmp_path, stacks={"app": {"compose": str(app.folder)}}))
        releases.record(spec.data_folders[0], Receipts(tmp_path, lab.name))
        app.describe("./${FOLDER:?}:/d:ro")
        (line,) = folder_notes.collect(lab, RecordedState(resources=state_of(spec)), tmp_path)
        assert "such as a.jpg (1 in all)" in line


@pytest.mark.integration
@pytest.mark.parametrize("phone", ["busybox"], indirect=True)
class TestWithoutTheState:
    VOLUME = "var/lib/docker/volumes/app_dir-d"

    @pytest.fixture
    def refusal(self, app, phone, monkeypatch):
        def ask():
            new = [it for it in app.plan().data_folders if it.is_new]
            receipts = Receipts(app.folder.parent, "lab")
            return "".join(deployed_folders.refusals(new, {"a": Mock()}, receipts, {}))

        monkeypatch.setattr(on_phones, "run", lambda _, *words: phone.succeeds(*words))
        fill(app, "users.json")
        return ask

    def mirror(self, phone, content):
        listed = f"{hashlib.sha256(b'1').hexdigest()} ./users.json\n"
        phone.write(f"{self.VOLUME}/_data/.cloudlet-files", listed)
        phone.write(f"{self.VOLUME}/_data/users.json", content)

    def release(self, phone):
        for name in ("newest", "0123abcd/users.json"):
            phone.write(f"{self.VOLUME}.release/_data/{name}", "0123abcd")

    @pytest.mark.parametrize(
        ("deployed", "mount"),
        [("mirror", "./d:/a, b:ro"), ("import", "./d:/d:ro"), ("release", "./d:/d")],
    )
    def test_the_printed_line_keeps_the_role(self, app, phone, refusal, deployed, mount):
        if deployed == "release":
            self.release(phone)
        else:
            self.mirror(phone, "100 rows")
            phone.write(f"{self.VOLUME}/cloudlet.images", f'{{"folder":{{"role":"{deployed}"}}}}')
        app.describe(mount)
        app.describe(printed_mounts(refusal())[0])
        assert (refusal(), role(app)) == ("", deployed)
        assert app.plan().services["web"].mounts[0].target == mount.split(":")[1]

    def test_a_release_that_was_made_writable_needs_no_line(self, app, phone, refusal):
        self.release(phone)
        self.mirror(phone, "100 rows")
        app.describe("./d:/d")
        assert refusal() == ""

    def test_a_written_release_does_not_hide_what_a_service_wrote(self, app, phone, refusal):
        self.mirror(phone, "100 rows")
        app.describe(chosen("release", "./d"))
        assert "changes of files on a, such as users.json" in refusal()
        app.write({"d/users.json": b"100 rows"})
        assert refusal() == ""

    def test_a_clone_fetches_the_release_and_not_the_mirror_before_it(self, app, phone, refusal):
        self.mirror(phone, "1")
        self.release(phone)
        app.describe(chosen("release", "./d"))
        (app.folder / "d/users.json").unlink()
        app.write({"d/main.py": b"1"})
        assert "FROM=app_dir-d.release:/0123abcd/" in refusal()

    def test_a_written_release_may_bring_an_edit(self, app, phone, refusal):
        self.mirror(phone, "1")
        app.describe(chosen("release", "./d"))
        app.write({"d/users.json": b"edited"})
        assert refusal() == ""


def test_the_plan_names_the_mounts_that_unpin_all_services(app):
    def planned():
        return with_notes(place({"app": app.plan()}, Ingress()), ["one", "two"])["app"]

    mounts = {"posts": ["./d:/d"], "users": ["./d:/d"], "front": ["./lua:/lua"]}
    describe_services(app, **mounts)
    app.write({"d/a.json": b"1", "lua/a.lua": b"1"})
    note = "\n".join(app.remember(planned()).notes)
    for service, line in re.findall(r"services\.(\w+)\.volumes\[0\]: (.*)", note):
        mounts[service] = printed_mounts(line)
    describe_services(app, **mounts)
    assert not any(it.pinned_volumes for it in planned().services.values())
