"""The ports, folder and configuration of a lab's virtual phone."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from cloudlet.simulator.system import STATE
from cloudlet.simulator.topology import USER, SimulatedLab
from cloudlet.simulator.virtual.architectures import AMD64, Architecture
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
_ROUTER_UPLINK = "10.0.3.15"


@dataclass(frozen=True, kw_only=True)
class Endpoints:
    """The addresses, ports and files of the virtual phone of ``lab``."""

    lab: SimulatedLab
    architecture: Architecture = AMD64

    @property
    def folder(self) -> Path:
        return STATE / "labs" / self.lab.name / "virtual"

    @property
    def name(self) -> str:
        """The virtual machine's name, which is in the command line of its QEMU process."""
        return f"{self.lab.network}-virtual"

    @property
    def ports(self) -> list[int]:
        """The host's ports, on the lab's address 127.0.0.X, that are forwarded to the phone."""
        return [CABLE_PORT, *_OVER_WIFI]

    @property
    def networks(self) -> list[str]:
        """QEMU's ``-netdev`` values for two networks: the phone's USB cable, and a link from the
        host to the simulated wifi router, or directly to the phone if it has no wifi."""
        target = _ROUTER_UPLINK if self.architecture.has_wifi else ADDRESS
        subnet = f"{target.rpartition('.')[0]}.0/24"
        over_wifi = {port: f"{target}:{inside}" for port, inside in _OVER_WIFI.items()}
        return [
            cable(self.lab.loopback, {CABLE_PORT: 22}),
            user_network("uplink", subnet, self.lab.loopback, over_wifi),
        ]


def cable(loopback: str, ports: Mapping[int, int]) -> str:
    """Returns QEMU's ``-netdev`` value for a phone's USB cable. ``ports`` forwards ports of the
    address ``loopback`` to ports of the phone."""
    inside = {port: f"172.16.42.1:{phone_port}" for port, phone_port in ports.items()}
    return user_network("cable", "172.16.42.0/24", loopback, inside)


def configuration(place: Endpoints) -> str:
    """Returns the ``config:`` block for a lab that has adopted the virtual phone with `adopt`."""
    lab = place.lab
    key = f".cloudlet/labs/{lab.name}/id_ed25519"
    has_wifi = place.architecture.has_wifi
    wifi = "  cloudlet:wifi: {ssid: cloudlet, forget: [ut-public]}\n" if has_wifi else ""
    return f"""\
config:
  cloudlet:phones:
    phone-1: {{address: {ADDRESS}, role: manager, ssh: {{host: {lab.loopback}, port: {WIFI_PORT}}}}}
  cloudlet:ssh: {{user: {USER}, privateKeyFile: {key}, allowPasswords: cable}}
{wifi}  cloudlet:routing: mesh
  cloudlet:engine: {{registryMirror: "http://{ROUTER if has_wifi else ADDRESS}:5000"}}
"""
