"""The settings under ssh, and the user's key, are checked before a phone changes."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import pulumi
import pytest

from cloudlet.program import inputs
from components.phone import PhoneArgs
from components.phones.admission import Admission
from tests.support.keys import agent, private_key, public_key


@pytest.fixture
def own(tmp_path: Path) -> Path:
    return private_key(tmp_path / "id")


@pytest.fixture
def warned(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    lines: list[str] = []
    monkeypatch.setattr(pulumi, "warn", lines.append)
    return lines


def read(key: Path, **ssh: Any) -> PhoneArgs:
    phones = {"a": {"address": "10.0.0.1", "role": "manager"}, "b": {"address": "10.0.0.2"}}
    values = {
        "cloudlet:phones": json.dumps(phones),
        "cloudlet:ssh": json.dumps({"user": "me", "privateKeyFile": key.name, **ssh}),
    }
    return inputs.read(values, encrypted=(), project="cloudlet", root=key.parent).phones["a"]


def test_passwords_log_in_over_the_cable_only_unless_the_file_says_otherwise(own, warned) -> None:
    assert read(own).admission.to_inputs() == {"admission": {"passwords": "cable", "admins": {}}}
    assert read(own, allowPasswords="anywhere").admission.to_inputs() == {}
    assert not warned


@pytest.mark.parametrize("kind", ["ed25519", "ecdsa", "rsa"])
@pytest.mark.integration
def test_the_line_of_a_pub_file_is_taken_without_its_comment(own: Path, kind: str) -> None:
    bob = own.with_name("bob")
    subprocess.run(["ssh-keygen", "-q", "-t", kind, "-N", "", "-C", "a b", "-f", bob], check=True)
    admins = {"ada": public_key(own), "bob": bob.with_suffix(".pub").read_text()}
    assert read(own, allowPasswords="cable", admins=admins).admission == Admission(
        cable_only=True, admins={"ada": public_key(own), "bob": public_key(bob)}
    )


def test_each_wrong_admin_is_one_line_that_shows_no_private_key(own: Path) -> None:
    key = public_key(own)
    wrong = {
        "cut": (key[:-4], "the public key is damaged or cut off"),
        "mixed": (key.replace("ssh-ed25519", "ssh-rsa"), "the public key is damaged"),
        "options": (f'command="true" {key}', "is not a public key"),
        "path": ("~/.ssh/id_ed25519.pub", "is not a public key"),
        "private": (own.read_text(), "is a private key"),
        "two": (f"{key}\n{key}", "has several lines"),
        "with space": (key, "cannot be an admin's name"),
    }
    with pytest.raises(pulumi.RunError) as caught:
        read(own, admins={name: value for name, (value, _) in wrong.items()})
    lines = str(caught.value).splitlines()
    for line, (name, (_, words)) in zip(lines, wrong.items(), strict=True):
        assert line.startswith("ssh.admins")
        assert name in line
        assert words in line
    assert own.read_text().splitlines()[1] not in str(caught.value)


def test_a_list_without_the_own_key_stops_an_up_and_warns_in_a_preview(
    own: Path, warned: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    ssh = {
        "allowPasswords": "cable",
        "admins": {"bob": public_key(private_key(own.with_name("b")))},
    }
    with pytest.raises(pulumi.RunError, match="you would lock yourself out") as caught:
        read(own, **ssh)
    assert public_key(own) in str(caught.value)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    read(own, **ssh)
    assert warned == [str(caught.value)]


@pytest.mark.integration
def test_a_key_with_a_passphrase_needs_the_agent_for_an_up_only(
    own: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    locked = own.with_name("locked")
    locked.write_bytes(own.read_bytes())
    locked.chmod(0o600)
    subprocess.run(["ssh-keygen", "-q", "-p", "-a", "1", "-N", "sesame", "-f", locked], check=True)
    others = [private_key(own.with_name(f"other-{number}")) for number in range(6)]
    with agent(*others, own) as socket:
        monkeypatch.setenv("SSH_AUTH_SOCK", socket)
        read(locked, admins={"ada": public_key(own)})
    with pytest.raises(pulumi.RunError, match="run `ssh-add"):
        read(locked)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    read(locked)


@pytest.mark.parametrize("mode", [0o777, 0o644, 0o640, 0o600, 0o400])
@pytest.mark.integration
def test_up_refuses_just_the_keys_that_openssh_refuses(own, warned, monkeypatch, mode) -> None:
    own.chmod(mode)
    if subprocess.run(["ssh-keygen", "-y", "-f", own], capture_output=True, check=False).stdout:
        read(own)
        return
    with pytest.raises(pulumi.RunError, match=rf"has the mode {mode:o}.*chmod 600") as caught:
        read(own)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    read(own, allowPasswords="cable")
    assert warned == [str(caught.value)]


@pytest.mark.integration
def test_the_mode_does_not_count_if_ssh_reads_only_the_public_key(own, monkeypatch) -> None:
    locked = own.with_name("locked")
    locked.write_bytes(own.read_bytes())
    locked.chmod(0o600)
    subprocess.run(["ssh-keygen", "-q", "-p", "-a", "1", "-N", "sesame", "-f", locked], check=True)
    locked.chmod(0o777)
    locked.with_suffix(".pub").write_text(public_key(own))
    with agent(own) as socket:
        monkeypatch.setenv("SSH_AUTH_SOCK", socket)
        read(locked)
