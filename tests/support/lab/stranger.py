"""A machine on the lab's wifi that is no phone of the lab, and what it reaches on the phones.

It writes its own Ethernet frames. So it can send a packet for any address to a phone, as a
neighbour can, and it works on a simulated lab's bridge as on a virtual phone's wire.
"""

import json
import socket
import struct
import subprocess
import threading
import time
from contextlib import contextmanager, suppress
from functools import partial

import yaml

from cloudlet.simulator import machine_images
from tests.support.lab.harness import NAME, ROOT, LabNames, wait_for

GOLDEN = yaml.safe_load((ROOT / "tests/golden/open_ports.yml").read_text())
NAMES = LabNames(name=NAME)
ADDRESS = NAMES.gateway.rpartition(".")[0] + ".201"
CONTAINER = f"{NAMES.network}-stranger"
SYN, RST, ACK = 0x02, 0x04, 0x10
ARP, IP = b"\x08\x06", b"\x08\x00"
SSH, FIRST_RANDOM_PORT, FIRST_GUARD_PORT = 22, 32768, 61000
# More packets at once would overflow a queue on their way.
WINDOW = 200
ANSWER_SECONDS = 60
# A packet that Docker forwards may be answered after a later one for the phone itself.
LATE_SECONDS = 3
# Each frame has its length in front, as on QEMU's socket.
RELAY = """
import socket, struct, sys, threading
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)  # SO_RCVBUFFORCE
wire.bind(("eth0", 0))
def receive():
    while frame := wire.recv(65535):
        sys.stdout.buffer.write(struct.pack("!I", len(frame)) + frame)
        sys.stdout.buffer.flush()
threading.Thread(target=receive, daemon=True).start()
while size := sys.stdin.buffer.read(4):
    wire.send(sys.stdin.buffer.read(*struct.unpack("!I", size)))
"""
# UDP has no answer, so the phone notes the datagrams that have passed all its other rules.
NOTE_DATAGRAMS = """nft 'add table ip witness
add set ip witness ports {{ type inet_service; flags dynamic; }}
add chain ip witness input {{ type filter hook input priority 1000; }}
add chain ip witness forward {{ type filter hook forward priority 1000; }}
add rule ip witness input ip saddr {address} meta l4proto udp add @ports {{ udp dport }}
add rule ip witness forward ip saddr {address} meta l4proto udp add @ports {{ ct original proto-dst }}'
"""  # noqa: E501
# For each container, a line with its addresses on the phone's bridges and its TCP servers.
SERVERS = """for id in $(docker ps -q); do
    nsenter -n -t "$(docker inspect -f '{{.State.Pid}}' "$id")" sh -c 'ip -o -4 address; ss -Hltn' |
        awk '$3 == "inet" && $4 ~ /^172/ { print $4 } $1 == "LISTEN" { print $4 }' | xargs
done"""


def _checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return struct.pack("!H", ~total & 0xFFFF)


def _udp_name(port, program):
    if port >= FIRST_GUARD_PORT:
        return "guard/udp"
    return f"random/udp of {program}" if port >= FIRST_RANDOM_PORT else f"{port}/udp"


class Stranger:
    """``reader`` and ``writer`` carry its frames. ``phone`` always is a phone's address."""

    def __init__(self, address, mac, reader, writer):
        self.address = address
        self._ip, self._mac = socket.inet_aton(address), bytes.fromhex(mac.replace(":", ""))
        self._writer, self._lock = writer, threading.Lock()
        self._macs, self._accepted, self._own_port = {}, set(), 20000
        threading.Thread(target=self._listen, args=[reader], daemon=True).start()

    def tcp(self, phone, ports, *, to=None):
        """Returns the ports that accept a connection. ``to`` is an address behind the phone."""
        ports, own = [*ports], self._next_port()
        for start in range(0, len(ports), WINDOW):
            window = ports[start : start + WINDOW]
            self._send(*(self._segment(phone, to or phone, own, port, SYN) for port in window))
            self._catch_up(phone)
        time.sleep(LATE_SECONDS)
        return sorted(port for port in ports if (to or phone, port, own) in self._accepted)

    def udp(self, phone, on):
        """Returns the UDP servers that get a datagram. ``on`` runs a script on the phone."""
        servers = {}
        for line in on("ss -Hulnp").splitlines():
            address, _, port = line.split()[3].rpartition(":")
            if address in ("*", "0.0.0.0", "[::]", phone):
                servers[int(port)] = line.split('"')[1] if '"' in line else "kernel"
        on(NOTE_DATAGRAMS.format(address=self.address))
        try:
            own = self._next_port()
            datagrams = (struct.pack("!4H", own, port, 8, 0) for port in servers)
            self._send(
                *(self._packet(phone, phone, socket.IPPROTO_UDP, each) for each in datagrams)
            )
            self._catch_up(phone)
            noted = json.loads(on("nft -j list set ip witness ports"))["nftables"][1]["set"]
        finally:
            on("nft delete table ip witness")
        return {port: servers[port] for port in noted.get("elem", ())}

    def ports(self, phone, on):
        """Returns all ports that it reaches on the phone, as the golden file names them."""
        tcp = {f"{port}/tcp" for port in self.tcp(phone, range(1, 65536))}
        return tcp | {_udp_name(*server) for server in self.udp(phone, on).items()}

    def containers(self, phone, on):
        """Returns the containers' servers that it reaches with the phone as its router."""
        tried = {}
        for words in map(str.split, on(SERVERS).splitlines()):
            ports = {int(word.rpartition(":")[2]) for word in words if ":" in word}
            tried |= {word.partition("/")[0]: ports for word in words if "/" in word}
        assert any(tried.values())
        return [f"{to}:{port}" for to in tried for port in self.tcp(phone, tried[to], to=to)]

    def _next_port(self):
        self._own_port += 1
        return self._own_port

    def _catch_up(self, phone):
        """Waits until the phone has handled all packets so far."""
        own = self._next_port()
        self._send(self._segment(phone, phone, own, SSH, SYN))
        assert wait_for(lambda: (phone, SSH, own) in self._accepted, ANSWER_SECONDS, pause=0.002)

    def _arp(self, operation, mac, ip):
        body = struct.pack("!HHBBH", 1, 0x800, 6, 4, operation) + self._mac + self._ip + mac + ip
        return mac + self._mac + ARP + body

    def _packet(self, phone, to, protocol, body):
        if phone not in self._macs:
            self._send(self._arp(1, b"\xff" * 6, socket.inet_aton(phone)))
            assert wait_for(lambda: phone in self._macs, ANSWER_SECONDS, pause=0.01)
        start = struct.pack("!BBHIBB", 0x45, 0, 20 + len(body), 0, 64, protocol)
        ends = self._ip + socket.inet_aton(to)
        return self._macs[phone] + self._mac + IP + start + _checksum(start + ends) + ends + body

    def _segment(self, phone, to, own, port, flags):
        start = struct.pack("!HHIIBBH", own, port, int(flags == RST), 0, 5 << 4, flags, 1024)
        pseudo = self._ip + socket.inet_aton(to) + struct.pack("!HH", socket.IPPROTO_TCP, 20)
        body = start + _checksum(pseudo + start) + bytes(2)
        return self._packet(phone, to, socket.IPPROTO_TCP, body)

    def _send(self, *frames):
        with self._lock:
            self._writer.write(b"".join(struct.pack("!I", len(one)) + one for one in frames))
            self._writer.flush()

    def _listen(self, reader):
        with suppress(OSError, ValueError):
            while size := reader.read(4):
                self._handle(reader.read(*struct.unpack("!I", size)))

    def _handle(self, frame):
        if frame[12:14] == ARP and frame[38:42] == self._ip:
            self._macs[socket.inet_ntoa(frame[28:32])] = frame[22:28]
            if frame[21] == 1:
                self._send(self._arp(2, frame[22:28], frame[28:32]))
        elif frame[12:14] == IP and frame[23] == socket.IPPROTO_TCP and frame[30:34] == self._ip:
            sender, (port, own) = socket.inet_ntoa(frame[26:30]), struct.unpack("!HH", frame[34:38])
            if frame[47] == SYN | ACK:
                self._accepted.add((sender, port, own))
                # Otherwise half-open connections would fill the server's queue.
                for phone in (known for known, mac in [*self._macs.items()] if mac == frame[6:12]):
                    self._send(self._segment(phone, sender, own, port, RST))


@contextmanager
def in_simulated_lab():
    """The stranger is a container in the lab's network; :func:`run` uses its programs."""
    subprocess.run(["docker", "rm", "--force", CONTAINER], capture_output=True, check=False)
    command = [
        *("docker", "run", "--rm", "--interactive", f"--name={CONTAINER}", "--cap-add=NET_ADMIN"),
        *(f"--network={NAMES.network}", f"--ip={ADDRESS}"),
        *(f"--label=cloudlet.lab={NAME}", machine_images.phone_tag(), "python3", "-c", RELAY),
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as relay:
        try:
            mac = partial(run, "cat /sys/class/net/eth0/address")
            assert wait_for(lambda: mac().count(":") == 5, ANSWER_SECONDS)
            yield Stranger(ADDRESS, mac().strip(), relay.stdout, relay.stdin)
        finally:
            relay.stdin.close()
            relay.wait(ANSWER_SECONDS)


@contextmanager
def on_wire(path, address):
    """The stranger takes the place of the second virtual phone."""
    with socket.socket(socket.AF_UNIX) as wire:
        wire.connect(str(path))
        yield Stranger(address, "52:54:00:00:00:c9", wire.makefile("rb"), wire.makefile("wb"))
        wire.shutdown(socket.SHUT_RDWR)


def run(script):
    """Returns what a script prints on the stranger's machine in a simulated lab."""
    command = ["docker", "exec", CONTAINER, "sh", "-c", script]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout


def expected(*groups):
    """Returns the golden file's ports for a phone of these groups."""
    return {port for group in groups for port, reason in GOLDEN[group].items() if reason.strip()}
