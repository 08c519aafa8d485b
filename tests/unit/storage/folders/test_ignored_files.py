"""Files that one checkout has, and another lacks, although nobody has edited anything."""

import shutil
import subprocess

import pytest

from components.compose.folders import bytecode
from tests.support.compose_app import LARGE, ComposeApp, chosen
from tests.unit.storage.folders.test_releases import ReleasedApp, files

CACHES = {f"src/__pycache__/{number}.pyc": b"%d" % number for number in range(12)}


@pytest.fixture
def app(tmp_path):
    made = ReleasedApp(tmp_path / "app")
    made.describe(chosen("release", "./src", read_only=True))
    made.write({"src/main.py": b"1"})
    return made


@pytest.mark.integration
@pytest.mark.parametrize("name", ["local.py", "private/local.py"])
def test_a_clone_keeps_a_file_that_git_once_had_and_now_ignores(app, name):
    app.write({f"src/{name}": b"password"})
    app.commit()
    app.up()
    subprocess.run(["git", "rm", "-q", "--cached", f"src/{name}"], cwd=app.folder, check=True)
    app.write({".gitignore": b"local.py"})
    app.commit()
    app.clone_without(f"src/{name}")
    shutil.rmtree(app.folder / "src/private", ignore_errors=True)
    assert files(app.up()) == {"main.py": b"1", name: b"password"}


def test_running_the_code_makes_no_new_release(app):
    before = app.up()
    app.write(CACHES)
    assert app.up().services == before.services


@pytest.mark.parametrize("computer", ["same", "clone", "without the state's files"])
def test_an_older_cloudlets_release_keeps_its_bytecode_until_an_edit(app, monkeypatch, computer):
    app.write(CACHES)
    with monkeypatch.context() as older:
        older.setattr(bytecode, "is_bytecode", lambda _: False)
        before = app.up()
    if computer == "clone":
        app.clone_without(*CACHES)
    elif computer != "same":
        app.state = None
    after = app.up()
    assert (after.services, after.configs) == (before.services, before.configs)
    assert not after.data_folders[0].kept
    app.write({"src/main.py": b"22"})
    assert files(app.up()) == {"main.py": b"22"}


@pytest.fixture(params=[b"1", LARGE], ids=["small", "large"])
def mirror(tmp_path, request):
    made = ComposeApp(tmp_path / "app")
    made.describe(chosen("mirror", "./src"))
    made.write({"src/main.py": b"1", "src/logo.png": request.param})
    return made


def test_running_mirrored_code_restarts_no_service(mirror):
    before = mirror.remember(mirror.plan())
    mirror.write(CACHES)
    assert mirror.plan().services == before.services


def test_an_older_cloudlets_mirror_keeps_its_bytecode_until_an_edit(mirror, monkeypatch):
    mirror.write(CACHES)
    with monkeypatch.context() as older:
        older.setattr(bytecode, "is_bytecode", lambda _: False)
        before = mirror.remember(mirror.plan())
    assert mirror.plan().services == before.services
    mirror.write({"src/main.py": b"22"})
    assert mirror.plan().data_folders[0].list_files().keys() == {"", "main.py", "logo.png"}
