"""Generates a simulated lab's Pulumi configuration, and finds simulated phones in such YAML."""

import json
from contextlib import suppress
from pathlib import Path
from typing import Any

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.topology import MAX_PHONES, USER, SimulatedLab, SimulatedPhone
from components.base import user_files

_MANAGERS = 3


def block(lab: SimulatedLab, count: int) -> str:
    """Returns a lab's YAML for `count` simulated phones, with 3 managers (1 if `count` < 3)."""
    managers = _MANAGERS if count >= _MANAGERS else 1
    lines = ["config:", "  cloudlet:phones:"]
    for number, phone in enumerate(lab.phones(count), 1):
        role = "manager" if number <= managers else "worker"
        # The last phone is the storage node; if it is a worker, no manager holds data.
        labels = ', labels: {storage: "true"}' if number == count else ""
        lines.append(
            f"    {phone.name}: {{address: {phone.address}, role: {role}, "
            f"ssh: {{host: {lab.loopback}, port: {phone.ssh_port}}}{labels}}}"
        )
    key = f".cloudlet/labs/{lab.name}/id_ed25519"
    lines += [
        f"  cloudlet:ssh: {{user: {USER}, privateKeyFile: {key}, allowPasswords: cable}}",
        "  cloudlet:wifi: {ssid: cloudlet, forget: [ut-public]}",
        f"  cloudlet:entryAddress: {lab.loopback}",
        f"  cloudlet:engine: {{registryMirror: {json.dumps(lab.mirror)}}}",
    ]
    return "\n".join(lines) + "\n"


def phones_in(file: Path, lab: SimulatedLab) -> dict[str, SimulatedPhone]:
    """Returns the simulated phones of a lab's file, by their names there. Skips real phones.

    Raises:
        LabError: a phone's address and its SSH port belong to different simulated phones.
    """
    by_address = {phone.address: phone for phone in lab.phones(MAX_PHONES)}
    by_port = {str(phone.ssh_port): phone for phone in by_address.values()}
    phones: dict[str, SimulatedPhone] = {}
    for name, (address, port) in _written_phones(file, lab).items():
        if not (phone := by_address.get(address)):
            if port in by_port and address.startswith(lab.subnet.removesuffix("0/24")):
                raise LabError(
                    f"{file.name}: phones.{name}.address: no simulated phone has {address}; write "
                    f"{by_port[port].address}"
                )
        elif port and port != str(phone.ssh_port):
            raise LabError(
                f"{file.name}: phones.{name}.ssh.port: the simulated phone at {address} does not "
                f"have port {port}; write {phone.ssh_port}, or correct the address"
            )
        else:
            phones[name] = phone
    return phones


def _written_phones(file: Path, lab: SimulatedLab) -> dict[str, tuple[str, str]]:
    """Returns each phone's address, and its SSH port if that is a port of this computer."""
    endpoints: dict[str, tuple[str, str]] = {}
    # The Pulumi program reads this file next, and reports any mistake.
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
        phones: dict[str, Any] = user_files.read_yaml(file)["config"]["cloudlet:phones"]
        for name, phone in phones.items():
            ssh: dict[str, Any] = phone.get("ssh") or {}
            port = ssh.get("port", 22) if ssh.get("host") == lab.loopback else ""
            endpoints[name] = str(phone["address"]), str(port)
    return endpoints


def with_host_key(text: str, lab: SimulatedLab) -> list[str]:
    """Returns the simulated phones that have an SSH host key in `text`, a lab's configuration."""
    if "hostKey" not in text:
        return []
    phones: dict[str, Any] = user_files.load_yaml(text)["config"].get("cloudlet:phones") or {}
    simulated = [{"host": lab.loopback, "port": phone.ssh_port} for phone in lab.phones(MAX_PHONES)]
    return [
        name
        for name, phone in phones.items()
        if phone and phone.get("hostKey") and phone.get("ssh") in simulated
    ]
