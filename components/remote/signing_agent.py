"""An SSH agent that offers one key, for programs that must log in without getting the key.

The protocol: https://datatracker.ietf.org/doc/html/draft-miller-ssh-agent
"""

import os
import shutil
import socket
import tempfile
import threading
from contextlib import suppress
from io import BufferedIOBase
from pathlib import Path

lazy import paramiko

from components.base.atomic_file import replace_link

_FAILURE = b"\x05"
_LIST, _LISTED, _SIGN, _SIGNED = b"\x0b", b"\x0c", b"\x0d", b"\x0e"
_RSA_ALGORITHMS = {2: "rsa-sha2-256", 4: "rsa-sha2-512"}
# After Ctrl-C or a failure, the program exits while Pulumi still completes the steps in progress.
LAST_LOGIN_SECONDS = 2.0
# As in OpenSSH's agent.
_MAX_REQUEST_BYTES = 256 * 1024
# A socket's whole path may have 103 bytes on macOS.
_MAX_FOLDER_BYTES = 70
_SHORT_FOLDER = "/tmp"  # noqa: S108  only as the parent of mkdtemp's folder


class SigningAgent:
    """Serves ``key`` until :meth:`close`, in a temporary folder that only this user can enter.

    Clients find the socket through links, so their path may be long, or on a file system that has
    no sockets. Raises OSError.
    """

    def __init__(self, key: paramiko.PKey) -> None:
        self._key = key
        self._links: set[Path] = set()
        self._expected_logins = 0
        self._has_signed = threading.Condition()
        is_short = len(os.fsencode(tempfile.gettempdir())) <= _MAX_FOLDER_BYTES
        folder = tempfile.mkdtemp(prefix="cloudlet-", dir=None if is_short else _SHORT_FOLDER)
        self._path = Path(folder) / "agent"
        self._listener = socket.socket(socket.AF_UNIX)
        try:
            self._listener.bind(str(self._path))
            self._listener.listen()
        except OSError:
            self.close()
            raise
        threading.Thread(target=self._accept, daemon=True).start()

    def expect_login(self, link: Path) -> None:
        """Makes ``link`` lead to this agent, even if another run has left one. Raises OSError."""
        replace_link(link, self._path)
        with self._has_signed:
            self._links.add(link)
            self._expected_logins += 1

    def close(self) -> None:
        """Waits briefly for expected logins; removes the socket, and the links that lead to it."""
        with self._has_signed:
            self._has_signed.wait_for(lambda: self._expected_logins <= 0, LAST_LOGIN_SECONDS)
        for link in self._links:
            with suppress(OSError):
                if link.readlink() == self._path:
                    link.unlink()
        shutil.rmtree(self._path.parent, ignore_errors=True)
        # On Linux, only this wakes the thread that waits in `accept`.
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                # Pulumi's command plugin keeps each connection open until it exits.
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with suppress(OSError), client, client.makefile("rb") as requests:
            while request := _next_request(requests):
                answer = self._answer(paramiko.Message(request))
                client.sendall(_with_length(answer))
                if answer.startswith(_SIGNED):
                    with self._has_signed:
                        self._expected_logins -= 1
                        self._has_signed.notify_all()

    def _answer(self, request: paramiko.Message) -> bytes:
        kind, blob = request.get_byte(), self._key.asbytes()
        if kind == _LIST:
            return _LISTED + (1).to_bytes(4) + _with_length(blob) + _with_length(b"cloudlet")
        if kind != _SIGN or request.get_binary() != blob:
            return _FAILURE
        data, flags, name = request.get_binary(), request.get_int(), self._key.get_name()
        # Without a flag, RSA would sign with SHA-1.
        algorithm = _RSA_ALGORITHMS.get(flags) if name == "ssh-rsa" else name
        if algorithm is None:
            return _FAILURE
        try:
            signature = self._key.sign_ssh_data(data, algorithm)
        except paramiko.SSHException, OSError:
            # The user's own agent has ended, or has refused.
            return _FAILURE
        return _SIGNED + _with_length(bytes(signature))


def _next_request(requests: BufferedIOBase) -> bytes:
    """Returns the next request; empty if the client has left, or does not speak the protocol."""
    length = int.from_bytes(requests.read(4))
    return requests.read(length) if length <= _MAX_REQUEST_BYTES else b""


def _with_length(data: bytes) -> bytes:
    return len(data).to_bytes(4) + data
