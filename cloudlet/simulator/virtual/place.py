"""The ports, files and configuration of a lab's virtual phone."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from cloudlet.simulator.names import USER, Lab
from cloudlet.simulator.system import STATE

# These ports are above those of simulated phones, so that one lab may have both.
CABLE_PORT = 2300
WIFI_PORT = 2301
WEB_PORT = 2380
HTTP_PORT = 2381
HTTPS_PORT = 2382
# The phone's address in its own network, the same in every lab: no packet leaves this computer.
ADDRESS = "192.168.8.11"
ROUTER = "192.168.8.1"
PASSWORD = "1234"
WIFI_PASSWORD = "my-secure-password"


@dataclass(frozen=True, kw_only=True)
class Place:
    """The addresses, ports and files of the virtual phone of ``lab``."""

    lab: Lab

    @property
    def folder(self) -> Path:
        """QEMU's files while the phone exists."""
        return STATE / "labs" / self.lab.name / "virtual"

    @property
    def name(self) -> str:
        """The phone's name in QEMU, by which its process can be found."""
        return f"{self.lab.network}-virtual"

    @property
    def ports(self) -> dict[int, str]:
        """Ports of the lab's loopback address, and where they lead, for QEMU's two networks."""
        over_wifi = {WIFI_PORT: 22, WEB_PORT: 8080, HTTP_PORT: 80, HTTPS_PORT: 443}
        return {CABLE_PORT: "172.16.42.1:22"} | {
            port: f"10.0.3.15:{inside}" for port, inside in over_wifi.items()
        }


def configuration(place: Place) -> str:
    """The ``config:`` block of a Pulumi stack file for this phone, after it is adopted."""
    lab = place.lab
    key = f".cloudlet/labs/{lab.name}/id_ed25519"
    return f"""\
config:
  cloudlet:phones:
    phone-1: {{address: {ADDRESS}, role: manager, ssh: {{host: {lab.loopback}, port: {WIFI_PORT}}}}}
  cloudlet:ssh: {{user: {USER}, privateKeyFile: {key}, allowPasswords: cable}}
  cloudlet:wifi: {{ssid: cloudlet, forget: [ut-public]}}
  cloudlet:routing: mesh
  cloudlet:engine: {{registryMirror: "http://{ROUTER}:5000"}}
"""
