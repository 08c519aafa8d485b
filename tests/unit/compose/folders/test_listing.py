"""The rules, the packer, the key check, git, backups and the phones agree on a folder's files."""

import ast
import json
import re
import shutil
from pathlib import Path
from unittest.mock import Mock

import pytest

from cloudlet.operations.backup import project_files
from cloudlet.operations.plan.git_copy import Repository
from components.compose import ComposeError
from components.project import run_options
from components.storage.folders import deployed_folders, lab_keys
from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts
from components.storage.folders.stack_paths import MountedPath
from components.storage.volumes import on_phones
from tests.support import generated_folders
from tests.support.compose_app import LARGE, SQLITE, ComposeApp, chosen
from tests.unit.storage.folders.test_releases import VOLUME, ReleasedApp, files

ROOT = Path(__file__).parents[4]
KEY = b"a private key"
BYTECODE = {"src/__pycache__/main.pyc": LARGE}


@pytest.fixture
def app(tmp_path):
    return ReleasedApp(tmp_path / "app")


def outcome(app):
    """Returns all that the plan says, and all that would be sent."""
    try:
        spec = app.plan()
    except ComposeError as error:
        return str(error)
    (folder,) = spec.data_folders
    listed = folder.list_files() if folder.list_files else {}
    sent = {name: (file.kind, file.checksum) for name, file in listed.items()}
    return folder.role, folder.mark, spec.services, spec.configs, spec.warnings, spec.notes, sent


class TestEveryFolder:
    @pytest.fixture(params=range(40))
    def seed(self, request, monkeypatch):
        generated_folders.shrink_limits(monkeypatch.setattr)
        return request.param

    @pytest.fixture
    def app(self, tmp_path, seed):
        generated_folders.generate(tmp_path / "app", seed)
        return ComposeApp(tmp_path / "app")

    @pytest.mark.parametrize("is_deployed", [False, True], ids=["new", "deployed"])
    def test_files_that_are_never_sent_change_nothing(self, app, seed, is_deployed):
        if is_deployed:
            app.remember(app.plan())
        before = outcome(app)
        generated_folders.add_unsent_files(app.folder, seed)
        assert outcome(app) == before

    @pytest.mark.integration
    def test_git_says_nothing_about_them_and_a_previews_copy_is_the_same(
        self, app, seed, tmp_path, monkeypatch
    ):
        generated_folders.add_repository(app.folder, seed)
        before = outcome(app)
        generated_folders.add_unsent_files(app.folder, seed)
        if (app.folder / ".git").exists():
            generated_folders.git(app.folder, "add", "-A")
        assert outcome(app) == before
        if (app.folder / ".git").exists() and any((app.folder / "d").iterdir()):
            # git knows no modes of folders.
            (app.folder / "d").chmod(0o755)
            assert outcome(app)[:3] == outcome(copy_of(app, tmp_path, monkeypatch))[:3]

    def test_the_archive_the_key_check_and_a_backup_have_the_same_files(self, app, seed, tmp_path):
        generated_folders.add_unsent_files(app.folder, seed)
        local = [path for path in (app.folder / "d").rglob("*") if not path.is_symlink()]
        for file in filter(Path.is_file, local):
            file.write_bytes(KEY)
        (key := tmp_path / "key").write_bytes(KEY)
        spec = app.plan()
        (folder,) = spec.data_folders
        if folder.source:
            names = (str(file.relative_to(folder.place)) for file in filter(Path.is_file, local))
            sent = {name for name in names if name.partition("/")[0] not in folder.left_out}
        else:
            listed = folder.list_files() if folder.list_files else {}
            sent = {name for name, file in listed.items() if file.kind == "file"}
            mounted = MountedPath(
                path="d", volume="", role="", is_file=False, left_out=[*folder.left_out]
            )
            saved = project_files._sent_paths(app.folder / "d", mounted) or ()
            regular = (path for path in saved if path.is_file() and not path.is_symlink())
            assert {str(path.relative_to(folder.place)) for path in regular} == sent
            assert not folder.has_filler or files(spec).keys() == sent
        problems = "\n".join(lab_keys.problems({"app": spec}, [key]))
        assert {*re.findall(r"\./d/(\S+) has the lab's", problems)} == sent


@pytest.mark.integration
@pytest.mark.parametrize("phone", ["busybox"], indirect=True)
@pytest.mark.parametrize("seed", range(8))
def test_an_imported_folder_lacks_no_file_as_a_release(app, seed, phone, monkeypatch):
    generated_folders.generate(app.folder, seed)
    generated_folders.add_unsent_files(app.folder, seed)
    app.write({"d/.gitignore": b"*.log", "d/.git/HEAD": b"1", "d/main.py": b"1"})
    volume = phone.root / "var/lib/docker/volumes/app_dir-d"
    shutil.copytree(app.folder / "d", volume / "_data", symlinks=True)
    (volume / "cloudlet.imported").touch()
    monkeypatch.setattr(on_phones, "run", lambda _, *words: phone.succeeds(*words))
    app.describe(chosen("release", "./d"))
    receipts = Receipts(app.folder.parent, "lab")
    folders = app.plan().data_folders
    assert [*deployed_folders.refusals(folders, {"a": Mock()}, receipts, {})] == []


def copy_of(app, tmp_path, monkeypatch):
    """Returns the application in the copy that a preview compares with a commit."""
    (root := tmp_path / "copy").mkdir()
    repository = Repository(app.folder)
    repository.copy(place := repository.place_below(root), None)
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"copy_root": str(root)}))
    return ComposeApp(place)


WALKS = {"walk", "fwalk", "scandir", "listdir", "iterdir", "glob", "iglob", "rglob"}
KNOWS_FOLDERS = re.compile(r"DataFolder|data_folders|MountedPath|AppFolder|DiskEntry|\bDisk\b")
# Each function that lists files in a module that knows mounted folders, and what it lists.
WALKERS = {
    "listing._walk": "the listing",
    "app_folder._walk": "the disk below the listing",
    "source.survey": "the listing of an import, which copies every file",
    "imports._has_files": "whether a named volume's import has any entry",
    "shared_files._is_in_volume": "only the way to one file, with the listing's filter",
    "receipts.phones": "cloudlet's receipts",
    "project_files.collect": "the lab's program",
    "project_files.add_program": "the paths that the lab's program names",
    "secret_files._walk": "the files that git may have to ignore",
    "secret_files._subfolders": "the folders that a refused stack may mount",
}


def test_nothing_else_lists_a_mounted_folder():
    found = set()
    for file in (*ROOT.glob("components/**/*.py"), *ROOT.glob("cloudlet/**/*.py")):
        source = file.read_text()
        if file.parent.name not in ("mounted_folders", "translation") and not KNOWS_FOLDERS.search(
            source
        ):
            continue
        for function in ast.walk(ast.parse(source)):
            if isinstance(function, ast.FunctionDef):
                calls = (node.func for node in ast.walk(function) if isinstance(node, ast.Call))
                if WALKS & {getattr(called, "attr", "") for called in calls}:
                    found.add(f"{file.stem}.{function.name}")
    assert found == WALKERS.keys(), "read a mounted folder with listing.content"


class TestBytecode:
    def test_does_not_take_a_mirrors_filler_away(self, tmp_path):
        app = ComposeApp(tmp_path / "app")
        app.describe("./src:/src")
        app.write({"src/main.py": b"1"})
        before = app.remember(app.plan())
        app.write(BYTECODE)
        assert app.plan().services == before.services

    def test_is_no_reason_to_empty_a_release(self, app):
        app.describe("./src:/src:ro")
        app.write({"src/main.py": b"1"})
        before = app.up()
        app.write(BYTECODE)
        app.delete("src/main.py")
        assert files(app.up()) == files(before)

    def test_that_has_cost_a_mirror_its_filler_restarts_nothing_until_an_edit(
        self, tmp_path, monkeypatch
    ):
        app = ComposeApp(tmp_path / "app")
        app.describe(chosen("mirror", "./src"))
        app.write({"src/main.py": b"1", **BYTECODE})
        with monkeypatch.context() as older:
            older.setattr("components.compose.folders.folder_facts.fits", lambda *_: False)
            before = app.remember(app.plan())
        assert app.plan().services == before.services
        app.write({"src/main.py": b"22"})
        assert app.plan().data_folders[0].has_filler


@pytest.mark.integration
class TestAnIgnoredSubfolder:
    @pytest.mark.parametrize(
        ("mount", "other", "expected"),
        [("./d:/d:ro", "index.html", "mirror"), ("./d:/d", "app.db", "import")],
    )
    @pytest.mark.parametrize("clone", ["d/sub", "d/sub/inner"])
    def test_counts_as_ignored_if_it_is_a_clone(self, app, mount, other, expected, clone):
        app.describe(mount)
        app.write({f"d/{other}": SQLITE, f"{clone}/a.py": b"1", ".gitignore": b"sub"})
        generated_folders.git(app.folder / clone, "init")
        app.commit()
        assert app.plan().data_folders[0].role == expected

    @pytest.mark.parametrize(
        ("name", "expected"), [("node_modules", "mirror"), (".cache", "release")]
    )
    def test_gives_the_same_role_in_a_previews_copy(
        self, app, tmp_path, monkeypatch, name, expected
    ):
        app.describe("./d:/d:ro")
        app.write({"d/a.js": b"1", f"d/{name}/b.js": b"1", ".gitignore": name.encode()})
        app.commit()
        (folder,) = app.plan().data_folders
        (copied,) = copy_of(app, tmp_path, monkeypatch).plan().data_folders
        assert (copied.role, copied.mark) == (expected, folder.mark)


class TestAKeyInADeployedRelease:
    @pytest.fixture
    def problems(self, app, tmp_path):
        (key := tmp_path / "key").write_bytes(KEY)
        app.describe("./src:/src:ro")
        app.write({"src/main.py": b"1", "src/id": KEY})
        app.up()
        return lambda: "\n".join(lab_keys.problems({"app": app.plan()}, [key]))

    def test_is_not_sent_again_from_a_computer_that_never_had_it(self, app, problems, monkeypatch):
        app.clone_without("src/id")
        app.write({"src/main.py": b"22"})
        assert re.search(f"./src/id has the lab's.*PRUNE={VOLUME}.*replace the lab's", problems())
        monkeypatch.setenv(run_options.PRUNE, VOLUME)
        assert (problems(), files(app.plan())) == ("", {"main.py": b"22"})

    def test_is_found_without_the_folder(self, app, problems):
        shutil.rmtree(app.folder / "src")
        assert "on a computer that has the folder" in problems()

    def test_leaves_with_its_file_on_the_computer_that_sent_it(self, app, problems):
        assert "replace the lab's key" in problems()
        app.delete("src/id")
        assert (problems(), files(app.plan())) == ("", {"main.py": b"1"})


@pytest.mark.parametrize(("marker", "is_refused"), [("", False), (".cloudlet-keep", True)])
def test_a_release_leaves_no_restored_file_behind_although_it_was_once_deleted_here(
    tmp_path, monkeypatch, marker, is_refused
):
    app, receipts = ComposeApp(tmp_path / "app"), Receipts(tmp_path, "lab")
    app.describe("./src:/src")
    app.write({"src/main.py": b"1", "src/old.py": b"1"})
    (mirror,) = app.plan().data_folders
    receipts.write(mirror, Receipt(had=deployed_folders.had_here(mirror)))
    app.delete("src/old.py")
    app.describe(chosen("release", "./src"))
    names = filter(None, ["main.py", "old.py", marker])
    listed = "".join(f"app_dir-src app_dir-src:/ ./{name}\n" for name in names)
    monkeypatch.setattr(
        on_phones, "run", lambda _host, _script, task, *_: listed * (task == "list")
    )
    lines = deployed_folders.refusals(app.plan().data_folders, {"a": Mock()}, receipts, {})
    assert ["such as old.py" in line for line in lines] == [True] * is_refused
