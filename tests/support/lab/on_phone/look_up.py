"""Runs on a simulated phone. For each line of names, prints those that a task there does not find.

The argument is the task's service. This program keeps running, because a new `docker exec` and
`nslookup` for each look would keep the computer so busy that the phones become slow.
"""

import contextlib
import ctypes
import socket
import struct
import subprocess
import sys
from pathlib import Path

DOCKERS_NAME_SERVER = ("127.0.0.11", 53)


def network_of(service):
    """The file of the network namespace of the service's newest task; it may not exist."""
    line = f"docker inspect -f '{{{{.State.Pid}}}}' $(docker ps -q -f name={service} | head -n 1)"
    done = subprocess.run(["sh", "-c", line], capture_output=True, text=True, check=False)
    return Path(f"/proc/{done.stdout.strip() or 0}/ns/net")


def found(network, names):
    with contextlib.suppress(OSError), network.open() as namespace:
        assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.settimeout(1)
            for number, name in enumerate(names):
                head = struct.pack("!6HB", number, 0x100, 1, 0, 0, 0, len(name))
                server.sendto(head + name.encode() + b"\0\0\1\0\1", DOCKERS_NAME_SERVER)
            for _ in names:
                number, _flags, _questions, answers = struct.unpack("!4H", server.recv(512)[:8])
                if answers:
                    yield names[number]


def main(service):
    network = network_of(service)
    for line in sys.stdin:
        if not network.exists():
            network = network_of(service)
        print(*set(line.split()) - set(found(network, line.split())), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
