"""The folders that cloudlet writes stay out of git, also in a project without a .gitignore."""

import subprocess
from types import SimpleNamespace

import pytest

from cloudlet.operations.backup import archive
from components.project.file_lock import exclusive
from components.project.run_log import Log
from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts

pytestmark = pytest.mark.integration


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.yaml").touch()
    subprocess.run(["git", "init", "--quiet"], check=True)
    return tmp_path


def untracked():
    command = ["git", "ls-files", "--others", "--exclude-standard"]
    return subprocess.check_output(command, text=True).split()


def install(project):
    with exclusive(project / ".cloudlet/toolchain.lock"):
        pass


def log_an_error(project):
    (project / "Pulumi.school.yaml").touch()
    Log("school", lambda: None, project / "Pulumi.school.yaml").write("up", "no", always=True)
    (project / "Pulumi.school.yaml").unlink()


def mirror(project):
    Receipts(project, "school").write(SimpleNamespace(volume="site", place="site"), Receipt())


def back_up(project):
    file = project / "backups/school.tar.gz.age"
    with archive.reserve_file(file):
        file.write_text("encrypted")


@pytest.mark.parametrize("write", [install, log_an_error, mirror, back_up])
def test_git_ignores_what_cloudlet_writes(project, write):
    write(project)
    assert (project / ".cloudlet").is_dir() or (project / "backups").is_dir()
    assert untracked() == ["Pulumi.yaml"]


def test_existing_folders_are_ignored_except_for_the_users_own_files(project):
    for name in (".cloudlet/selected-lab", "backups/rotate.sh"):
        (project / name).parent.mkdir()
        (project / name).touch()
    install(project)
    back_up(project)
    assert untracked() == ["Pulumi.yaml", "backups/rotate.sh"]


def test_a_users_own_rules_stay(project):
    (project / "backups").mkdir()
    (project / "backups/.gitignore").touch()
    back_up(project)
    assert "backups/school.tar.gz.age" in untracked()
