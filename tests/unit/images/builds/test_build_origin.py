"""The commit after which a build is named."""

import subprocess

import pytest

from components.compose import Build
from components.history import origin
from components.images.builds import build_context, build_origin
from tests.support.lab.git_commits import commit

pytestmark = pytest.mark.integration


@pytest.fixture
def app(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(tmp_path.parent))
    (folder := tmp_path / "app").mkdir()
    (folder / "docs").mkdir()
    files = {"Dockerfile": "FROM scratch", ".dockerignore": "docs", "web.py": "", "docs/a.md": ""}
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


def name_of(folder):
    context = build_context.find(Build(context="."), folder)
    paths = context.folder, context.dockerfile, context.ignore
    return build_origin.name(context.digest[:12], *paths, context.withheld)


@pytest.mark.parametrize(
    ("edit", "has_edits"),
    [
        ("true", False),
        ("echo >../other.yml", False),
        ("echo >docs/a.md; echo >docs/b.md", False),
        ("rm -r docs", False),
        ("echo A=1 >.env", False),
        ("echo >web.py", True),
        ("echo >web.py; git add .", True),
        ("rm web.py", True),
        ("chmod +x web.py", True),
        ("mkdir sql; echo >sql/2.sql", True),
        ("echo >>Dockerfile", True),
    ],
)
def test_only_an_edit_of_a_builds_own_files_marks_it_as_edited(app, edit, has_edits):
    commit(app.parent)
    subprocess.run(["sh", "-ec", edit], cwd=app, check=True)
    name = name_of(app)
    assert (name.commit, name.has_edits) == (origin.commit_of(app).commit, has_edits)
    assert str(name).startswith(f"commit {name.commit[:8]}{' + edits' * has_edits}")


def test_files_that_no_commit_has_are_named_by_their_hash(app):
    without_git = name_of(app)
    (app.parent / ".gitignore").write_text("app")
    commit(app.parent)
    assert str(name_of(app)) == str(without_git) == f"build {without_git.hash[:6]}"


def test_an_application_with_its_own_repository_has_its_own_commit(app):
    commit(app)
    commit(app.parent)
    assert (
        name_of(app).commit == origin.commit_of(app).commit != origin.commit_of(app.parent).commit
    )


def test_a_commit_changes_no_digest(app):
    before = name_of(app).hash
    commit(app.parent)
    assert name_of(app).hash == before
