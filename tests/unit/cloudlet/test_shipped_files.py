"""`init --upgrade` renews what cloudlet wrote into a project, and nothing else."""

import pytest

from cloudlet import cli, project, shipped_files, version
from tests.support.lab.git_commits import commit

NAME = "stacks/monitoring/measure.sh"
OLD = b"echo old\n"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    project.write_project(tmp_path)
    (tmp_path / "earlier").write_text(f"{NAME} {shipped_files.checksum(OLD)}\n")
    monkeypatch.setattr(shipped_files, "EARLIER", tmp_path / "earlier")
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize("content", [OLD, b"echo old\r\n"])
def test_an_unedited_file_is_named_and_the_advice_renews_it(folder, content):
    (folder / NAME).write_bytes(content)
    (folder / NAME).chmod(0o750)
    (warning,) = shipped_files.warnings(folder)
    assert NAME in warning
    assert cli.main(warning.split("`")[1].split()[1:]) == 0
    assert (folder / NAME).read_bytes() == (shipped_files.TEMPLATE / NAME).read_bytes()
    assert (folder / NAME).stat().st_mode & 0o777 == 0o750
    assert shipped_files.warnings(folder) == []


def test_an_edited_file_stays_and_only_the_upgrade_names_it(folder, capsys):
    (folder / NAME).write_bytes(OLD + b"# mine\n")
    assert shipped_files.warnings(folder) == []
    assert cli.main(["init", "--upgrade"]) == 0
    assert (folder / NAME).read_bytes() == OLD + b"# mine\n"
    assert f"kept your {NAME}" in capsys.readouterr().out


def test_no_deleted_stack_lab_workflow_or_pin_comes_back(folder, capsys):
    names = ("stacks/shop/stack.yml", "Pulumi.dev.yaml", project.WORKFLOW, "requirements.txt")
    for name in names:
        (folder / name).unlink()
    assert cli.main(["init", "--upgrade"]) == 0
    assert not any((folder / it).exists() for it in names)
    assert str(shipped_files.TEMPLATE / "stacks") in capsys.readouterr().out


def test_a_renewed_stack_gets_the_files_that_it_needs(folder):
    (folder / NAME).write_bytes(OLD)
    for name in ("stacks/monitoring/page.cgi", "stacks/grafana/phones.json"):
        (folder / name).unlink()
    assert project.upgrade(folder) == (["stacks/monitoring", NAME], [])


def test_a_checkout_does_not_replace_a_pin_with_its_own_path(folder, capsys):
    pin = "cloudlet @ git+https://127.0.0.1/cloudlet@abc\n"
    (folder / "requirements.txt").write_text(pin)
    assert project.upgrade(folder) == ([], [])
    assert cli.main(["init", "--upgrade"]) == 0
    assert "kept cloudlet's line in requirements.txt" in capsys.readouterr().out
    assert (folder / "requirements.txt").read_text() == pin


def test_a_new_project_gets_no_warning(folder, capsys):
    assert cli.main(["init", "--upgrade"]) == 0
    assert "warning" not in capsys.readouterr().out


def test_an_upgrade_warns_of_a_project_without_a_lab(folder, capsys):
    (folder / "Pulumi.dev.yaml").unlink()
    assert cli.main(["init", "--upgrade"]) == 0
    assert "found no lab" in capsys.readouterr().out


@pytest.mark.parametrize("text", ["", "name: ["])
def test_a_broken_project_file_stops_an_upgrade(folder, capsys, text):
    (folder / NAME).write_bytes(OLD)
    (folder / "Pulumi.yaml").write_text(text)
    assert cli.main(["init", "--upgrade"]) == 1
    assert "Pulumi.yaml" in capsys.readouterr().err
    assert (folder / NAME).read_bytes() == OLD


def test_init_inside_a_project_names_the_outer_one(folder, capsys, monkeypatch):
    monkeypatch.chdir(folder / "docs")
    assert cli.main(["init"]) == 0
    assert f"inside the project {folder};" in capsys.readouterr().out
    assert (folder / "docs" / "Pulumi.yaml").exists()


def test_private_requirements_stay_private(folder):
    (folder / "requirements.txt").chmod(0o600)
    project.write_for_ci(folder)
    assert (folder / "requirements.txt").stat().st_mode & 0o777 == 0o600


def test_a_project_with_only_its_own_stacks_gets_none(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: own\n")
    assert project.upgrade(tmp_path) == ([], [])


@pytest.mark.integration
@pytest.mark.parametrize("save", [commit, lambda _: None], ids=["clone", "archive"])
def test_the_version_follows_cloudlets_code_and_not_the_users_lab(tmp_path, save):
    (tmp_path / "cloudlet").mkdir()
    seen = []
    for name in ("cloudlet/a.py", "Pulumi.school.yaml", "cloudlet/b.py"):
        (tmp_path / name).write_text(name)
        save(tmp_path)
        seen.append(version.of_checkout(tmp_path))
    assert seen[0] == seen[1] != seen[2]
