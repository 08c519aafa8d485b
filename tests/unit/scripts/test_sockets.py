"""`sockets.sh` looks at this process, as at a task in its phone's own network."""

import os
import socket
from ipaddress import ip_address

import pytest

from components.remote import shell
from components.services.readiness.listening import ListeningSocket, parse_reports
from components.services.readiness.ports import ContainerPort


@pytest.fixture
def proc(tmp_path):
    """A /proc in which this process is number 1 and belongs to the container `web`. Number 2, of
    the container `idle`, is in the same network and has no open files."""
    top = tmp_path / "processes"
    for number, container in (("1", "web"), ("2", "idle"), ("self", "ssh")):
        (top / number / "ns").mkdir(parents=True)
        (top / number / "ns/net").symlink_to("net:[1]")
        (top / number / "cgroup").write_text(f"0::/docker/{container}\n")
        (top / number / "stat").write_text(f"{number} (a) b) S {'0 ' * 18}99000 0\n")
        (top / number / "net").symlink_to(f"/proc/{os.getpid()}/net")
    (top / "1/fd").mkdir()
    (top / "uptime").write_text("1002.50 0\n")
    return top


@pytest.fixture
def listener(proc):
    with socket.create_server(("127.0.0.1", 0)) as server:
        (proc / "1/fd/3").symlink_to(f"socket:[{os.fstat(server.fileno()).st_ino}]")
        yield ListeningSocket(ip_address("127.0.0.1"), ContainerPort(server.getsockname()[1]))


def reports(phone, proc, *tasks):
    done = phone.sh(shell.script("sockets.sh").replace("/proc/", f"{proc}/"), *tasks)
    assert (done.returncode, done.stderr) == (0, "")
    return parse_reports(done.stdout)


def test_in_the_phones_network_only_a_tasks_own_sockets_count(phone, proc, listener):
    found = reports(phone, proc, "1,web", "2,idle")
    assert (found["web"].sockets, found["idle"].sockets) == ([listener], [])
    assert found["web"].age == 12.5


def test_in_a_network_of_its_own_all_sockets_count(phone, proc, listener):
    (proc / "2/ns/net").unlink()
    (proc / "2/ns/net").symlink_to("net:[2]")
    assert listener in reports(phone, proc, "2,idle")["idle"].sockets


def test_a_bound_udp_socket_counts_unless_it_has_a_fixed_peer(phone, proc):
    with (
        socket.socket(type=socket.SOCK_DGRAM) as server,
        socket.socket(type=socket.SOCK_DGRAM) as client,
    ):
        server.bind(("127.0.0.1", 0))
        client.connect(server.getsockname())
        for opened in (server, client):
            inode = os.fstat(opened.fileno()).st_ino
            (proc / f"1/fd/{opened.fileno()}").symlink_to(f"socket:[{inode}]")
        port = ContainerPort(server.getsockname()[1], "udp")
        found = reports(phone, proc, "1,web")["web"].sockets
    assert found == [ListeningSocket(ip_address("127.0.0.1"), port)]


def test_a_task_that_has_ended_has_no_report(phone, proc):
    assert reports(phone, proc, "7,gone", "2,replaced", "1,web").keys() == {"web"}
