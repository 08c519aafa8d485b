"""Ten phones with the same cable address, each on its own cable. The tests build on each other.

Every command runs on the simulated computer, which has no route to a real 172.16.42.1.
"""

from __future__ import annotations

import os
import subprocess
from contextlib import AbstractContextManager

import pytest

from cloudlet.simulator import kinds
from cloudlet.simulator.commands import locked
from cloudlet.simulator.topology import SimulatedLab as LabNames
from tests.support.lab.harness import KINDS, NAME, Lab, Run, cloudlet, command_lines
from tests.support.lab.terminal import Terminal, running

pytestmark = pytest.mark.slow

NETWORK = LabNames(name=NAME).subnet.removesuffix(".0/24")
# The simulator's names. The lab's names differ, because the file begins with two of its own.
MACHINES = [f"phone-{number}" for number in range(1, 11)]
WRONG_PASSWORD, PULLED = "phone-5", "phone-6"
# The simulator leaves this one to root, for OpenSSH.
CAP_SETGID = 1 << 6
STATIC = {"ssid": "cloudlet", "forget": ["ut-public"], "static": {"gateway": f"{NETWORK}.1"}}


@pytest.fixture(scope="module")
def hub(tmp_path_factory: pytest.TempPathFactory, removed_at_the_end: None) -> Lab:
    lab = Lab(tmp_path_factory.mktemp("hub"))
    with locked(LabNames(name=NAME)) as lifecycle:
        wanted = {phone: kinds.parse(words) for phone, words in KINDS.items()}
        lifecycle.up(len(MACHINES), wanted, blank=True, closed=True, images=())
    phones = {
        "teacher": {"address": f"{NETWORK}.101", "role": "manager"},
        "window": {"address": f"{NETWORK}.102"},
    }
    lab.configure(phones=phones, wifi=STATIC, stacks=None, entryAddress=None)
    lab.config.write_text(f"# class 7b\n{lab.config.read_text()}")
    lab.lab("usb", "plug", *MACHINES).ok()
    return lab


def on_computer(lab: Lab, *words: str) -> list[str]:
    return cloudlet("lab", "--name", NAME, "usb", "run", *lab.command(*words))


def run(lab: Lab, *words: str) -> Run:
    return lab._run(on_computer(lab, *words))


def adopting(lab: Lab, *, status: int) -> AbstractContextManager[Terminal]:
    return running(on_computer(lab, "adopt", "--all"), lab.environment, status=status)


def names(lab: Lab) -> dict[str, str]:
    """The lab's name for each machine whose host key is in the lab's file."""
    by_key = {entry.get("hostKey"): name for name, entry in lab.value("phones").items()}
    keys = {
        machine: lab.on(machine, "cut -d ' ' -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub").strip()
        for machine in MACHINES
    }
    return {machine: by_key[key] for machine, key in keys.items() if key in by_key}


def adopted(lab: Lab) -> list[str]:
    """The machines that have the name and the address that the lab's file has for their key."""
    phones, found = lab.value("phones"), []
    for machine, name in names(lab).items():
        seen = lab.on(machine, "hostname; cat /dev/tty1; ip -4 -o address show dev wlan0")
        has_name = seen.startswith(f"{name}\n") and f"   {name}   " in seen
        if has_name and f" {phones[name]['address']}/24 " in seen:
            found.append(machine)
    return found


def changed(lab: Lab) -> list[str]:
    """The machines that cloudlet has changed."""
    look = "ls -d /var/lib/cloudlet /home/cloudlet/.ssh 2>/dev/null; true"
    return [machine for machine in MACHINES if lab.on(machine, look)]


def set_on_computer(setting: str, value: int) -> None:
    """The computer's own /proc/sys is read-only."""
    inspect = ["docker", "inspect", "--format={{.State.Pid}}", f"cloudlet-{NAME}-computer"]
    process = subprocess.check_output(inspect, text=True).strip()
    enter = [*(["sudo"] if os.geteuid() else []), "nsenter", f"--target={process}", "--net"]
    subprocess.run([*enter, "sh", "-c", f"echo {value} >/proc/sys/net/{setting}"], check=True)


def test_the_simulated_computer_has_no_privileges_and_no_way_out(hub: Lab) -> None:
    seen = hub.lab("usb", "run", "sh", "-c", "grep CapEff /proc/self/status; ip -4 route").ok()
    capabilities, *routes = seen.output.splitlines()
    assert int(capabilities.split()[1], 16) == (0 if os.getuid() else CAP_SETGID)
    assert {route.split()[0] for route in routes} == {"172.16.42.0/24", f"{NETWORK}.0/24"}


def test_no_phone_is_changed_without_a_choice_or_a_yes(hub: Lab) -> None:
    one = run(hub, "adopt", "teacher", "--yes")
    assert one.status == 1
    assert "10 phones are on USB" in one.output
    every = run(hub, "adopt", "--all")
    assert every.status == 1
    assert every.output.count("Simulated phone") == 10
    assert "YES=1" in every.output
    assert changed(hub) == []


def test_with_a_wrong_password_and_a_pulled_cable_the_other_eight_finish(hub: Lab) -> None:
    hub.on(WRONG_PASSWORD, "echo cloudlet:different | chpasswd")
    # Holds this phone in the middle of its adoption, at its first question to NetworkManager.
    held = "#!/bin/sh\ntouch /tmp/asked; while [ -e /tmp/held ]; do sleep 1; done; exit 1"
    hub.on(PULLED, f"cd /usr/local/bin; touch /tmp/held; echo '{held}' >nmcli; chmod +x nmcli")
    with command_lines(hub) as lines, adopting(hub, status=1) as terminal:
        assert "to 10 phones" in terminal.until("Type yes")
        terminal.type("yes")
        terminal.until_true(lambda: hub.on(PULLED, "find /tmp -maxdepth 1 -name asked"), 60)
        hub.lab("usb", "pull", PULLED).ok()
        seen = terminal.until("Connect the next phones")
        terminal.type("")
        terminal.until("adopted 8 phones")
        terminal.until("could not adopt 2 phones (USB port 1-1.5, 1-1.6)")
    hub.on(PULLED, "rm /usr/local/bin/nmcli /tmp/held")
    assert "Type yes" not in seen
    assert "accepts neither the key" in seen.partition("USB port 1-1.5, ")[2]
    assert "USB port 1-1.6, phone-4: its cable was pulled" in seen
    assert adopted(hub) == [it for it in MACHINES if it not in (WRONG_PASSWORD, PULLED)]
    assert names(hub)["phone-1"] == "teacher"
    assert hub.value("phones")["teacher"]["role"] == "manager"
    assert hub.config.read_text().startswith("# class 7b\n")
    assert not [text for text in (seen, *lines) if "my-secure-password" in text]


def test_a_second_run_skips_the_finished_ones_and_waits_for_the_next_batch(hub: Lab) -> None:
    hub.on(WRONG_PASSWORD, "echo cloudlet:1234 | chpasswd")
    before = names(hub)
    with adopting(hub, status=0) as terminal:
        listed = terminal.until("Type yes")
        assert listed.count("already adopted") == 8
        assert "to 1 phone." in listed
        terminal.type("yes")
        terminal.until("Connect the next phones")
        hub.lab("usb", "pull", "phone-2").ok()
        terminal.until("you unplugged window (USB port 1-1.2)")
        hub.lab("usb", "plug", PULLED).ok()
        assert "adopt again" in terminal.until("Type yes")
        terminal.type("yes")
        terminal.until("Connect the next phones")
        terminal.type("")
        terminal.until("adopted 2 phones")
    assert adopted(hub) == MACHINES
    assert before.items() <= names(hub).items()
    assert len({entry["address"] for entry in hub.value("phones").values()}) == 10


def test_only_the_named_phone_shows_its_name(hub: Lab) -> None:
    for machine in MACHINES:
        hub.on(machine, ": >/dev/tty1")
    name = names(hub)["phone-3"]
    assert f"{name} showed its name" in run(hub, "identify", name).ok().output
    assert [it for it in MACHINES if name in hub.on(it, "cat /dev/tty1")] == ["phone-3"]


def test_with_strict_rp_filter_the_phones_move_to_a_new_wifi_over_ipv6(hub: Lab) -> None:
    moved = MACHINES[:4]
    hub.lab("usb", "pull", *MACHINES).ok()
    hub.lab("usb", "plug", *moved).ok()
    set_on_computer("ipv4/conf/all/rp_filter", 1)
    for machine in moved:
        hub.lab("air", machine, "add", "attic", "--password", "my-secure-password").ok()
    before, phones = names(hub), hub.value("phones")
    hub.configure(phones=phones, wifi={"ssid": "attic"}, stacks=None, entryAddress=None)
    done = run(hub, "adopt", "--all", "--yes").ok()
    assert done.output.count("adopt again") == 4
    assert names(hub) == before
    for number, machine in enumerate(moved, 11):
        assert hub.value("phones")[before[machine]]["address"] == f"{NETWORK}.{number}"

    for machine in moved:
        hub.on(machine, "echo 1 >/proc/sys/net/ipv6/conf/usb0/disable_ipv6")
    done = run(hub, "adopt", "--all", "--yes")
    assert done.status == 1
    assert done.output.count("already adopted") == 1
    assert done.output.count("sysctl net.ipv4.conf.all.rp_filter=2") == 3
    set_on_computer("ipv4/conf/all/rp_filter", 2)


def test_a_copy_of_an_adopted_phone_is_refused(hub: Lab) -> None:
    hub.lab("usb", "pull", *MACHINES).ok()
    hub.lab("replace", "phone-10").ok()
    key = "/etc/ssh/ssh_host_ed25519_key"
    for file in (key, f"{key}.pub"):
        hub.on("phone-10", f"printf %s '{hub.on('phone-1', f'cat {file}')}' >{file}")
    hub.lab("reboot", "phone-10").ok()
    hub.lab("usb", "plug", "phone-10").ok()
    done = run(hub, "adopt", "--all", "--yes")
    assert done.status == 1
    assert "has the host key of teacher, but teacher is a different phone" in done.output
    assert "phone-10" not in changed(hub)


def test_one_of_several_cables_can_be_chosen_and_the_adopted_phones_become_a_swarm(
    hub: Lab,
) -> None:
    hub.lab("replace", "phone-10").ok()
    hub.lab("air", "phone-10", "add", "attic", "--password", "my-secure-password").ok()
    hub.lab("usb", "plug", "phone-9", "phone-10").ok()
    phones = {name: hub.value("phones")[name] for name in ("teacher", "window")}
    hub.configure(phones=phones, wifi={"ssid": "attic"}, stacks=None, entryAddress=None)
    run(hub, "adopt", "door", "--cable", "172.16.42.1%cable10").ok()
    assert names(hub)["phone-10"] == "door"
    run(hub, "pulumi", "up", "--yes", "--stack", "dev", "--config-file", str(hub.config)).ok()
    nodes = hub.on("phone-1", "docker node ls --format '{{.Hostname}} {{.Status}}'")
    assert sorted(nodes.splitlines()) == ["phone-10 Ready", "teacher Ready", "window Ready"]
