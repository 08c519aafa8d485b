"""The commit that a run is recorded with."""

import subprocess

import pytest

from components.dynamic import recording
from components.history import origin
from components.project import run_log

pytestmark = pytest.mark.integration


@pytest.fixture
def source_after(tmp_path, monkeypatch):
    monkeypatch.setattr(recording, "lab_folder", lambda: tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(tmp_path.parent))
    run_log.start_in_pulumi("school", {"cloudlet:password": "hunter2-hunter2"})

    def run(lines):
        commit = 'commit() { git -c user.name=A -c user.email=a@b commit --allow-empty -qm "$1"; }'
        subprocess.run(["sh", "-ec", f"{commit}; {lines}"], cwd=tmp_path, check=True)
        return recording.current_source("school")

    return run


FIRST = "git init -q; touch Pulumi.school.yaml; git add .; commit First"


@pytest.mark.parametrize("lines", ["true", "git init -q"])
def test_a_folder_without_git_or_without_a_commit_claims_none(source_after, lines):
    assert str(source_after(lines)) == "files without a commit"


@pytest.mark.parametrize(
    ("edit", "uncommitted"),
    [
        ("true", False),
        ("commit 'cloudlet follow: wiki 1 → 2'", False),
        ("echo >Pulumi.school.yaml", True),
        ("git config status.showUntrackedFiles no; touch new.yml", True),
        ("echo '*.yaml' >.git/info/exclude; git rm -q --cached *.yaml; commit First", True),
    ],
)
def test_any_edit_counts_and_a_commit_of_the_follower_does_not(source_after, edit, uncommitted):
    source = source_after(f"{FIRST}; {edit}")
    assert (source.subject, source.uncommitted) == ("First", uncommitted)


def test_a_shallow_clone_with_only_the_followers_commits_keeps_one_commit(source_after):
    first = source_after(FIRST.replace("First", "'cloudlet follow: wiki 1 → 2'"))
    assert first.is_commit
    assert source_after("commit 'cloudlet follow: wiki 2 → 3'") == first


def test_what_the_follower_is_about_to_commit_is_no_edit(source_after, monkeypatch):
    monkeypatch.setenv(origin.FOLLOWING, "1")
    assert source_after(f"{FIRST}; touch school.lock.yml").is_commit


def test_a_subject_is_short_text_without_a_secret(source_after):
    subject = source_after(f"{FIRST}; commit 'Set hunter2-hunter2 \033[2J{'x' * 500}'").subject
    assert ("hunter2" in subject, subject.isprintable(), len(subject)) == (False, True, 100)


def test_a_switch_with_the_name_of_a_secret_hides_no_version(source_after, monkeypatch):
    monkeypatch.setenv("NO_PASSWORD", "1")
    assert source_after(f"{FIRST}; commit 'Update to 1.2'").subject == "Update to 1.2"
