"""SSH to a phone: bounded in time, and every failure a sentence that names the phone."""

from __future__ import annotations

import errno
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import paramiko
import pytest

from components.remote import ssh
from components.remote.ssh import AuthenticationError, Host, PhoneError, UnreachableError
from tests.support.keys import private_key
from tests.support.ssh_server import PASSWORD, Answer, phone, stalled_handshake


@pytest.fixture
def host(tmp_path: Path) -> Host:
    key = private_key(tmp_path / "id")
    return Host(name="phone-7", host="127.0.0.1", port=0, user="cloudlet", key_file=str(key))


@pytest.fixture
def server_key(tmp_path: Path) -> paramiko.PKey:
    return paramiko.PKey.from_path(private_key(tmp_path / "host"))


def test_a_password_lets_in_where_the_key_does_not_yet(
    host: Host, server_key: paramiko.PKey
) -> None:
    with phone(lambda _: Answer(stdout=b"hello\n"), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            assert session.run("anything").stdout == "hello\n"
            assert session.host_key == served.host_key


def test_a_wrong_password_is_named_and_not_shown(host: Host, server_key: paramiko.PKey) -> None:
    with phone(key=server_key) as served, pytest.raises(AuthenticationError) as caught:
        with ssh.connect(replace(host, port=served.port), "not-the-password"):
            pass
    assert "phone-7: cloudlet@127.0.0.1 accepts neither the key" in str(caught.value)
    assert "not-the-password" not in str(caught.value)


def test_a_phone_that_is_too_busy_to_log_in_is_not_said_to_refuse_the_password(
    host: Host, server_key: paramiko.PKey, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh, "LOGIN_TIMEOUT_SECONDS", 0.5)
    with phone(key=server_key) as served:
        served.login_seconds = 1.5
        with pytest.raises(UnreachableError, match=r"phone-7 answers at .* It may be busy"):
            with ssh.connect(replace(host, port=served.port), PASSWORD):
                pass


def test_a_refused_key_asks_for_the_password_to_be_configured(
    host: Host, server_key: paramiko.PKey
) -> None:
    with (
        phone(key=server_key) as served,
        pytest.raises(AuthenticationError, match=r"`make up.*` installs it, and needs cloudlet:"),
    ):
        with ssh.connect(replace(host, port=served.port)):
            pass


def test_a_replaced_phone_is_refused_and_says_what_to_do(
    host: Host, server_key: paramiko.PKey
) -> None:
    known = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAnother"
    with phone(key=server_key) as served, pytest.raises(PhoneError, match="a different host key"):
        with ssh.connect(replace(host, port=served.port, host_key=known), PASSWORD):
            pass
    assert served.logins == 0


def test_input_reaches_the_command_and_its_end_is_seen(
    host: Host, server_key: paramiko.PKey
) -> None:
    text = "x" * 300_000
    with phone(lambda _: Answer(echo=True, status=3, stderr=b"no"), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            result = session.run("cat", text)
    assert result == ssh.CommandResult(status=3, stdout=text, stderr="no")


def test_a_command_that_ends_before_it_has_read_everything_says_why(
    host: Host, server_key: paramiko.PKey
) -> None:
    with phone(lambda _: Answer(status=1, stderr=b"sorry"), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            result = session.run("sudo", "x" * 5_000_000)
    assert result == ssh.CommandResult(status=1, stdout="", stderr="sorry")


def test_a_command_that_does_not_end_is_given_up(host: Host, server_key: paramiko.PKey) -> None:
    with phone(lambda _: Answer(hold=threading.Event()), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            with pytest.raises(PhoneError, match="phone-7: a command did not end within 0 s"):
                session.run("sleep", seconds=0.2)


@pytest.mark.parametrize(("silent", "status"), [(True, ssh.LOST), (False, 0)])
@pytest.mark.integration
def test_a_long_command_ends_early_only_if_its_phone_falls_silent(
    host, server_key, monkeypatch, silent, status
):
    monkeypatch.setattr("components.remote.session.KEEPALIVE_SECONDS", 0.4)
    ended = threading.Event()

    def answer(_command):
        served.silent = silent
        threading.Timer(1.5, ended.set).start()
        return Answer(hold=ended)

    with phone(answer, key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            assert session.run("apk add docker", seconds=3600).status == status


def test_a_command_that_is_cut_off_counts_as_lost(host: Host, server_key: paramiko.PKey) -> None:
    with phone(lambda _: Answer(status=None), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            assert session.run("anything").status == ssh.LOST


def silent() -> socket.socket:
    """A server that accepts and then says nothing, as a phone does whose flash is dying."""
    return socket.create_server(("127.0.0.1", 0))


def _open(host: Host) -> None:
    with ssh.connect(host):
        pass


@pytest.mark.parametrize("contact", [ssh.read_host_key, _open])
def test_a_phone_that_accepts_and_stays_silent_is_given_up(
    host: Host, contact: Callable[[Host], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh, "BANNER_TIMEOUT_SECONDS", 0.2)
    started = time.monotonic()
    with silent() as server, pytest.raises(UnreachableError, match="phone-7 does not answer at"):
        contact(replace(host, port=server.getsockname()[1]))
    assert time.monotonic() - started < 5


def test_a_phone_that_stalls_in_the_handshake_is_called_slow(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh, "BANNER_TIMEOUT_SECONDS", 0.2)
    with stalled_handshake() as port, pytest.raises(UnreachableError, match="may only be slow"):
        ssh.read_host_key(replace(host, port=port))


def test_a_port_where_nothing_listens_is_named(host: Host) -> None:
    with silent() as server:
        port = server.getsockname()[1]
    with pytest.raises(UnreachableError) as caught:
        ssh.read_host_key(replace(host, port=port))
    assert str(caught.value) == (
        f"phone-7 does not answer at 127.0.0.1:{port}: connection refused. Check that the phone "
        "is on, is in this network, and runs sshd."
    )


@contextmanager
def greeting(words: bytes) -> Iterator[int]:
    """The port of something that says them to who comes first, and hangs up."""
    with silent() as server:

        def greet() -> None:
            connection, _ = server.accept()
            connection.sendall(words)
            connection.close()

        thread = threading.Thread(target=greet)
        thread.start()
        yield server.getsockname()[1]
        thread.join()


def test_something_else_on_the_port_is_distinguished(host: Host) -> None:
    with (
        greeting(b"220 mail\r\n") as port,
        pytest.raises(UnreachableError, match="is not an SSH server"),
    ):
        ssh.read_host_key(replace(host, port=port))


@pytest.mark.parametrize("contact", [ssh.read_host_key, _open])
def test_a_phone_that_refuses_us_after_failed_logins_is_not_called_off(
    host: Host, contact: Callable[[Host], object]
) -> None:
    with (
        greeting(b"Not allowed at this time\r\n") as port,
        pytest.raises(UnreachableError) as caught,
    ):
        contact(replace(host, port=port))
    assert str(caught.value) == (
        "phone-7 refuses new logins for a moment, because too many logins failed. Try again in "
        "a minute. If it happens again, check that ~/.ssh/authorized_keys on the phone has the "
        f"public key of {host.key_file}"
    )


def test_a_missing_key_names_the_configuration(tmp_path: Path) -> None:
    with pytest.raises(PhoneError, match=r"ssh\.privateKeyFile: .*/none does not exist"):
        ssh.load_key(str(tmp_path / "none"))


def test_a_file_that_is_no_key_is_refused(tmp_path: Path) -> None:
    (tmp_path / "text").write_text("hello")
    with pytest.raises(PhoneError, match="is not a readable private key"):
        ssh.load_key(str(tmp_path / "text"))


def test_a_host_survives_pulumis_numbers(host: Host) -> None:
    properties = {**host.to_inputs(), "port": float(host.port)}
    assert Host.from_inputs(properties) == host


@pytest.mark.parametrize("attempt", [ssh.read_host_key, _open])
def test_a_name_that_no_host_can_have_is_said_to_be_none(
    host: Host, attempt: Callable[[Host], object]
) -> None:
    with pytest.raises(UnreachableError, match="this hostname is unknown"):
        attempt(replace(host, host="a..b"))


def test_a_port_of_the_phones_loopback_is_reached_though_sshd_forwards_nothing(
    host: Host, server_key: paramiko.PKey
) -> None:
    with phone(lambda _: Answer(echo=True), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            channel = session.open_port(5081)
            channel.sendall(b"there and back")
            assert channel.recv(100) == b"there and back"
            channel.close()
    assert served.commands == [ssh.relay_command("127.0.0.1", 5081)]


def test_a_command_that_ends_at_once_sends_nothing_that_could_reach_the_next_one(
    host: Host, server_key: paramiko.PKey, monkeypatch: pytest.MonkeyPatch
) -> None:
    """sshd gives the number of a closed channel to the next one."""
    may_end, closed, sent = threading.Event(), threading.Event(), []
    with phone(lambda _: Answer(hold=may_end), key=server_key) as served:
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            channel = session.open_channel("true")
            lock, send = channel.lock, session._transport._send_message

            def record(message):
                sent.append(message.asbytes()[0])
                send(message)
                closed.set()

            def release_and_lose_the_processor():
                channel.lock = lock
                lock.release()
                may_end.set()
                assert closed.wait(10)

            monkeypatch.setattr(session._transport, "_send_message", record)
            channel.lock = SimpleNamespace(
                acquire=lock.acquire, release=release_and_lose_the_processor
            )
            channel.shutdown_write()
    assert sent == [paramiko.common.MSG_CHANNEL_CLOSE]


@pytest.mark.parametrize(
    ("system", "number", "is_named"),
    [
        ("Darwin", errno.EHOSTUNREACH, True),
        ("Darwin", errno.ECONNREFUSED, False),
        ("Linux", errno.EHOSTUNREACH, False),
    ],
)
def test_a_mac_is_told_of_its_permission_for_the_local_network(
    host, monkeypatch, system, number, is_named
) -> None:
    def refuse(*_: object) -> None:
        raise OSError(number, "No way")

    monkeypatch.setattr(ssh, "dial", refuse)
    monkeypatch.setattr("platform.system", lambda: system)
    with pytest.raises(UnreachableError, match=r"phone-7 does not answer .* no way") as caught:
        ssh.read_host_key(host)
    assert ("Local Network" in str(caught.value)) == is_named
