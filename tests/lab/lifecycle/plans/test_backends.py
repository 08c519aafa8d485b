"""The real Pulumi with a shared backend. No test needs a phone."""

import pytest

from tests.support.lab import state_server
from tests.support.lab.small_project import UP, SmallProject

pytestmark = pytest.mark.slow


@pytest.fixture
def url():
    with state_server.running() as made:
        yield made


def test_only_a_change_creates_the_stack_and_a_killed_runs_lock_is_removed(tmp_path, url):
    project = SmallProject(tmp_path)
    project.variables["PULUMI_BACKEND_URL"] = url
    project.run("cloudlet preview").ok()
    assert "school" not in project.run("cloudlet pulumi stack ls").ok().output
    # The shell, cloudlet and Pulumi are the process group of the test's session.
    assert project.run(f'MEANWHILE="kill -9 -$$" {UP}').status
    second = f'! "$PULUMI_PYTHON_CMD" -m {UP} >second 2>&1'
    assert (
        "removing its lock" in project.run(UP, MEANWHILE=f"unset MEANWHILE; {second}").ok().output
    )
    assert "another command is changing the lab" in (tmp_path / "second").read_text()


def test_a_moved_state_opens_in_a_second_project_also_with_a_new_passphrase(tmp_path, url):
    first = SmallProject(tmp_path / "first")
    first.run(f"echo abc | cloudlet secret set TOKEN; {UP}").ok()
    assert "Share the state" in first.run("cloudlet preview", PULUMI_BACKEND_URL=url).ok().output
    first.run(state_server.recipe(url, "school") + "echo new | cloudlet passphrase --change").ok()
    second = SmallProject(tmp_path / "second", first.file.read_text())
    second.variables["PULUMI_BACKEND_URL"] = url
    assert second.opens_with("new")


def test_a_failed_preview_creates_nothing_in_a_shared_folder(tmp_path):
    project, shared = SmallProject(tmp_path / "labs"), tmp_path / "shared"
    failed = project.run("cloudlet preview", PULUMI_BACKEND_URL=shared.as_uri(), MEANWHILE="false")
    assert "AssertionError" in failed.output
    assert not shared.exists()
