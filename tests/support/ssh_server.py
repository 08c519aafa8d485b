"""An SSH server on loopback that answers as a test tells it to."""

from __future__ import annotations

import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import paramiko
from paramiko.common import AUTH_FAILED, AUTH_SUCCESSFUL, OPEN_SUCCEEDED, cMSG_KEXINIT

PASSWORD = "let-me-in"

# paramiko cannot match answers to several global requests.
_ONE_REQUEST = threading.Lock()


@dataclass(kw_only=True)
class Answer:
    """What a command does: `status` None ends it as a signal would. `program` gets the channel,
    and returns the status."""

    stdout: bytes = b""
    stderr: bytes = b""
    status: int | None = 0
    echo: bool = False
    hold: threading.Event | None = None
    program: Callable[[paramiko.Channel], int] | None = None


@dataclass(kw_only=True)
class Phone:
    """The server, and what reached it."""

    port: int
    key: paramiko.PKey
    accepted: frozenset[str]
    answer: Callable[[str], Answer]
    commands: list[str] = field(default_factory=list[str])
    environment: dict[str, str] = field(default_factory=dict[str, str])
    logins: int = 0
    refuse_logins: int = 0
    login_seconds: float = 0
    silent: bool = False
    """The next channel opens late."""
    transports: list[paramiko.Transport] = field(default_factory=list[paramiko.Transport])

    def hang_up(self) -> None:
        for transport in self.transports:
            transport.close()

    @property
    def host_key(self) -> str:
        return f"{self.key.get_name()} {self.key.get_base64()}"


class _Session(paramiko.ServerInterface):
    def __init__(self, phone: Phone) -> None:
        self._phone = phone

    def get_allowed_auths(self, username: str) -> str:
        return "password"

    def check_auth_password(self, username: str, password: str) -> int:
        self._phone.logins += 1
        time.sleep(self._phone.login_seconds)
        if password == PASSWORD and self._phone.logins > self._phone.refuse_logins:
            return AUTH_SUCCESSFUL
        return AUTH_FAILED

    def check_channel_request(self, kind: str, chanid: int) -> int:
        if self._phone.silent:
            self._phone.silent = False
            time.sleep(1)
        return OPEN_SUCCEEDED

    def check_channel_env_request(self, channel: Any, name: bytes, value: bytes) -> bool:
        if name.decode() not in self._phone.accepted:
            return False
        self._phone.environment[name.decode()] = value.decode()
        return True

    def check_channel_exec_request(self, channel: Any, command: bytes) -> bool:
        self._phone.commands.append(command.decode())
        answer = self._phone.answer(command.decode())
        threading.Thread(target=_run, args=(channel, answer), daemon=True).start()
        return True


def _run(channel: Any, answer: Answer) -> None:
    # The server must confirm the start before the command ends. The thread that confirms it reads
    # the answer to this request only afterwards.
    with _ONE_REQUEST, contextlib.suppress(EOFError, OSError):
        channel.get_transport().global_request("keepalive@openssh.com", wait=True)
    if answer.hold is not None:
        answer.hold.wait(10)
    # Who asked may be gone, and the connection with it.
    with contextlib.suppress(EOFError, OSError):
        status = answer.program(channel) if answer.program else answer.status
        if answer.echo:
            while block := channel.recv(32768):
                channel.sendall(block)
        channel.sendall(answer.stdout)
        channel.sendall_stderr(answer.stderr)
        if status is not None:
            channel.send_exit_status(status)
        channel.close()


@contextmanager
def phone(
    answer: Callable[[str], Answer] = lambda _command: Answer(),
    *,
    accepted: tuple[str, ...] = (),
    refuse_logins: int = 0,
    key: paramiko.PKey | None = None,
) -> Iterator[Phone]:
    """A server for the length of the block; it accepts the variables named in `accepted`.

    Without `key`, its host key is an ECDSA one of its own.
    """
    listener = socket.create_server(("127.0.0.1", 0))
    served = Phone(
        port=listener.getsockname()[1],
        key=key or paramiko.ECDSAKey.generate(),
        accepted=frozenset(accepted),
        answer=answer,
        refuse_logins=refuse_logins,
    )

    ended = threading.Event()

    def serve() -> None:
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            if ended.is_set():
                connection.close()
                return
            # Otherwise the second of two small packets waits 40 ms.
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transport = paramiko.Transport(connection)
            transport.add_server_key(served.key)
            served.transports.append(transport)
            transport.start_server(event=threading.Event(), server=_Session(served))

    (server := threading.Thread(target=serve, daemon=True)).start()
    try:
        yield served
    finally:
        # Closing does not end an accept. After a signal it would start again with the descriptor's
        # number, and so take a connection from the next test's server.
        ended.set()
        with socket.create_connection(listener.getsockname()):
            server.join()
        listener.close()
        served.hang_up()


@contextmanager
def stalled_handshake() -> Iterator[int]:
    """The port of a server that greets its first client, offers its algorithms, and stays silent.

    paramiko's `handshake_timeout` ends with that offer.
    """
    offer = paramiko.Message()
    offer.add_byte(cMSG_KEXINIT)
    offer.add_bytes(bytes(16))
    offer.add_string("ecdh-sha2-nistp256")
    offer.add_string("ssh-ed25519,ecdsa-sha2-nistp256")
    for in_both_directions in ("aes128-ctr", "hmac-sha2-256", "none", ""):
        offer.add_string(in_both_directions)
        offer.add_string(in_both_directions)
    offer.add_boolean(False)
    offer.add_int(0)
    ended = threading.Event()
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with listener.accept()[0] as connection:
                connection.sendall(b"SSH-2.0-OpenSSH_9.9\r\n")
                paramiko.Packetizer(connection).send_message(offer)
                ended.wait()

        threading.Thread(target=serve, daemon=True).start()
        try:
            yield listener.getsockname()[1]
        finally:
            ended.set()
