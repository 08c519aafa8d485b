"""Opens a phone's firewall for the services in its own network (``network_mode: host``)."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import Any

import pulumi
from pulumi.dynamic import Resource

from components.base import ranges
from components.base.arguments import check_range
from components.dynamic import plan_words
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS

from . import installed

SCRIPT = "open_ports.sh"
_PORT = re.compile(r"[0-9]{1,5}(-[0-9]{1,5})?/(tcp|udp|sctp)")


@dataclass(frozen=True, kw_only=True)
class FirewallPorts:
    """What a phone's firewall lets in. Raises ValueError for an invalid port or address."""

    ports: tuple[str, ...] = ()
    """Open to the lab's network, as in ``8123/tcp`` or ``5000-5010/udp``."""
    proxied: tuple[int, ...] = ()
    """TCP ports that are open only to ``proxies``."""
    proxies: tuple[str, ...] = ()
    """The IPv4 addresses of the phones that run the HTTPS proxy."""

    def __post_init__(self) -> None:
        for port in self.ports:
            if not _PORT.fullmatch(port):
                raise ValueError(f"FirewallPorts.ports: {port!r} is no port; write 8123/tcp")
        for number in self.proxied:
            check_range("FirewallPorts.proxied", number, *ranges.PORT.in_program)
        for address in self.proxies:
            IPv4Address(address)


class _Props(installed.InstalledProps):
    address: str
    ports: list[str]
    proxied: list[str]
    proxies: list[str]
    script: str  # its digest


class OpenPortsProvider(installed.Installer):
    """Adds the rules to a firewall like postmarketOS's. A phone without one stays as it is."""

    script, installs = SCRIPT, "its open ports"
    removes_with_arguments = True
    remains = "keeps the ports in /etc/nftables.d/64_cloudlet-ports.nft open"
    updates = ("phone", "address", "ports", "proxied", "proxies", "script", *installed.INCOMPLETE)

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        key = f"{olds['phone']['name']}: open ports"
        yield from plan_words.difference(key, olds["ports"], news["ports"])

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        lists = (" ".join(props["ports"]), ",".join(props["proxied"]), ",".join(props["proxies"]))
        arguments = (action, props["phone"]["name"], props["address"], *lists)
        return installed.run(props, SCRIPT, *arguments, seconds=seconds)


class OpenPorts(Resource, module="cloudlet", name="OpenPorts"):
    """Keeps ports of a phone open while this resource exists. ``address`` is the phone's own."""

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        address: pulumi.Input[str],
        wanted: FirewallPorts,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        props = {
            "phone": phone,
            "address": address,
            "ports": [*wanted.ports],
            "proxied": [*map(str, wanted.proxied)],
            "proxies": sorted(wanted.proxies) if wanted.proxied else [],
            "script": shell.digest(shell.script(SCRIPT)),
        }
        super().__init__(OpenPortsProvider(), name, props, opts)
