"""Admins keep their keys at different paths, and the Pulumi state stays the same."""

from dataclasses import replace
from pathlib import Path

import pytest

from cloudlet.operations.lifecycle import stored_keys
from cloudlet.operations.pulumi_cli import PulumiStack
from components.phones.login import stored_key_file
from components.remote import docker_ssh
from components.remote.ssh import Host
from components.run import begin_run
from tests.support.keys import private_key

ONE = Host(name="one", host="10.0.0.1", port=22, user="me", key_file="ada", host_key="ssh-x AAAA")
TWO = replace(ONE, name="two", host="10.0.0.2")
SAVED = [
    {
        "type": "pulumi-python:dynamic/cloudlet:Contact",
        "urn": f"urn::{host.name}-contact",
        "inputs": {"phone": host.to_inputs()},
    }
    for host in (ONE, TWO)
]


@pytest.fixture(autouse=True)
def bob(tmp_path, monkeypatch):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(stored_key_file, "is_mocked", lambda: False)
    monkeypatch.setattr(stored_key_file.program_state, "if_readable", lambda: SAVED)
    return str(private_key(tmp_path / "bob"))


def key_in_provider(host):
    return Host.from_inputs(host.to_inputs()).key_file


def test_a_different_path_changes_no_input_and_providers_log_in_with_it(bob):
    options = docker_ssh.ssh_options("swarm", [ONE.to_inputs()])
    inputs = stored_key_file.keep(replace(ONE, key_file=bob)).to_inputs()
    assert inputs == ONE.to_inputs() == Host.from_inputs(inputs).to_inputs()
    assert key_in_provider(ONE) == bob
    assert docker_ssh.ssh_options("swarm", [inputs]) == options
    files = [one.partition("=")[2] for one in options if one.startswith("IdentityFile=")]
    assert Path(bob) in [Path(file).resolve() for file in files]


def test_a_phone_that_the_program_no_longer_has_is_removed_with_the_own_key(bob):
    stored_key_file.keep(replace(ONE, key_file=bob))
    assert key_in_provider(TWO) == bob


def test_phones_of_one_program_may_get_different_keys(bob):
    stored_key_file.keep(replace(ONE, key_file=bob))
    stored_key_file.keep(TWO)
    assert (key_in_provider(ONE), key_in_provider(TWO)) == (bob, "ada")


def test_the_stored_path_counts_again_once_the_program_names_it(bob):
    stored_key_file.keep(replace(ONE, key_file=bob))
    begin_run()
    stored_key_file.keep(ONE)
    assert [*Path(".cloudlet/keys").iterdir()] == []


def test_a_new_phone_records_the_own_path(bob):
    new = replace(ONE, name="new", host="10.0.0.3", key_file=bob)
    assert stored_key_file.keep(new).to_inputs() == new.to_inputs()


@pytest.mark.parametrize(
    ("default", "own"),
    [
        ("", "cloudlet:ssh: {privateKeyFile: bob}"),
        ("", "ssh: {privateKeyFile: bob}"),
        ("ssh: {value: {privateKeyFile: bob}}", ""),
        ("ssh: {value: {privateKeyFile: eve}}", "cloudlet:ssh: {privateKeyFile: bob}"),
    ],
)
def test_down_in_a_new_clone_takes_the_key_from_the_labs_settings(
    bob, tmp_path, monkeypatch, default, own
):
    (tmp_path / "Pulumi.yaml").write_text(f"name: cloudlet\nconfig: {{{default}}}")
    (file := tmp_path / "Pulumi.lab.yaml").write_text(
        f"config: {{cloudlet:phones: {{one: {{}}}}, {own}}}"
    )
    monkeypatch.setattr(PulumiStack, "resources", lambda _: SAVED)
    stored_keys.use_own_key(PulumiStack(name="lab", config_file=file))
    assert key_in_provider(ONE) == bob


def test_git_ignores_the_links_in_a_project_without_a_rule_for_them(bob):
    stored_key_file.keep(replace(ONE, key_file=bob))
    assert Path(".cloudlet/.gitignore").read_text() == "*\n"
