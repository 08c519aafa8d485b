"""The tenth release has stored Ada's SSH key. She upgrades, and shares the lab with Bob, whose key
has a different path and a passphrase. The tests build on each other."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from cloudlet.operations.backup import archive
from tests.support.keys import agent, private_key, public_key
from tests.support.lab import own_name, pulumi_lab, released, small_swarm
from tests.support.lab.access import logs_in, wifi
from tests.support.lab.harness import BACKUP_PASSPHRASE, NAME, ROOT
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

STACK = f"{NAME}-keys"
ROLES = {"phone-1": "manager", "phone-2": "worker"}
IDLE = """
services:
  idle: {image: "busybox:1", command: sleep 1d, init: true, deploy: {mode: global}}
"""


def has_key(text, key):
    """Whether the text has the line of the key's file that holds the private part."""
    return key.read_text().splitlines()[3] in text


def decrypted(lab):
    return lab.pulumi("stack", "export", "--show-secrets").ok().output


def decrypted_backup(lab, file):
    """Returns the backup's files and state. Pulumi decrypts only a state that it has imported."""
    backup = archive.read(file, lambda: BACKUP_PASSPHRASE)
    present, saved = lab.folder / "present.json", lab.folder / "saved.json"
    lab.pulumi("stack", "export", "--file", str(present)).ok()
    saved.write_text(json.dumps(backup.state))
    lab.pulumi("stack", "import", "--file", str(saved)).ok()
    state = decrypted(lab)
    lab.pulumi("stack", "import", "--file", str(present)).ok()
    return state + repr([file.content for file in backup.project.files.values()])


def add_stack(lab, name):
    (file := lab.folder / f"{name}.yml").write_text(IDLE)
    change_settings(lab, stacks=lab.value("stacks") | {name: {"file": str(file)}})


class BobsComputer(pulumi_lab.Clone):
    def pull(self):
        config = yaml.safe_load(self.lab.config.read_text())
        config["config"]["cloudlet:ssh"]["privateKeyFile"] = str(self.folder / "locked")
        (self.folder / f"Pulumi.{STACK}.yaml").write_text(yaml.safe_dump(config, sort_keys=False))


@pytest.fixture(scope="module")
def ada(lab):
    return Path(shutil.copy(ROOT / lab.value("ssh")["privateKeyFile"], lab.folder / "ada's key"))


@pytest.fixture(scope="module")
def bob(tmp_path_factory):
    key = tmp_path_factory.mktemp("bob") / "plain"
    subprocess.run(["ssh-keygen", "-q", "-t", "rsa", "-N", "", "-f", key], check=True)
    locked = shutil.copy(key, key.with_name("locked"))
    subprocess.run(["ssh-keygen", "-q", "-p", "-a", "1", "-N", "sesame", "-f", locked], check=True)
    return key


@pytest.fixture(scope="module")
def old(lab, ada, bob, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("tenth") / "code", released.TENTH)
    own_name.give(lab, STACK)
    admins = {"ada": public_key(ada), "bob": public_key(bob)}
    ssh = lab.value("ssh") | {"privateKeyFile": str(ada), "admins": admins}
    small_swarm.configure(lab, ROLES, stacks={}, secrets=None, ssh=ssh, backup=False)
    add_stack(lab, "first")
    with released.at_work(code):
        lab.up().ok()
    assert has_key(decrypted(lab), ada)
    return lab


@pytest.fixture(scope="module")
def computer(old, bob):
    return BobsComputer(old, bob.parent)


def test_a_backup_from_before_the_first_up_has_no_key(old, ada):
    old.operations("backup", "--file", str(old.folder / "backup"), "--yes").ok()
    assert not has_key(decrypted_backup(old, old.folder / "backup"), ada)


def test_the_plan_says_that_the_key_leaves_the_state(old):
    plan = " ".join(old.operations("preview").ok().output.split())
    assert "no SSH key stays in the Pulumi state" in plan
    assert "No service restarts" in plan


@pytest.mark.promise("last-release")
def test_the_first_up_removes_the_key_while_a_phone_is_off_and_restarts_no_service(old, ada):
    tasks = old.on("phone-1", "docker ps -q -f name=first_idle")
    small_swarm.switch_off(old, "phone-2")
    first = " ".join(old.operations("up", "--yes").ok().output.split())
    assert "gets this release's setup steps at the next" in first
    assert not logs_in(wifi(old, "phone-1"))
    assert not has_key(decrypted(old), ada)
    old.lab("start", "phone-2").ok()
    old.operations("up", "--yes").ok()
    assert not logs_in(wifi(old, "phone-2"))
    old.on("phone-2", "nft list table inet cloudlet-phones")
    assert tasks
    assert old.on("phone-1", "docker ps -q -f name=first_idle") == tasks
    assert "PRIVATE KEY" not in decrypted(old)
    old.pulumi("preview", "--expect-no-changes").ok()


@pytest.mark.promise("second-computer")
def test_two_admins_deploy_in_turns_and_see_no_change_of_the_other(
    old, ada, bob, computer, monkeypatch
):
    computer.pulumi("preview", "--expect-no-changes").ok()
    # More keys than sshd lets a client try.
    others = [private_key(bob.with_name(f"other-{number}")) for number in range(6)]
    add_stack(old, "second")
    with agent(*others, bob) as socket, monkeypatch.context() as patch:
        patch.setitem(old.environment, "SSH_AUTH_SOCK", socket)
        away = ada.rename(f"{ada} away")
        up = ("up", "--yes", "--skip-preview", "--replace=**phone-2-engine")
        assert "phone-2-engine replaced" in computer.pulumi(*up).ok().output
        computer.pulumi("preview", "--refresh", "--expect-no-changes").ok()
        away.rename(ada)
    old.pulumi("preview", "--expect-no-changes").ok()
    add_stack(old, "third")
    old.up().ok()
    computer.pulumi("preview", "--expect-no-changes").ok()


def test_a_saved_plan_has_no_key_and_a_target_gets_its_login(old, ada):
    plan, step = old.folder / "plan.json", "**phone-1-preflight"
    options = (f"--replace={step}", f"--target={step}")
    old.pulumi("preview", *options, "--save-plan", str(plan), "--show-secrets").ok()
    assert "agentSocketPath" in plan.read_text()
    assert not has_key(plan.read_text(), ada)
    old.pulumi("up", "--yes", "--skip-preview", *options, "--plan", str(plan)).ok()


def test_the_second_admin_removes_the_lab_with_plain_pulumi(old, ada, bob, computer, monkeypatch):
    ada.unlink()
    with agent(bob) as socket:
        monkeypatch.setitem(old.environment, "SSH_AUTH_SOCK", socket)
        assert "still has its place" not in computer.pulumi("destroy", "--yes", "-f").ok().output
    assert old.on("phone-1", "docker node ls -q 2>/dev/null || true") == ""
