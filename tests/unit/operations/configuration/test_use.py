"""A folder remembers its lab."""

import shlex
from unittest.mock import Mock

import click
import pytest

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.commands import pulumi
from cloudlet.operations import pulumi_cli
from cloudlet.operations.configuration import lab_secrets
from components.project import folder
from components.project.hints import LAB, hint

LAB_FILE = "config:\n  cloudlet:phones: {phone-1: {address: 10.213.1.11}}\n"


@pytest.fixture(autouse=True)
def labs(monkeypatch, tmp_path):
    """A folder with the labs dev and school, and the example."""
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    for name in ("dev", "school"):
        (tmp_path / f"Pulumi.{name}.yaml").write_text(LAB_FILE)
    (tmp_path / "Pulumi.lab.yaml").write_bytes((folder.SOURCE / "Pulumi.lab.yaml").read_bytes())
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(pulumi_cli, "ROOT", tmp_path)
    monkeypatch.setattr(prepare, "pulumi", lambda: None)
    monkeypatch.setattr(lab_secrets, "get", lambda stack, _name: f"of {stack.name}")
    return tmp_path


@pytest.fixture
def run(capsys, monkeypatch):
    def run(line, status=0):
        monkeypatch.delenv(LAB, raising=False)
        assert cli.main(line.split()) == status
        return capsys.readouterr()

    return run


def test_without_a_selection_the_lab_is_dev_and_the_command_says_so(run):
    assert run("secret get A") == ("of dev\n", "Using the lab dev\n")


def test_commands_use_the_selected_lab_until_dev_is_selected(run):
    run("use school")
    assert run("secret get A") == ("of school\n", "Using the lab school\n")
    assert run("use").out == "  dev\n* school\n"
    run("use dev")
    assert run("secret get A").out == "of dev\n"


def test_the_option_wins_over_the_variable_and_both_over_the_selection(run, monkeypatch):
    run("use school")
    assert run("secret get A --stack dev").out == "of dev\n"
    monkeypatch.setenv("STACK", "dev")
    assert run("secret get A").out == "of dev\n"
    assert run("secret get A --stack school").out == "of school\n"
    assert "this shell has STACK=dev, which wins" in run("use school").err


def test_a_shell_with_the_lines_for_dev_is_told_to_unset_its_passphrase_too(run, monkeypatch):
    for line in run("env").out.splitlines():
        name, _, value = shlex.split(line)[1].partition("=")
        monkeypatch.setenv(name, value)
    assert "`unset STACK PULUMI_CONFIG_PASSPHRASE_FILE`" in run("use school").err


def test_the_example_is_no_lab_until_it_has_a_secret(run, labs):
    (labs / "Pulumi.school.yaml").unlink()
    assert run("secret get A").err == ""
    with (labs / "Pulumi.lab.yaml").open("a") as file:
        file.write("  cloudlet:password:\n    secure: v1:a:b\n")
    assert run("secret get A").err == "Using the lab dev\n"


@pytest.mark.parametrize("name", ["shool", "lab", "Pulumi.school.yaml", "../school"])
def test_a_wrong_name_leaves_the_selection_as_it_is(run, name):
    run("use school")
    assert "in this folder, which has dev, school" in run(f"use {name}", 1).err
    assert "* school" in run("use").out


@pytest.mark.parametrize("line", ["up", "down", "status", "secret get A"])
def test_a_selected_lab_without_its_file_does_not_become_dev(run, labs, line):
    run("use school")
    (labs / "Pulumi.school.yaml").unlink()
    assert run(line, 1).err == (
        "the lab school is selected in this folder, but there is no Pulumi.school.yaml: restore "
        "the file, or select a different lab, as in `cloudlet use dev`\n"
    )
    assert "* school (Pulumi.school.yaml is missing)" in run("use").out


def test_a_hint_names_dev_if_the_command_would_reach_a_different_lab(run, monkeypatch):
    assert hint("up", stack="dev") == "cloudlet up"
    monkeypatch.setenv("STACK", "school")
    assert hint("up", stack="dev") == "cloudlet up --stack dev"
    run("use school")
    # As below `make up STACK=dev`.
    monkeypatch.setenv("STACK", "dev")
    assert hint("up", stack="dev") == "cloudlet up --stack dev"


def test_clean_never_removes_the_selected_lab(run, monkeypatch):
    removed = []
    monkeypatch.setattr(lifecycle, "down", lambda _layout, stack, **_: removed.append(stack) or 0)
    run("use school")
    run("clean")
    assert removed == ["dev"]


def test_a_campaign_does_not_deploy_to_the_selected_lab(run):
    run("use school")
    assert "run `cloudlet campaign --stack dev`" in run("campaign", 1).err


@pytest.mark.parametrize(
    ("typed", "started"),
    [
        ("stack output", "stack output --stack school"),
        ("config set a -- -1", "config set a --stack school -- -1"),
        ("stack output -s dev", "stack output -s dev"),
        ("version", "version"),
    ],
)
def test_pulumi_itself_gets_the_selected_lab(run, monkeypatch, typed, started):
    monkeypatch.setattr(pulumi, "Launch", lambda words, *_: Mock(arguments=words))
    monkeypatch.setattr(
        "os.execve",
        lambda _program, words, _: print(*words[1:]) or click.get_current_context().exit(),
    )
    run("use school")
    assert run(f"pulumi {typed}").out == f"{started}\n"


@pytest.mark.parametrize("line", ["env STACK=school", "env --stack school"])
def test_the_shell_lines_name_the_lab_of_the_command_line(run, monkeypatch, line):
    monkeypatch.setenv("STACK", "dev")
    assert "export STACK=school\n" in run(line).out


def test_the_shell_lines_name_the_selected_lab_and_not_the_public_passphrase(run):
    run("use school")
    lines = run("env").out
    assert "export STACK=school\n" in lines
    assert "PASSPHRASE" not in lines
