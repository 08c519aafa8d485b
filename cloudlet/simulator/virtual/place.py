"""The ports, files and configuration of a lab's virtual phone."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from cloudlet.simulator.system import STATE
from cloudlet.simulator.topology import USER, SimulatedLab
from cloudlet.simulator.virtual.qemu import user_network

# These ports are above those of simulated phones, so that one lab may have both.
CABLE_PORT = 2300
WIFI_PORT = 2301
WEB_PORT = 2380
HTTP_PORT = 2381
HTTPS_PORT = 2382
_OVER_WIFI = {WIFI_PORT: 22, WEB_PORT: 8080, HTTP_PORT: 80, HTTPS_PORT: 443}
# The phone's address in its own network, the same in every lab: no packet leaves this computer.
ADDRESS = "192.168.8.11"
ROUTER = "192.168.8.1"
PASSWORD = "1234"
WIFI_PASSWORD = "my-secure-password"


@dataclass(frozen=True, kw_only=True)
class Place:
    """The addresses, ports and files of the virtual phone of ``lab``."""

    lab: SimulatedLab

    @property
    def folder(self) -> Path:
        """QEMU's files while the phone exists."""
        return STATE / "labs" / self.lab.name / "virtual"

    @property
    def name(self) -> str:
        """The phone's name in QEMU, by which its process can be found."""
        return f"{self.lab.network}-virtual"

    @property
    def ports(self) -> list[int]:
        """The ports of the lab's loopback address that lead to the phone."""
        return [CABLE_PORT, *_OVER_WIFI]

    @property
    def networks(self) -> list[str]:
        """The cable, and the uplink of the wifi's router."""
        over_wifi = {port: f"10.0.3.15:{inside}" for port, inside in _OVER_WIFI.items()}
        return [
            cable(self.lab.loopback, {CABLE_PORT: 22}),
            user_network("uplink", "10.0.3.0/24", self.lab.loopback, over_wifi),
        ]


def cable(loopback: str, ports: Mapping[int, int]) -> str:
    """A phone's USB cable. ``ports`` maps ports of the address ``loopback`` to the phone's."""
    inside = {port: f"172.16.42.1:{own}" for port, own in ports.items()}
    return user_network("cable", "172.16.42.0/24", loopback, inside)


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
