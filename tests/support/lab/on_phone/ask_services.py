"""Runs on a simulated phone. Prints the first service that does not answer a task there, and why.

The arguments are the task's service, and then NAME:PORT:TASKS for each service to ask.
"""

import ctypes
import socket
import struct
import subprocess
import sys
from pathlib import Path

DOCKERS_NAME_SERVER = ("127.0.0.11", 53)
LOGIN = b"\0\3\0\0user\0postgres\0\0"
# By port: a request, and how a good answer begins. PostgreSQL asks for the password (R) only after
# its recovery.
REQUESTS = {
    80: (b"GET /hostname HTTP/1.0\r\n\r\n", b"HTTP/1.1 200"),
    5432: (struct.pack("!I", 4 + len(LOGIN)) + LOGIN, b"R"),
}
# An answer for one IPv4 address: type, class, time to live of 600 s, and length.
BEFORE_ADDRESS = struct.pack("!HHIH", 1, 1, 600, 4)


def enter_network_of(service):
    line = f"docker inspect -f '{{{{.State.Pid}}}}' $(docker ps -q -f name={service} | head -n 1)"
    done = subprocess.run(["timeout", "10", "sh", "-c", line], capture_output=True, check=False)
    with Path(f"/proc/{done.stdout.decode().strip() or 0}/ns/net").open() as namespace:
        assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0


def addresses(name):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.settimeout(2)
        head = struct.pack("!6HB", 1, 0x100, 1, 0, 0, 0, len(name))
        server.sendto(head + name.encode() + b"\0\0\1\0\1", DOCKERS_NAME_SERVER)
        try:
            answer = server.recv(512)
        except TimeoutError:
            return []
    return [socket.inet_ntoa(part[:4]) for part in answer.split(BEFORE_ADDRESS)[1:]]


def fault(name, port, tasks):
    found = addresses(name)
    if len(found) != tasks:
        return f"{name} has {len(found)} of {tasks} addresses"
    request, good = REQUESTS[port]
    for address in found:
        try:
            with socket.create_connection((address, port), timeout=2) as connection:
                connection.sendall(request)
                answer = connection.recv(200)
        except OSError as error:
            return f"{name} at {address}: {error}"
        if not answer.startswith(good):
            return f"{name} at {address} answers {answer}"
    return ""


def first_fault(own, *services):
    try:
        enter_network_of(own)
    except OSError:
        return f"{own} has no task"
    for name, port, tasks in (service.split(":") for service in services):
        if found := fault(name, int(port), int(tasks)):
            return found
    return ""


if __name__ == "__main__":
    print(first_fault(*sys.argv[1:]))
