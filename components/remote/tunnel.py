"""Opens a port on this computer that leads to a port of a phone, through SSH."""

from __future__ import annotations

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
    """Opens a port on this computer's loopback address during the block.

    It leads to ``port`` on the phone's loopback address. If nothing listens there, connections end
    at once.
    """
    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.ExitStack() as held:
        made = Tunnel(listener, held, host, port)
        accepting = threading.Thread(target=made.serve, daemon=True)
        accepting.start()
        try:
            yield made
        finally:
            # Closing the listener alone does not wake the thread that waits for a connection.
            with contextlib.suppress(OSError):
                listener.shutdown(socket.SHUT_RDWR)
            accepting.join()


class Tunnel:
    """``port`` is on this computer. ``refused`` is the reason why the phone accepted no more
    connections, or empty.

    It opens as many SSH connections as needed: sshd allows ten sessions for each one
    (``MaxSessions``), and a builder opens more and leaves them idle.
    """

    def __init__(
        self, listener: socket.socket, held: contextlib.ExitStack, host: Host, there: int
    ) -> None:
        self.port: int = listener.getsockname()[1]
        self.refused = ""
        self._listener = listener
        self._held = held
        self._host = host
        self._there = there
        self._sessions: list[Session] = []

    def serve(self) -> None:
        """Accepts connections until the listener is shut down."""
        while True:
            try:
                here, _ = self._listener.accept()
            except OSError:
                return
            self._held.callback(_close, here)
            try:
                there = self._open()
            except PhoneError as error:
                self.refused = str(error)
                _close(here)
                continue
            self._held.callback(_close, there)
            for source, target in ((here, there), (there, here)):
                threading.Thread(target=copy, args=(source, target), daemon=True).start()

    def _open(self) -> Any:
        for session in self._sessions:
            with contextlib.suppress(PhoneError):
                return session.open_port(self._there)
        session = self._held.enter_context(connect(self._host))
        self._sessions.append(session)
        return session.open_port(self._there)


def copy(source: Any, target: Any) -> None:
    """Copies everything from one side to the other, and then tells the other side that it ended."""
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
