"""A project's configuration and its program's record decide its form; its source never does."""

import os
import sys
from pathlib import Path

import click
import pytest

from cloudlet import Phone
from cloudlet.cli import prepare
from cloudlet.cli.own_program import refuse_edit
from cloudlet.operations.errors import OperationError
from cloudlet.simulator import configuration
from cloudlet.simulator.topology import SimulatedLab
from components.project import dial_file
from components.project.hints import LAB
from components.project.own_program import Form, is_own_program, record_form
from components.project.selection import is_simulated
from components.run import begin_run
from tests.support.recorder import run

OWN = "config:\n  shop:phones: {one: {address: 192.168.8.11}}\n"
SIMULATED = configuration.block(SimulatedLab(name="dev"), 1)
DEV = Path("Pulumi.dev.yaml")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("Pulumi.yaml").write_text("name: shop\nruntime: python\n")
    DEV.write_text(OWN)


@pytest.fixture
def deployed(project, tmp_path):
    """The project as an older release leaves it, without a record."""
    dial_file.update(tmp_path)


@pytest.mark.parametrize("line", ["from cloudlet import deploy", "from components.deploy import a"])
@pytest.mark.parametrize("file", ["__main__.py", "old_main.py"])
def test_no_import_turns_an_own_program_into_the_simulated_lab(deployed, file, line):
    Path(file).write_text(line)
    assert is_own_program()
    assert not is_simulated("dev")


def test_a_foreign_project_is_neither_an_own_program_nor_simulated():
    Path("__main__.py").write_text("Swarm()")
    Path("requirements.txt").write_text("# cloudlet\ncloudlets\n")
    assert not is_own_program()
    assert not is_simulated("dev")


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("requirements.txt", "pulumi\ncloudlet @ git+https://example.org/phones\n"),
        ("requirements.txt", "git+https://example.org/me/cloudlet.git\n"),
        ("requirements.txt", "./vendor/cloudlet-1-py3-none-any.whl\n"),
        ("pyproject.toml", '[project]\ndependencies = [\n    "cloudlet",\n]\n'),
        ("Pulumi.yaml", f"runtime: {{options: {{virtualenv: {sys.prefix!r}}}}}"),
    ],
    ids=["name", "git", "wheel", "pyproject", "environment"],
)
def test_a_project_that_installs_cloudlet_has_the_commands_before_its_first_run(file, text):
    Path(file).write_text(text)
    assert is_own_program()


@pytest.mark.parametrize(
    "text",
    [
        SIMULATED + "  [",
        SIMULATED.replace("cloudlet:ssh", "cloudlet:shh"),
        SIMULATED.replace("cloudlet:", "shop:"),
    ],
    ids=["invalid YAML", "misspelt key", "project's namespace"],
)
def test_a_lab_with_an_unusual_file_stays_a_lab(deployed, text):
    DEV.write_text(text)
    Path("Pulumi.new.yaml").touch()
    assert not is_own_program()


def test_an_own_program_may_keep_the_dev_file_from_init(deployed, monkeypatch):
    DEV.write_text(SIMULATED)
    Path("Pulumi.prod.yaml").write_text(OWN.replace("shop:", "cloudlet:"))
    monkeypatch.setenv(LAB, "prod")
    assert is_own_program()


def test_a_run_records_the_form_until_the_file_describes_a_lab(monkeypatch):
    monkeypatch.setattr("components.phone.is_mocked", lambda: False)
    run(lambda: Phone("one", address="10.0.0.1"))
    begin_run()
    assert is_own_program()
    DEV.write_text(SIMULATED)
    begin_run()
    assert not is_own_program()


def test_the_phones_of_deploy_make_no_own_program(deployed):
    DEV.write_text("environment: [team/lab]")
    record_form(Form.LAB_FILE, on_disk=True)
    run(lambda: Phone("one", address="10.0.0.1"))
    assert not is_own_program()
    begin_run()
    assert not is_own_program()


def test_a_dev_with_real_phones_is_real_although_the_simulator_has_run():
    Path(".cloudlet/labs/dev").mkdir(parents=True)
    DEV.write_text(SIMULATED)
    assert is_simulated("dev")
    DEV.write_text(SIMULATED.replace("10.213.1.", "192.168.8."))
    assert not is_simulated("dev")


def prepare_new_lab(monkeypatch):
    Path("credentials.json").write_text('{"current": "file:///of-plain-pulumi"}')
    monkeypatch.setattr(os, "environ", {**os.environ, "PULUMI_CREDENTIALS_PATH": str(Path.cwd())})
    os.environ.pop("PULUMI_BACKEND_URL", None)
    with click.Context(click.Group()) as context:
        context.invoked_subcommand = "new-lab"
        prepare.stack("school", check=False, install=False, secrets=False)


def test_a_project_from_pulumi_new_gets_its_first_lab_in_the_backend_of_labs(monkeypatch):
    Path("requirements.txt").write_text("cloudlet")
    prepare_new_lab(monkeypatch)
    assert "PULUMI_BACKEND_URL" not in os.environ


def test_an_own_program_that_has_run_gets_no_labs_file(deployed, monkeypatch):
    with pytest.raises(OperationError, match="pulumi stack init"):
        prepare_new_lab(monkeypatch)


def test_secret_tells_the_writer_of_an_unfinished_labs_file_what_it_lacks(deployed):
    DEV.write_text("config:\n  cloudlet:wifi: {ssid: attic}\n")
    with click.Context(click.Group()) as context:
        context.invoked_subcommand = "secret"
        with pytest.raises(OperationError, match="write cloudlet:ssh into each"):
            refuse_edit()
    assert is_own_program()
    DEV.write_text(f"{DEV.read_text()}  cloudlet:ssh: {{user: cloudlet}}\n")
    begin_run()
    assert not is_own_program()
