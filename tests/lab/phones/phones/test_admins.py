"""Only admins get in: an older lab gets the settings, one after the other, and is removed."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from cloudlet.simulator.ssh import answers
from tests.support.keys import agent, private_key, public_key
from tests.support.lab.access import (
    CABLE,
    LINK_LOCAL,
    cable,
    documented,
    link,
    listening,
    logs_in,
    port_for,
    wifi,
)
from tests.support.lab.harness import LOOPBACK, NAME, ROOT, Lab, own_configuration, wait_for
from tests.support.lab.phones import snapshot

pytestmark = pytest.mark.slow

KINDS = {"phone-1": "doas", "phone-2": "nura"}
OWN = ROOT / ".cloudlet" / "labs" / NAME / "id_ed25519"
KEYS = "/home/cloudlet/.ssh/authorized_keys"
SETTINGS = "/etc/ssh/sshd_config.d"
# postmarketOS asks for the password in both of SSH's ways, and Debian in one.
AS_POSTMARKETOS = f"""echo KbdInteractiveAuthentication yes >{SETTINGS}/50-postmarketos.conf
kill -HUP $(cat /run/sshd.pid)"""
# cloudlet checks sshd's new settings with this program, in the middle of its change.
SLOW_CHECK = """printf '#!/bin/sh\\nsleep 5\\nexec /usr/sbin/sshd "$@"\\n' >/usr/sbin/sshd.pam
chmod 755 /usr/sbin/sshd.pam"""
STACK = """services:
  idle:
    image: busybox:1
    command: sleep 86400
    stop_grace_period: 1s
    deploy: {mode: global}
"""


def configure(lab: Lab, key: Path = OWN, stack: str = "idle", **ssh: Any) -> None:
    own = own_configuration(len(KINDS))
    (lab.folder / "idle.yml").write_text(STACK)
    lab.configure(
        phones=own["cloudlet:phones"],
        ssh={"user": "cloudlet", "privateKeyFile": str(key), **ssh},
        stacks={stack: {"file": str(lab.folder / "idle.yml")}},
        registry={"phone": "phone-1"},
        secrets=None,
    )


@pytest.fixture(scope="module")
def blank(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    made = Lab(tmp_path_factory.mktemp("admins"))
    made.lab("down", "--keep-images").ok()
    made.lab("up", str(len(KINDS)), *(f"--kind={one}={kind}" for one, kind in KINDS.items())).ok()
    for phone in KINDS:
        made.on(phone, AS_POSTMARKETOS)
    yield made
    made.lab("down", "--keep-images").ok()


@pytest.fixture(scope="module")
def found(blank: Lab) -> dict[str, dict[str, str]]:
    return {phone: snapshot(blank, phone) for phone in KINDS}


@pytest.fixture(scope="module")
def older(blank: Lab, found: dict[str, dict[str, str]]) -> Lab:
    """A running lab whose phones have no rule for passwords."""
    configure(blank, allowPasswords="anywhere")
    blank.up().ok()
    return blank


@pytest.fixture(scope="module")
def bob(older: Lab) -> Path:
    return private_key(older.folder / "bob")


def unconfirmed(lab: Lab) -> list[str]:
    ask = "find /var/lib/cloudlet -maxdepth 1 -name 'admission.*' -o -name 'taken.*'"
    return [phone for phone in KINDS if lab.on(phone, ask)]


def kill_up_in_the_change(lab: Lab) -> None:
    for phone in KINDS:
        lab.on(phone, SLOW_CHECK)
    with lab.running_up("-condition updating") as process:
        assert wait_for(lambda: unconfirmed(lab) == list(KINDS), 60)
        # The whole session, because an official plugin outlives Pulumi, and would confirm.
        subprocess.run(["pkill", "-KILL", "--session", str(process.pid)], check=True)
    script = "pgrep -f 'sh -s -- chang[e]' || true"
    assert wait_for(lambda: not any(lab.on(phone, script) for phone in KINDS), 60)
    for phone in KINDS:
        lab.on(phone, "rm /usr/sbin/sshd.pam")
        assert answers(LOOPBACK, wifi(lab, phone), 30)
    assert unconfirmed(lab) == list(KINDS)


def test_a_lab_that_says_so_keeps_its_password(older: Lab) -> None:
    older.pulumi("preview", "--expect-no-changes").ok()
    assert [logs_in(wifi(older, phone)) for phone in KINDS] == [True, True]


def test_a_lab_with_a_registry_listens_on_the_documented_ports(older: Lab) -> None:
    places = ("every phone", "managers", "the phone of `cloudlet:registry`")
    assert listening(older, "phone-1") == documented(*places)
    assert listening(older, "phone-2") == documented("every phone", "phones with systemd")


def test_after_a_killed_up_the_key_logs_in_and_the_phones_roll_back_by_themselves(
    older: Lab,
) -> None:
    configure(older, allowPasswords="cable")
    kill_up_in_the_change(older)
    assert [logs_in(wifi(older, phone), OWN) for phone in KINDS] == [True, True]
    # With systemd, the change is killed with its login, before sshd has read the new file.
    assert [logs_in(wifi(older, phone)) for phone in KINDS] == [False, True]
    assert wait_for(lambda: not unconfirmed(older), 150)
    for phone in KINDS:
        assert older.on(phone, f"sleep 2; ls {SETTINGS} | grep cloudlet || true") == ""
        assert logs_in(wifi(older, phone))


def test_an_up_right_after_a_killed_one_finishes_the_change_and_restarts_no_task(
    older: Lab,
) -> None:
    tasks = older.tasks()
    kill_up_in_the_change(older)
    assert "ssh.allowPasswords anywhere → cable" in older.up().ok().output
    assert not unconfirmed(older)
    assert older.tasks() == tasks
    older.pulumi("preview", "--refresh", "--expect-no-changes").ok()


@pytest.mark.parametrize("phone", KINDS)
def test_the_password_logs_in_over_the_cable_only(older: Lab, phone: str) -> None:
    assert not logs_in(wifi(older, phone))
    link_local = f"{LINK_LOCAL}%end"
    with cable(older, phone) as usual, link(older, phone, "wlan1", "192.0.2"):
        assert logs_in(usual)
        with port_for(phone, "usb0", link_local) as port:
            assert logs_in(port)
        # The simulated firewall lets no IPv6 in over the wifi.
        for address in (CABLE,) if KINDS[phone] == "nura" else (CABLE, link_local):
            with port_for(phone, "wlan1", address) as port:
                assert not logs_in(port)


def test_a_key_that_is_not_listed_fails_before_a_phone_changes(older: Lab, bob: Path) -> None:
    configure(older, allowPasswords="cable", admins={"bob": public_key(bob)})
    before = older.on("phone-1", f"cat {KEYS}")
    failed = older.up()
    assert failed.status != 0
    assert f"add the line `YOUR-NAME: {public_key(OWN)}`" in failed.output
    assert older.on("phone-1", f"cat {KEYS}") == before


def test_an_added_admin_logs_in_and_a_strangers_key_is_named(older: Lab, bob: Path) -> None:
    stranger = public_key(private_key(older.folder / "stranger"))
    older.on("phone-2", f"echo '{stranger} eve@home' >>{KEYS}")
    admins = {"ada": public_key(OWN), "bob": f"{public_key(bob)} bob@laptop"}
    configure(older, allowPasswords="cable", admins=admins)
    assert "ssh.admins: bob is added" in older.pulumi("preview").ok().output
    printed = older.up().ok().output
    assert "phone-2 also accepts keys that cloudlet did not install: 'eve@home'" in printed
    assert "phone-1 also accepts" not in printed
    assert [logs_in(wifi(older, phone), bob) for phone in KINDS] == [True, True]


def test_a_removed_key_is_gone_and_up_names_the_phone_that_was_off(older: Lab, bob: Path) -> None:
    configure(older, allowPasswords="cable", admins={"ada": public_key(OWN)})
    older.lab("stop", "phone-2").ok()
    printed = older.up().ok().output
    assert "phone-2 does not answer, so it still accepts the key of bob" in printed
    assert not logs_in(wifi(older, "phone-1"), bob)
    older.lab("start", "phone-2").ok()
    assert logs_in(wifi(older, "phone-2"), bob)
    older.up().ok()
    assert not logs_in(wifi(older, "phone-2"), bob)
    older.pulumi("preview", "--expect-no-changes").ok()


def test_refresh_and_up_repair_logins_that_somebody_changed(older: Lab) -> None:
    older.on("phone-1", f"rm {SETTINGS}/10-cloudlet.conf; kill -HUP $(cat /run/sshd.pid)")
    older.pulumi("refresh", "--yes", "--skip-preview").ok()
    assert "phone-1: sshd's rule for passwords differs" in older.up().ok().output
    assert not logs_in(wifi(older, "phone-1"))
    older.pulumi("preview", "--expect-no-changes").ok()


def test_if_the_key_fails_after_the_change_the_password_still_logs_in(older: Lab) -> None:
    admins = {"ada": public_key(OWN)}
    configure(older, allowPasswords="anywhere", admins=admins)
    older.up().ok()
    # The owner's setting, which sshd has not read yet.
    older.on("phone-2", f"echo AuthorizedKeysFile .ssh/elsewhere >{SETTINGS}/owner.conf")
    configure(older, allowPasswords="cable", admins=admins)
    failed = older.up()
    assert failed.status != 0
    assert "phone-2: your key did not log in after the change" in failed.output
    assert logs_in(wifi(older, "phone-2"))
    older.on("phone-2", f"rm {SETTINGS}/owner.conf; kill -HUP $(cat /run/sshd.pid)")
    older.up().ok()
    assert not logs_in(wifi(older, "phone-2"))


def test_who_lost_the_only_key_gets_in_over_the_cable_and_removes_it(older: Lab) -> None:
    new = private_key(older.folder / "new")
    configure(older, new, allowPasswords="cable", admins={"ada": public_key(new)})
    refused = older.operations("adopt", "phone-1", "--cable", f"{LOOPBACK}:2201")
    assert refused.status == 1
    assert "takes no password over this network" in refused.output
    for phone in KINDS:
        with cable(older, phone) as port:
            older.operations("adopt", phone, "--cable", f"{LOOPBACK}:{port}").ok()
    older.up().ok()
    assert [logs_in(wifi(older, phone), OWN) for phone in KINDS] == [False, False]


def test_a_key_with_a_passphrase_does_everything_through_the_agent(
    older: Lab, found: dict[str, dict[str, str]], bob: Path
) -> None:
    """The last test, because it removes the lab."""
    plain = older.folder / "new"
    locked = older.folder / "locked"
    locked.write_bytes(plain.read_bytes())
    locked.chmod(0o600)
    subprocess.run(["ssh-keygen", "-q", "-p", "-N", "open-sesame", "-f", locked], check=True)
    admins = {"ada": public_key(plain)}
    # A stack with a new name needs the docker provider.
    configure(older, locked, "other", allowPasswords="cable", admins=admins)
    older.environment.pop("SSH_AUTH_SOCK", None)
    older.pulumi("preview").ok()
    for refused in (older.up(), older.operations("shell", "phone-1", "--", "true")):
        assert refused.status != 0
        assert f"run `ssh-add {locked}`" in refused.output

    with agent(bob, plain) as socket:
        older.environment["SSH_AUTH_SOCK"] = socket
        engine = older.pulumi("up", "--yes", "--skip-preview", "--replace=**phone-2-engine").ok()
        assert "phone-2-engine replaced" in engine.output
        assert "other_idle" in older.operations("shell", "phone-2", "--", "docker", "ps").output
        older.operations("status").ok()
        older.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    state = older.pulumi("stack", "export", "--show-secrets").ok().output
    assert "PRIVATE KEY" not in state
    locked.rename(locked.with_name("away"))
    older.pulumi("preview", "--expect-no-changes").ok()
    locked.with_name("away").rename(locked)

    assert older.destroy().status != 0
    assert yaml.safe_load(older.pulumi("stack", "output", "--json").ok().output)["swarmId"]
    with agent(plain) as socket:
        older.environment["SSH_AUTH_SOCK"] = socket
        older.destroy().ok()
    assert {phone: snapshot(older, phone) for phone in KINDS} == found
    assert [logs_in(wifi(older, phone)) for phone in KINDS] == [False, False]
