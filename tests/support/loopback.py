"""Runs servers on this computer's loopback for one test."""

import socket
import subprocess
import threading
from contextlib import contextmanager

from components.base.polling import wait_until


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def program(command, port, **environment):
    with subprocess.Popen(command, env=environment) as process:
        try:
            assert wait_until(lambda: listens(port) or process.poll() is not None, 60)
            assert process.poll() is None
            yield
        finally:
            process.kill()


@contextmanager
def serving(server):
    """Yields the port of a ``socketserver`` server."""
    with server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
