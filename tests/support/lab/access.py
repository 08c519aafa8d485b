"""Who gets into a simulated phone: a USB cable for it, logins, and its open ports."""

from __future__ import annotations

import ipaddress
import re
import socket
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import paramiko

from tests.support.lab.asking import container
from tests.support.lab.harness import LOOPBACK, ROOT, Lab

PASSWORD = "1234"
# Only ever dialled inside a network namespace whose one link leads to the simulated phone.
CABLE = "172.16.42.1"
LINK_LOCAL = "fe80::1"
_PORT_ROW = re.compile(r"^\| (\w+/(?:tcp|udp).*?) \| (.*?) \| (.*?) \|", re.MULTILINE)
# From this number on, ports differ from lab to lab: those that Linux chooses, and guards.
_FIRST_RANDOM = 32768
# The name server that this computer's Docker gives to each container.
_SIMULATION = ipaddress.ip_address("127.0.0.11")
# postmarketOS has it without cloudlet.
_OWN_NAME_SERVER = ("127.0.0.1", 53)


@contextmanager
def link(lab: Lab, phone: str, interface: str, network: str) -> Iterator[None]:
    """Connects the phone, as ``network``.1, to a network namespace that plays a computer."""
    lab.on(
        phone,
        f"""set -e
        ip netns add {interface}
        ip link add {interface} type veth peer name end netns {interface}
        echo 0 >/proc/sys/net/ipv6/conf/{interface}/disable_ipv6
        ip address add {network}.1/24 dev {interface}
        ip address add {LINK_LOCAL}/64 dev {interface} nodad
        ip link set {interface} up
        ip -n {interface} address add {network}.2/24 dev end
        ip -n {interface} address add fe80::2/64 dev end nodad
        ip -n {interface} link set end up
        ip -n {interface} route add default via {network}.1""",
    )
    try:
        yield
    finally:
        lab.on(phone, f"ip link delete {interface} && ip netns delete {interface}")


@contextmanager
def port_for(phone: str, interface: str, address: str) -> Iterator[int]:
    """A port of the lab's loopback address that leads over :func:`link` to SSH at ``address``."""
    inside = ["ip", "netns", "exec", interface, "busybox", "nc", address, "22"]

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            command = ["docker", "exec", "-i", container(phone), *inside]
            subprocess.run(command, stdin=self.request, stdout=self.request, check=False)

    with socketserver.ThreadingTCPServer((LOOPBACK, 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@contextmanager
def cable(lab: Lab, phone: str, address: str = CABLE) -> Iterator[int]:
    """Plugs in a USB cable, and gives the port that leads to the phone's SSH over it."""
    with link(lab, phone, "usb0", CABLE.rpartition(".")[0]), port_for(phone, "usb0", address) as at:
        yield at


def wifi(lab: Lab, phone: str) -> int:
    """The port that leads to the phone's SSH over its wifi."""
    return lab.value("phones")[phone]["ssh"]["port"]


def logs_in(
    port: int, key: Path | None = None, *, user: str = "cloudlet", password: str = PASSWORD
) -> bool:
    """Whether ``key`` logs in. Without one: whether the password does, in either of SSH's two ways.

    After three refusals within seconds, sshd refuses this computer for a while.
    """
    with paramiko.Transport(socket.create_connection((LOOPBACK, port), timeout=60)) as transport:
        transport.banner_timeout = transport.auth_timeout = 60
        transport.start_client(timeout=60)
        ways = [
            lambda: transport.auth_password(user, password, fallback=False),
            lambda: transport.auth_interactive(user, lambda *ask: [password] * len(ask[2])),
        ]
        if key:
            ways = [lambda: transport.auth_publickey(user, paramiko.PKey.from_path(key))]
        for way in ways:
            try:
                way()
            except paramiko.AuthenticationException:
                assert transport.is_active(), "sshd hung up instead of refusing the login"
            else:
                return True
        return False


def listening(lab: Lab, phone: str) -> dict[str, bool]:
    """The phone's ports, such as ``22/tcp``, and whether each is open to other machines."""
    found: dict[str, bool] = {}
    for kind, state in (("tcp", "0A"), ("udp", "07")):
        for line in lab.on(phone, f"cat /proc/net/{kind} /proc/net/{kind}6").splitlines():
            _, local, _, now, *_ = line.split()
            if now != state:
                continue
            written, _, port = local.partition(":")
            words = [
                int(word, 16).to_bytes(4, sys.byteorder) for word in re.findall("." * 8, written)
            ]
            address = ipaddress.ip_address(b"".join(words))
            number = int(port, 16)
            if address != _SIMULATION and (str(address), number) != _OWN_NAME_SERVER:
                name = f"{number if number < _FIRST_RANDOM else 'random'}/{kind}"
                found[name] = found.get(name, False) or not address.is_loopback
    return found


def documented(*places: str) -> dict[str, bool]:
    """As :func:`listening`, from the manual's rows of ports with these texts under "open on"."""
    rows = _PORT_ROW.findall((ROOT / "docs" / "guides" / "security.md").read_text(encoding="utf-8"))
    assert {place for _, place, _ in rows} >= set(places)
    return {
        port: who != "the phone itself"
        for ports, place, who in rows
        if place in places
        for port in ports.split(", ")
    }
