"""Connections to Docker outlive who asked, for the next one in the same run."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Generator, Iterator
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from typing import Any, cast

import pytest

from components.remote import logins, ssh
from components.remote.engine_api import engine
from components.remote.ssh import Host, PhoneError, Session

HOST = Host(name="phone-1", host="192.0.2.1", port=22, user="u", key_file="k")


class _Docker(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # As Go's server. Otherwise each body waits 40 ms behind its headers.
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        body = b"OK" if self.path == "/_ping" else b"{}"
        self.send_response(200)
        self.send_header("Api-Version", "1.44")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002  the base class names it
        return


class Phone:
    """A phone whose Docker answers; ``logins`` and ``ended`` count SSH connections."""

    def __init__(self) -> None:
        self.docker = ThreadingHTTPServer(("127.0.0.1", 0), _Docker)
        self.docker.daemon_threads = True
        self.logins = 0
        self.ended = 0
        self.lets_use_docker = True
        self._channels: list[socket.socket] = []

    @contextmanager
    def connect(self, host: Host, _password: str | None) -> Generator[Session]:
        self.logins += 1
        may_use_docker = self.lets_use_docker
        time.sleep(0.05)

        def open_channel(_command: str) -> socket.socket:
            channel = self._open()
            if not may_use_docker:
                channel.shutdown(socket.SHUT_RDWR)
            return channel

        session = SimpleNamespace(
            host=host,
            host_key=host.host_key or "ssh-ed25519 AAAA",
            answers=lambda _seconds: True,
            open_channel=open_channel,
        )
        try:
            yield cast(Session, session)
        finally:
            self.ended += 1

    def restart_docker(self) -> None:
        for channel in self._channels:
            channel.shutdown(socket.SHUT_RDWR)

    def _open(self) -> socket.socket:
        channel = socket.create_connection(("127.0.0.1", self.docker.server_port))
        self._channels.append(channel)
        return channel


@pytest.fixture
def phone(monkeypatch: pytest.MonkeyPatch) -> Iterator[Phone]:
    made = Phone()
    threading.Thread(target=made.docker.serve_forever, args=(0.01,), daemon=True).start()
    monkeypatch.setattr(ssh, "connect", made.connect)
    yield made
    made.docker.shutdown()
    made.docker.server_close()


def ask(host: Host = HOST) -> None:
    with engine(host) as client:
        assert client.get("/info") == {}


def test_consecutive_requests_reuse_the_connection(phone: Phone) -> None:
    ask()
    ask()
    assert (phone.logins, phone.ended) == (1, 0)


def test_concurrent_requests_share_a_login(phone: Phone) -> None:
    with engine(HOST):
        ask()
    ask()
    assert phone.logins == 1


def test_sshd_is_not_asked_for_more_sessions_than_it_allows(phone: Phone) -> None:
    with ExitStack() as opened:
        for _ in range(logins.MAX_USERS + 1):
            assert opened.enter_context(engine(HOST)).get("/info") == {}
    assert phone.logins == 2


def test_a_login_from_before_the_user_could_use_docker_is_left_to_scripts(phone: Phone) -> None:
    phone.lets_use_docker = False
    with logins.connect(HOST):
        pass
    phone.lets_use_docker = True
    ask()
    assert phone.logins == 2
    with logins.connect(HOST), logins.connect(HOST):
        ask()
    assert phone.logins == 2


def test_another_host_key_is_another_host(phone: Phone) -> None:
    ask()
    ask(HOST.with_host_key("ssh-ed25519 BBBB"))
    assert phone.logins == 2


def test_a_connection_that_lay_idle_for_long_is_closed(
    phone: Phone, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logins, "IDLE_TIMEOUT_SECONDS", -1.0)
    ask()
    ask()
    assert (phone.logins, phone.ended) == (2, 1)


def test_docker_that_was_restarted_is_asked_again_over_the_same_login(phone: Phone) -> None:
    ask()
    phone.restart_docker()
    ask()
    assert (phone.logins, phone.ended) == (1, 0)


def test_an_error_of_one_caller_does_not_break_the_pooled_connection(phone: Phone) -> None:
    with pytest.raises(PhoneError, match="not today"):
        with engine(HOST):
            raise PhoneError("not today")
    ask()
    assert phone.logins == 1
