"""In a repository, a git that fails is not taken for one that knows no file."""

import subprocess

import pytest

from cloudlet.operations.labs import configured
from cloudlet.operations.monitoring import folder_notes
from cloudlet.operations.recorded import RecordedState
from components.compose import ComposeError
from components.compose.translation.disk import GitError
from components.storage.folders import git_files, releases
from components.storage.folders.receipts import Receipts
from components.storage.folders.review import review
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, ComposeApp
from tests.support.generated_folders import git
from tests.support.needed_programs import NO_PROGRAMS
from tests.unit.compose.folders.test_role_rules import fill, printed_mounts, role, state_of
from tests.unit.storage.folders.test_releases import ReleasedApp, files

pytestmark = pytest.mark.integration
QUESTIONS = [
    function
    for name, function in vars(git_files).items()
    if getattr(function, "__module__", "") == git_files.__name__ and not name.startswith("_")
]


@pytest.fixture
def app(tmp_path):
    return ComposeApp(tmp_path / "app")


@pytest.fixture(params=["dubious ownership", "not a git repository", "not installed", "answered"])
def break_git(request, monkeypatch):
    """Breaks git for an application. Returns words of the error."""

    def time_out(command, **options):
        raise subprocess.TimeoutExpired(command, options["timeout"])

    def break_for(app):
        if request.param == "dubious ownership":
            monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
            # CI machines declare each folder safe.
            monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
            monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
        elif request.param == "not a git repository":
            app.write({".git/HEAD": b""})
        elif request.param == "not installed":
            monkeypatch.setenv("PATH", NO_PROGRAMS)
        else:
            monkeypatch.setattr(subprocess, "run", time_out)
        return request.param

    return break_for


@pytest.mark.parametrize("ask", QUESTIONS)
def test_each_question_raises_in_a_repository(app, break_git, ask):
    fill(app, "a.py")
    app.commit()
    with pytest.raises(GitError, match=break_git(app)):
        ask(app.folder / "d")


@pytest.mark.parametrize("ask", QUESTIONS)
@pytest.mark.parametrize("repository", ["none", "none, and no git", "without a commit"])
def test_no_question_raises_without_a_history(app, monkeypatch, ask, repository):
    fill(app, "a.py")
    if repository == "without a commit":
        git(app.folder, "init")
    elif repository != "none":
        monkeypatch.setenv("PATH", NO_PROGRAMS)
    is_new = ask is git_files.untracked and repository == "without a commit"
    assert set(ask(app.folder / "d") or ()) == ({"a.py"} if is_new else set())


@pytest.mark.parametrize(
    ("mount", "names"), [("./d:/data", "load.py a.csv b.csv"), ("./d:/conf:ro", "a.conf password")]
)
def test_a_new_folder_gets_no_role_until_it_is_written(app, break_git, mount, names):
    app.describe(mount)
    fill(app, names)
    app.write({".gitignore": b"password"})
    app.commit()
    assert role(app) == "mirror"
    with pytest.raises(ComposeError, match=break_git(app)) as raised:
        app.plan()
    app.describe(*printed_mounts(str(raised.value)))
    assert role(app) == "mirror"


@pytest.mark.parametrize("mount", ["./d:/d", "./d:/d:ro", "./d:/data"])
def test_a_deployed_folder_stays_as_it_is(app, break_git, mount):
    app.describe(mount)
    fill(app, "a.csv")
    app.commit()
    before = app.remember(app.plan())
    break_git(app)
    assert app.plan().services == before.services


def test_a_release_keeps_its_files_and_says_why(tmp_path, break_git):
    app = ReleasedApp(tmp_path / "app")
    app.describe("./src:/src:ro")
    app.write({"src/main.py": b"1", "src/old.py": b"2"})
    app.commit()
    app.up()
    app.clone_without("src/old.py")
    reason, spec = break_git(app), app.plan()
    assert (files(spec).keys(), reason in spec.warnings[0]) == ({"main.py", "old.py"}, True)


@pytest.mark.parametrize("mount", ["./d:/d:ro", "./${UNKNOWN:?}:/d:ro"])
def test_status_does_not_call_a_releases_files_untracked(app, tmp_path, break_git, mount):
    app.describe("./d:/d:ro")
    fill(app, "index.html")
    app.commit()
    spec = app.plan()
    lab = configured(FileLab.at(tmp_path, stacks={"app": {"compose": str(app.folder)}}))
    releases.record(spec.data_folders[0], Receipts(tmp_path, lab.name))
    app.describe(mount)
    reason = break_git(app)
    (line,) = folder_notes.collect(lab, RecordedState(resources=state_of(spec)), tmp_path)
    assert reason in line


def test_an_import_does_not_count_as_ignored(app, break_git):
    app.describe("./d:/data")
    fill(app, "a.sqlite")
    app.commit()
    spec, reason = app.plan(), break_git(app)
    (warning,) = review({"app": spec}, app.folder.parent).warnings
    assert reason in warning


@pytest.mark.parametrize(("name", "is_doubted"), [("app.js", False), ("model.bin", True)])
def test_a_large_new_mirror_needs_no_git(app, break_git, name, is_doubted):
    app.describe("./d:/d")
    app.write({"d/index.html": b"1", f"d/{name}": LARGE, f"d/old/{name}": b"1"})
    app.commit()
    break_git(app)
    spec = app.plan()
    assert spec.data_folders[0].role == "mirror"
    assert any("code or data" in warning for warning in spec.warnings) == is_doubted


def test_a_release_says_why_it_keeps_files_if_only_the_history_is_unreadable(tmp_path):
    app = ReleasedApp(tmp_path / "app")
    app.describe("./src:/src:ro")
    app.write({"src/main.py": b"1", "src/old.py": b"2"})
    app.commit()
    app.up()
    app.clone_without("src/old.py")
    tree = subprocess.check_output(["git", "rev-parse", "HEAD:src"], cwd=app.folder, text=True)
    (app.folder / ".git/objects" / tree[:2] / tree[2:].strip()).unlink()
    spec = app.plan()
    assert files(spec).keys() == {"main.py", "old.py"}
    assert any("git says" in warning for warning in spec.warnings)
