"""Controls a simulated phone's clock, its wifi adapter, and the wifi networks in its range."""

import json
from dataclasses import dataclass
from typing import Any

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError

# Read by the stand-ins in phone/rootfs: usr/bin/date and .../lib/phone/service.py.
CLOCK = "/var/lib/phone/clock-offset"
AIR = "/usr/local/lib/phone/networks.json"


@dataclass(frozen=True, kw_only=True)
class WifiNetwork:
    """A wifi network near a phone. An open one has no `password`; `signal` is in percent."""

    ssid: str
    password: str | None = None
    route: bool = True
    signal: int = 70

    def __post_init__(self) -> None:
        if not 1 <= len(self.ssid.encode()) <= 32:
            raise LabError(f"network {self.ssid!r}: write a name of 1 to 32 bytes")
        if self.password is not None and not 8 <= len(self.password) <= 63:
            raise LabError(f"network {self.ssid!r}: write a password of 8 to 63 characters")
        if not 1 <= self.signal <= 100:
            raise LabError(f"network {self.ssid!r}: write a signal from 1 to 100")


def set_clock(docker: DockerCli, container: str, seconds: int) -> None:
    """Offsets the phone's clock by `seconds` from the host's, until the phone sets its time."""
    _write(docker, container, CLOCK, f"{seconds}\n")


def add_network(docker: DockerCli, container: str, network: WifiNetwork) -> None:
    """Puts a simulated wifi network in the phone's range, replacing one with the same SSID."""
    others = [other for other in _air(docker, container) if other["ssid"] != network.ssid]
    number = 1 + max((int(other["bssid"][-2:], 16) for other in others), default=0)
    added: dict[str, Any] = {
        "ssid": network.ssid,
        "bssid": f"02:C1:0D:00:00:{number:02X}",
        "frequency": 5180,
        "signal": network.signal,
        "route": network.route,
    }
    if network.password is not None:
        added["psk"] = network.password
    _write(docker, container, AIR, json.dumps([*others, added], indent=1))


def remove_network(docker: DockerCli, container: str, ssid: str) -> None:
    """Removes a wifi network from the phone's range. Raises LabError if it does not exist."""
    air = _air(docker, container)
    left = [network for network in air if network["ssid"] != ssid]
    if left == air:
        names = ", ".join(network["ssid"] for network in air) or "none"
        raise LabError(f"the phone receives no network {ssid!r}, only {names}")
    _write(docker, container, AIR, json.dumps(left, indent=1))


def switch_wifi(docker: DockerCli, container: str, *, on: bool) -> None:
    """Switches the phone's wifi on or off. While it is off, the phone is unreachable."""
    # The order lets the phone join its network again. An interface that is up sends even without an
    # address.
    link = ("ip", "link", "set", "wlan0", "up" if on else "down")
    radio = ("nmcli", "radio", "wifi", "on" if on else "off")
    commands = (link, radio) if on else (radio, link)
    for command in commands:
        docker.run("exec", container, *command)


def _air(docker: DockerCli, container: str) -> list[dict[str, Any]]:
    return json.loads(docker.run("exec", container, "cat", AIR))


def _write(docker: DockerCli, container: str, path: str, text: str) -> None:
    # An atomic write, because the phone may read the file at any time.
    script = 'cat >"$0.new" && mv "$0.new" "$0"'
    command = ("exec", "--interactive", container, "sh", "-c", script, path)
    docker.run(*command, stdin=text.encode())
