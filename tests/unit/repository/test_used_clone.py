"""What a user does in a clone reaches neither the tests, nor `cloudlet init`, nor a wheel."""

import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from cloudlet import shipped_files, shipped_programs
from tests.clone import clean_copy, examples
from tests.support.lab.installing import wheel

pytestmark = pytest.mark.integration

PRIVATE = b"only-mine"
ADDED = (
    "Pulumi.school.yaml",
    "apps/notes/app.py",
    "my_resources.py",
    "stacks/dev.lock.yml",
    "stacks/shop/.env",
    "stacks/shop/mine.go",
    ".cloudlet/selected-lab",
    ".cloudlet/logs/dev.log",
)
READS_EXAMPLES = "test_init_writes_a_project or test_the_simulated_labs_own_file or asks_for_the"


@pytest.fixture
def clone(tmp_path):
    folder = tmp_path / "clone"
    folder.mkdir()
    clean_copy.write_source(examples.ROOT, folder)
    (folder / ".venv").symlink_to(sys.prefix)
    for words in (["init", "--quiet"], ["add", *examples.PLACES]):
        subprocess.run(["git", *words], cwd=folder, check=True)
    return folder


@pytest.fixture
def used(clone):
    for name in (*examples.copies(clone), "stacks/shop/main.go", *ADDED):
        (clone / name).parent.mkdir(parents=True, exist_ok=True)
        (clone / name).write_bytes(PRIVATE + b": [")
    shutil.rmtree(clone / "stacks/grafana")
    shutil.rmtree(clone / "stacks/database")
    return clone


def python(folder, *words, **variables):
    environment = os.environ | {clean_copy.IN_PLACE: "", **variables}
    command = [sys.executable, "-m", *words]
    return subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )


def test_the_tests_pass_and_leave_the_users_files_alone(used):
    files = ("cli/test_command.py", used / "tests/unit/config/test_loading.py")
    done = python(used / "tests/unit", "pytest", "-q", "-k", READS_EXAMPLES, *files)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.startswith("Testing in .cloudlet/tests/0, without your own files")
    kept = {(used / name).read_bytes() for name in (*ADDED, "Pulumi.dev.yaml", "__main__.py")}
    assert kept == {PRIVATE + b": ["}


def test_each_run_tests_the_present_source(used):
    folder = used / "tests/new"
    folder.mkdir()
    (folder / "test_old.py").write_text("def test(): assert False")
    assert python(used, "pytest", "tests/new").returncode == 1
    (folder / "test_old.py").unlink()
    (folder / "test_new.py").write_text("def test(): assert True")
    assert python(folder, "pytest").returncode == 0
    assert (used / ".venv/bin/python").exists()


def test_ruff_does_not_judge_the_users_programs(used):
    assert subprocess.call(["make", "--old-file=ready-packages", "ruff"], cwd=used) == 0


def test_init_writes_the_shipped_examples(used, tmp_path):
    project = tmp_path / "labs"
    project.mkdir()
    assert python(project, "cloudlet", "init", PYTHONPATH=str(used)).returncode == 0
    assert (project / "stacks/grafana/phones.json").is_file()
    assert os.access(project / "stacks/database/fetch.sh", os.X_OK)
    assert [it for it in project.rglob("*") if it.is_file() and PRIVATE in it.read_bytes()] == []


@pytest.mark.slow
@pytest.mark.promise("used-clone")
def test_a_wheel_has_none_of_the_users_files(used, tmp_path):
    with zipfile.ZipFile(wheel(tmp_path, used)) as built:
        assert "cloudlet/lab_template/stacks/grafana/phones.json" in built.namelist()
        assert "cloudlet/lab_template/stacks/database/run.py" in built.namelist()
        assert [name for name in built.namelist() if PRIVATE in built.read(name)] == []


def test_a_changed_example_fails_the_check_until_it_is_copied(clone):
    assert clean_copy.users_files(clone) == []
    (clone / "stacks/new.yml").touch()
    (clone / "stacks/grafana.yml").unlink()
    (clone / "stacks/hello/Dockerfile").write_text("FROM scratch")
    checked = python(clone, "tests.clone.examples", "--check")
    assert checked.returncode == 1
    assert "stacks/grafana.yml, stacks/hello/Dockerfile, stacks/new.yml" in checked.stderr
    subprocess.run(["git", "add", *examples.PLACES], cwd=clone, check=True)
    (clone / "stacks/dev.lock.yml").touch()
    examples.update(clone)
    assert examples.differences(clone) == [Path("stacks/dev.lock.yml")]


def test_a_changed_program_fails_the_check_until_its_earlier_version_is_on_record(clone):
    name = "stacks/shop/main.go"
    earlier = f"{name} {shipped_files.checksum((clone / name).read_bytes())}"
    (clone / name).write_text("package main")
    assert examples.differences(clone) == [Path(name)]
    examples.update(clone)
    assert examples.differences(clone) == []
    assert earlier in (clone / "cloudlet/shipped_files.txt").read_text()
    assert (clone / "lab_template" / name).samefile(clone / name)


def test_without_git_an_edited_program_is_refused_and_not_shipped(clone, tmp_path):
    shutil.rmtree(clone / ".git")
    (clone / "stacks/shop/main.go").write_bytes(PRIVATE)
    with pytest.raises(FileNotFoundError, match=r"stacks/shop/main.go was edited or deleted"):
        shipped_programs.export_template(clone / "lab_template", tmp_path / "export")


SIMULATORS_SHOP = """
from cloudlet.simulator import registry
from cloudlet.simulator.images import catalogue, naming, source
print(registry._sources_hash(), [naming.stand_in_tag(it, "arm") for it in catalogue.IMAGES])
with source.shipped_source(catalogue.SHOP) as folder:
    print((folder / "main.go").read_text())
"""


def simulators_shop(clone):
    """Returns the tags of the simulator's images, and the main.go that it would compile."""
    return subprocess.check_output([sys.executable, "-c", SIMULATORS_SHOP], cwd=clone)


def test_an_edit_of_the_shop_rebuilds_none_of_the_simulators_images(clone):
    shipped = simulators_shop(clone)
    (clone / "stacks/shop/main.go").write_bytes(PRIVATE)
    shutil.rmtree(clone / "stacks/shop/internal")
    assert simulators_shop(clone) == shipped


def test_without_git_the_simulator_compiles_the_shop_as_the_user_has_it(clone):
    shutil.rmtree(clone / ".git")
    shutil.rmtree(clone / "stacks/database")
    (clone / "stacks/shop/main.go").write_bytes(PRIVATE)
    assert PRIVATE in simulators_shop(clone)
