"""A port of a phone behaves like a socket, with Debian's nc and with Alpine's."""

import os
import random
import socket
import struct
import subprocess
import threading
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.simulator import alpine_busybox
from cloudlet.simulator.system import System
from components.members import reaching
from components.remote import shell, ssh
from tests.support.fake_phone import wait_for
from tests.support.needed_programs import needed

SECONDS = 20


@pytest.fixture(
    params=[
        pytest.param(lambda: needed("busybox"), id="debian", marks=pytest.mark.integration),
        pytest.param(
            lambda: alpine_busybox.ensure(System(), print), id="alpine", marks=pytest.mark.slow
        ),
    ]
)
def programs(request, tmp_path):
    busybox = request.param()
    subprocess.run([busybox, "--install", "-s", tmp_path], check=True)
    if not (tmp_path / "busybox").exists():
        (tmp_path / "busybox").symlink_to(busybox)
    return tmp_path


class Client:
    """Runs a command line as sshd does. ``socket`` is the near end of its channel."""

    def __init__(self, programs, line):
        self.socket, far = socket.socketpair()
        self.socket.settimeout(SECONDS)
        self.process = subprocess.Popen(
            [programs / "sh", "-c", line],
            env={"PATH": str(programs)},
            stdin=far,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
        far.close()

    def read_all(self):
        """All output. Only the command can end it: our side stays open."""
        read = []
        thread = threading.Thread(target=lambda: read.append(self.process.stdout.read()))
        thread.daemon = True
        thread.start()
        thread.join(SECONDS)
        assert read, "the server's close has not arrived"
        return read[0]

    def processes(self):
        found = []
        for stat in Path("/proc").glob("[0-9]*/stat"):
            try:
                state, _, _, session, *_ = stat.read_text().rpartition(")")[2].split()
            except OSError:
                continue
            if int(session) == self.process.pid and state != "Z":
                found.append(stat.parent.name)
        return found


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as made:
        made.settimeout(SECONDS)
        yield made


@pytest.fixture(params=["phone", "task"])
def client(request, programs):
    """Opens a port of the phone, or of a task. Afterwards, no process may be left."""
    clients = []

    def connect(port):
        if request.param == "phone":
            clients.append(Client(programs, ssh.relay_command("127.0.0.1", port)))
            return clients[-1]
        # Only root may enter a network, so the task's network is this one.
        script = shell.script("tasks.sh").replace('busybox nsenter -t "$1" -n ', "")
        line = shell.command_for_data(script, "connect", str(os.getpid()), ":", str(port))
        clients.append(Client(programs, line.removeprefix(shell.AS_ROOT) + ssh.ENDS_LAST))
        clients[-1].socket.sendall(script.encode())
        return clients[-1]

    yield connect
    for each in clients:
        each.socket.close()
        with each.process:
            assert wait_for(lambda each=each: not each.processes())


def test_an_answer_that_ends_by_closing_arrives_whole(client, listener):
    answer = random.Random(1).randbytes(3_000_000)
    near = client(listener.getsockname()[1])

    def serve(server):
        with server:
            server.sendall(answer)

    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
    assert near.read_all() == answer
    assert near.process.stderr.read() == b""


def test_a_reset_ends_the_connection(client, listener):
    """Docker's proxy does this until the container listens."""
    near = client(listener.getsockname()[1])
    with listener.accept()[0] as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    assert near.read_all() == b""


def test_a_closed_port_ends_the_connection_with_the_reason(client):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        near = client(unused.getsockname()[1])
        assert near.read_all() == b""
    (line,) = near.process.stderr.read().splitlines()
    assert b"refused" in line


def test_a_server_answers_after_a_pause_and_after_the_clients_close(client, listener):
    request = random.Random(2).randbytes(3_000_000)
    near = client(listener.getsockname()[1])

    def send():
        near.socket.sendall(request)
        near.socket.shutdown(socket.SHUT_WR)

    # The watcher looks at the idle connection several times.
    threading.Timer(1.6, send).start()
    with listener.accept()[0] as server, server.makefile("rb") as received:
        server.settimeout(SECONDS)
        assert received.read() == request
        server.sendall(b"thanks")
    assert near.read_all() == b"thanks"


def test_a_phone_tells_an_open_port_of_a_manager_from_a_closed_one(programs, listener, monkeypatch):
    def run(line, seconds):
        words = [programs / "sh", "-c", line]
        done = subprocess.run(words, env={"PATH": str(programs)}, timeout=seconds, check=False)
        return SimpleNamespace(status=done.returncode)

    monkeypatch.setattr(reaching, "connect", lambda _: nullcontext(SimpleNamespace(run=run)))
    host = SimpleNamespace(name="phone-1")
    assert reaching.connects(host, f"127.0.0.1:{listener.getsockname()[1]}")
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        assert not reaching.connects(host, f"127.0.0.1:{unused.getsockname()[1]}")
