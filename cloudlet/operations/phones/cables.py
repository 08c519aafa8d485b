"""Finds the phones on this computer's USB ports, and a unique address for each of them."""

import fcntl
import re
import socket
import struct
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from components.base.polling import poll
from components.remote.ssh import Host, UnreachableError, read_host_key

# postmarketOS has this address on USB, and gives the other one to the computer.
PHONE = "172.16.42.1"
COMPUTER = "172.16.42.2"
INTERFACES = Path("/sys/class/net")
SETTINGS = Path("/proc/sys/net/ipv4")
# The computer needs a moment to get its address on a new cable.
CONNECT_TIMEOUT_SECONDS = 10.0
# A phone on a cable answers in milliseconds.
_PING_TIMEOUT_SECONDS = 1.0
# postmarketOS uses this USB serial number, unless a device's port overrides it.
_SERIAL = "postmarketOS"
_SIOCGIFADDR = 0x8915
_ECHO_REQUEST = struct.pack("!BBHHH", 128, 0, 0, 0, 1)


@dataclass(frozen=True, kw_only=True)
class Cable:
    """One USB connection of a phone. ``port`` is Linux's name of the USB port, such as ``1-2.3``.

    Each new connection gets a new network interface ``index``; Linux may reuse ``interface`` names.
    """

    port: str
    index: int
    interface: str = field(compare=False)
    model: str = field(compare=False)


def find() -> list[Cable]:
    """Returns the phones connected to this computer by USB, sorted by port. Sends no packet."""
    cables: list[Cable] = []
    for interface in INTERFACES.glob("*"):
        # Somebody may pull the cable while we read.
        with suppress(OSError):
            usb = (interface / "device").resolve().parent
            if (usb / "idVendor").exists() and (
                _text(usb / "serial") == _SERIAL or _own_address(interface.name) == COMPUTER
            ):
                cable = Cable(
                    port=usb.name,
                    index=int((interface / "ifindex").read_text()),
                    interface=interface.name,
                    model=_text(usb / "product") or "unknown model",
                )
                cables.append(cable)
    return sorted(cables, key=lambda cable: [int(part) for part in re.findall(r"\d+", cable.port)])


def locate_host(cable: Cable, login: Host) -> Host:
    """Returns the SSH host ``login`` with the address and host key of the phone on this USB cable.

    Does not log in. The address includes the network interface's index, which is new each time a
    phone is plugged in, so it cannot reach a later phone on the same port.

    Raises:
        UnreachableError: the phone does not answer; the message says what to check.
    """
    first_error = None
    for _ in poll(CONNECT_TIMEOUT_SECONDS, every=1):
        first_error = None
        for address in _addresses(cable):
            host = replace(login, host=f"{address}%{cable.index}")
            try:
                return host.with_host_key(read_host_key(host))
            except UnreachableError as error:
                first_error = first_error or error
        if cable not in find():
            raise UnreachableError(f"{login.name}: its cable was pulled")
    if first_error and not _wrong_setting(cable):
        raise first_error
    raise UnreachableError(f"{login.name} does not answer: {_wrong_setting(cable)}")


def _addresses(cable: Cable) -> Iterator[str]:
    """Yields the phone's possible IPs. IPv6 needs no local setup, but some phones lack it."""
    if _own_address(cable.interface):
        yield PHONE
    with suppress(OSError), _ping_socket() as ping:
        # Otherwise, this computer would answer first.
        ping.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
        ping.settimeout(_PING_TIMEOUT_SECONDS)
        ping.sendto(_ECHO_REQUEST, ("ff02::1", 0, 0, cable.index))
        yield ping.recvfrom(64)[1][0].partition("%")[0]


def _ping_socket() -> socket.socket:
    """Opens an ICMPv6 socket. Needs no root if ``net.ipv4.ping_group_range`` allows it."""
    return socket.socket(socket.AF_INET6, socket.SOCK_DGRAM, socket.IPPROTO_ICMPV6)


def _wrong_setting(cable: Cable) -> str:
    """Describes the local setting that blocks IPv4 on the cable, with its fix; empty if none."""
    if not _own_address(cable.interface):
        return (
            f"your computer has no address on {cable.interface}; switch on DHCP for this interface "
            "in your computer's network settings"
        )
    # Linux uses the higher of the two values.
    filters = [_text(SETTINGS / "conf" / name / "rp_filter") for name in ("all", cable.interface)]
    if max(filters) == "1":
        return (
            "with rp_filter 1, your computer accepts answers from one cable only; run "
            "`sudo sysctl net.ipv4.conf.all.rp_filter=2`"
        )
    return ""


def _own_address(interface: str) -> str:
    with suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as any_socket:
        answer = fcntl.ioctl(any_socket, _SIOCGIFADDR, struct.pack("40s", interface.encode()))
        return socket.inet_ntoa(answer[20:24])
    return ""


def _text(file: Path) -> str:
    """Reads a sysfs file, and strips control characters that a hostile USB device may put in it."""
    try:
        return "".join(filter(str.isprintable, file.read_text("utf-8", "replace"))).strip()
    except OSError:
        return ""
