"""Forwards a local port to a port on a phone, through SSH."""

import contextlib
import socket
import threading
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

from .ssh import Host, PhoneError, Session, connect

_BLOCK = 65536


@contextmanager
def tunnel(host: Host, port: int) -> Generator[Tunnel]:
    """Forwards a free local loopback port to the phone's loopback ``port`` during the block."""
    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.ExitStack() as cleanup:
        forwarder = Tunnel(listener, cleanup, host, port)
        accepting = threading.Thread(target=forwarder.serve, daemon=True)
        accepting.start()
        try:
            yield forwarder
        finally:
            # Closing the listener alone does not wake the thread that waits for a connection.
            with contextlib.suppress(OSError):
                listener.shutdown(socket.SHUT_RDWR)
            accepting.join()


class Tunnel:
    """Forwards the local ``port`` to a phone. ``refused`` is the last SSH error message, if any.

    It opens as many SSH connections as needed: sshd allows ten sessions for each one
    (``MaxSessions``), and an image builder opens more TCP connections and leaves them idle.
    """

    def __init__(
        self, listener: socket.socket, cleanup: contextlib.ExitStack, host: Host, remote_port: int
    ) -> None:
        self.port: int = listener.getsockname()[1]
        self.refused = ""
        self._listener = listener
        self._cleanup = cleanup
        self._host = host
        self._remote_port = remote_port
        self._sessions: list[Session] = []

    def serve(self) -> None:
        while True:
            try:
                local, _ = self._listener.accept()
            except OSError:
                return
            self._cleanup.callback(_close, local)
            try:
                remote = self._open()
            except PhoneError as error:
                self.refused = str(error)
                _close(local)
                continue
            self._cleanup.callback(_close, remote)
            for source, target in ((local, remote), (remote, local)):
                threading.Thread(target=copy, args=(source, target), daemon=True).start()

    def _open(self) -> Any:
        for session in self._sessions:
            with contextlib.suppress(PhoneError):
                return session.open_port(self._remote_port)
        session = self._cleanup.enter_context(connect(self._host))
        self._sessions.append(session)
        return session.open_port(self._remote_port)


def copy(source: Any, target: Any) -> None:
    """Copies all data from ``source`` to ``target``, and then sends EOF to ``target``."""
    with contextlib.suppress(OSError, EOFError):
        while data := source.recv(_BLOCK):
            target.sendall(data)
        if isinstance(target, socket.socket):
            target.shutdown(socket.SHUT_WR)
        else:
            target.shutdown_write()
        return
    _close(source)
    _close(target)


def _close(end: Any) -> None:
    with contextlib.suppress(OSError, EOFError):
        end.close()
