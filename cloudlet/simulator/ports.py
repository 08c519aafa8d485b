"""Checks that the ports of a lab are free, before anything starts."""

import contextlib
import errno
import re
import socket
from collections.abc import Iterable
from pathlib import Path

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError

# The state LISTEN in /proc/net/tcp.
_LISTEN = "0A"
# docker writes this for a port that is published on every address.
_ALL = "0.0.0.0"  # noqa: S104  (compared with, never bound)


def require_free(docker: DockerCli, address: str, ports: Iterable[int]) -> None:
    """Raises LabError with one line for each port in use."""
    taken = [
        f"{owning_process(docker, address, port)} uses port {address}:{port}: stop that first"
        for port in dict.fromkeys(ports)
        if not is_free(address, port)
    ]
    if taken:
        raise LabError("\n".join(taken))


def is_free(address: str, port: int) -> bool:
    """Returns whether the port can be bound. Raises LabError for an address that is not local."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((address, port))
        except OSError as error:
            if error.errno in (errno.EADDRINUSE, errno.EACCES):
                return False
            raise LabError(f"cannot use the address {address} on this computer: {error}") from None
    return True


def owning_process(docker: DockerCli, address: str, port: int) -> str:
    """Describes the container or process that uses a TCP port, as far as it can be found."""
    table = docker.try_run("ps", f"--filter=publish={port}", "--format={{.Names}} {{.Ports}}").out
    container = publishing_container(table, address, port)
    if container:
        return f"the container {container} (docker stop {container})"
    inodes = {
        inode
        for table in ("/proc/net/tcp", "/proc/net/tcp6")
        for inode in listening_inodes(docker.system.read(table), address, port)
    }
    for process in Path("/proc").glob("[0-9]*"):
        if inodes & _sockets(process):
            name = docker.system.read(f"{process}/comm").strip()
            return f"{name} (process {process.name})"
    return "another program"


def _sockets(process: Path) -> set[str]:
    """Returns the inodes of a process's open sockets; empty without permission."""
    inodes: set[str] = set()
    with contextlib.suppress(OSError):
        for descriptor in (process / "fd").iterdir():
            # It may be closed by now, such as the one that lists this folder.
            with contextlib.suppress(FileNotFoundError):
                match = re.fullmatch(r"socket:\[(\d+)\]", str(descriptor.readlink()))
                if match:
                    inodes.add(match[1])
    return inodes


def publishing_container(table: str, address: str, port: int) -> str | None:
    """Returns the container that publishes a port, from `docker ps` lines of name and ports."""
    for line in table.splitlines():
        name, _, published = line.partition(" ")
        starts = tuple(f"{host}:{port}->" for host in (address, _ALL))
        if any(mapping.strip().startswith(starts) for mapping in published.split(",")):
            return name
    return None


def listening_inodes(table: str, address: str, port: int) -> set[str]:
    """Returns the sockets in /proc/net/tcp or tcp6 that listen on `address` or on all addresses."""
    local = "".join(f"{int(part):02X}" for part in reversed(address.split(".")))
    inodes: set[str] = set()
    for line in table.splitlines()[1:]:
        fields = line.split()
        listens, where = fields[3] == _LISTEN, fields[1].partition(":")
        if listens and int(where[2], 16) == port and (where[0] == local or not where[0].strip("0")):
            inodes.add(fields[9])
    return inodes
