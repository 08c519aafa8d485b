"""The virtual phone's machine: what QEMU is told, and how it and the phone inside are spoken to."""

from __future__ import annotations

import base64
import json
import socket
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from cloudlet.simulator.base import KEYRING
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.simulator.virtual import disk_image
from cloudlet.simulator.virtual.architectures import AMD64, ARMHF
from cloudlet.simulator.virtual.place import (
    ADDRESS,
    CABLE_PORT,
    WIFI_PORT,
    Endpoints,
    configuration,
)
from cloudlet.simulator.virtual.qemu import Machine
from tests.support.lab_machine import Machine as Computer

PLACE = Endpoints(lab=SimulatedLab(name="attic"))


def machine(folder: Path) -> Machine:
    return Machine(name=PLACE.name, folder=folder, image=folder, networks=PLACE.networks)


@pytest.mark.parametrize("architecture", [AMD64, ARMHF], ids=lambda each: each.name)
def test_the_virtual_phones_ports_are_on_the_labs_loopback_address_and_nothing_else_gets_out(
    tmp_path, architecture
):
    networks = replace(PLACE, architecture=architecture).networks
    own = replace(machine(tmp_path), architecture=architecture, networks=networks)
    command = " ".join(own.command())
    forwarded = [part for part in command.replace(" ", ",").split(",") if "hostfwd" in part]
    assert len(forwarded) == len(PLACE.ports)
    assert all(part.startswith(f"hostfwd=tcp:{PLACE.lab.loopback}:") for part in forwarded)
    assert command.count("-netdev user") == command.count("restrict=on") == 2


def test_the_virtual_phones_ports_are_none_of_a_simulated_phone() -> None:
    simulated = {port for phone in PLACE.lab.phones(99) for port in phone.ports}
    assert not simulated & set(PLACE.ports)


def test_the_configuration_reaches_the_virtual_phone_over_the_wifi() -> None:
    config = yaml.safe_load(configuration(PLACE))["config"]
    assert config["cloudlet:phones"]["phone-1"] == {
        "address": ADDRESS,
        "role": "manager",
        "ssh": {"host": PLACE.lab.loopback, "port": WIFI_PORT},
    }
    assert CABLE_PORT != WIFI_PORT


def test_the_arm_phones_configuration_has_no_wifi_and_the_phones_own_registry_mirror():
    config = yaml.safe_load(configuration(replace(PLACE, architecture=ARMHF)))["config"]
    assert "cloudlet:wifi" not in config
    assert config["cloudlet:engine"] == {"registryMirror": f"http://{ADDRESS}:5000"}


def answering(folder: Path, name: str, answer: Callable[[bytes], bytes]) -> threading.Thread:
    """One connection to the socket ``name``: each line that comes gets its answer."""
    server = socket.socket(socket.AF_UNIX)
    server.bind(str(folder / name))
    server.listen()

    def serve() -> None:
        with server, server.accept()[0] as client, client.makefile("rwb") as stream:
            for line in stream:
                stream.write(answer(line))
                stream.flush()

    thread = threading.Thread(target=serve)
    thread.start()
    return thread


def test_a_script_runs_inside_and_an_old_answer_is_not_taken_for_its_own(tmp_path: Path) -> None:
    def door(line: bytes) -> bytes:
        mark, script = line.split()
        assert base64.b64decode(script) == b"uname; false"
        return b"0ldmark 0 \n" + mark + b" 1 " + base64.b64encode(b"Linux\n") + b"\n"

    served = answering(tmp_path, "door", door)
    assert machine(tmp_path).run("uname; false") == Completed(code=1, out="Linux\n")
    served.join()


def test_a_phone_that_is_off_runs_no_script(tmp_path: Path) -> None:
    assert machine(tmp_path).run("true").code == 124


def test_what_qemu_refuses_is_reported_in_its_words(tmp_path: Path) -> None:
    def control(line: bytes) -> bytes:
        if json.loads(line)["execute"] == "qmp_capabilities":
            return b'{"return": {}}\n'
        return b'{"event": "RESUME"}\n{"error": {"class": "GenericError", "desc": "no such"}}\n'

    served = answering(tmp_path, "control", control)
    with pytest.raises(LabError, match="cloudlet-attic-virtual: QEMU reports: no such"):
        machine(tmp_path).control("cont")
    served.join()


def test_only_the_packages_that_are_missing_are_installed() -> None:
    def fails(command: Sequence[str]) -> Completed | None:
        return Completed(code=100, error="E: no room") if "install" in command else None

    there = {"apt-get", "mkfs.ext4", "mmdebstrap", "qemu-img"}
    computer = Computer(programs=there, answer=lambda _: None)
    disk_image.ensure_tools(computer, lambda _: None)
    assert [*computer.commands[-1][-2:]] == ["qemu-system-x86", "debian-archive-keyring"]
    assert not computer.ran("qemu-utils")
    whole = Computer(
        programs={*disk_image.TOOLS, AMD64.qemu}, answer=lambda _: None, files={KEYRING: ""}
    )
    disk_image.ensure_tools(whole, lambda _: None)
    assert not whole.commands
    with pytest.raises(LabError, match="apt-get install failed: E: no room"):
        disk_image.ensure_tools(Computer(programs=there, answer=fails), lambda _: None)


def test_the_arm_phone_installs_its_own_emulator_and_build_tools():
    programs = {"apt-get", "cpio", *disk_image.TOOLS}
    computer = Computer(programs=programs, answer=lambda _: None, files={KEYRING: ""})
    disk_image.ensure_tools(computer, lambda _: None, ARMHF)
    assert [*computer.commands[-1][-2:]] == ["kmod", "qemu-system-arm"]
