"""A connection outlives who used it, for the next script in the same run."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from threading import Barrier

import paramiko
import pytest

from components.remote import logins, ssh
from components.remote.ssh import Host, HostKeyError, PhoneError, Session, UnreachableError
from tests.support import ssh_server
from tests.support.fake_phone import wait_for
from tests.support.keys import private_key
from tests.support.ssh_server import PASSWORD


@pytest.fixture
def phone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ssh_server.Phone]:
    key = paramiko.PKey.from_path(private_key(tmp_path / "host"))
    with ssh_server.phone(key=key) as served:
        yield served


@pytest.fixture
def host(phone: ssh_server.Phone, tmp_path: Path) -> Host:
    key = private_key(tmp_path / "id")
    return Host(name="phone-7", host="127.0.0.1", port=phone.port, user="me", key_file=str(key))


def run(host: Host, *, fresh: bool = False) -> None:
    with logins.connect(host, PASSWORD, fresh=fresh) as session:
        assert session.run("true").status == 0


def three_times_at_once(work: Callable[[], None]) -> None:
    ready = Barrier(3)

    def start(_: int) -> None:
        ready.wait(10)
        work()

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(start, range(3)))


def test_scripts_one_after_the_other_need_one_login(phone: ssh_server.Phone, host: Host) -> None:
    run(host)
    run(host)
    # After the first contact, the host key is known.
    run(host.with_host_key(phone.host_key))
    assert phone.logins == 1
    assert phone.commands == ["true"] * 3


def test_concurrent_callers_share_a_login(phone: ssh_server.Phone, host: Host) -> None:
    phone.login_seconds = 0.3
    three_times_at_once(lambda: run(host))
    assert phone.logins == 1


def test_concurrent_callers_of_a_phone_that_is_off_wait_once(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialled: list[str] = []

    @contextmanager
    def refuse(host: Host, _password: str | None) -> Iterator[Session]:
        dialled.append(host.name)
        time.sleep(0.3)
        raise UnreachableError("off")
        yield

    monkeypatch.setattr(ssh, "connect", refuse)

    def fail() -> None:
        with pytest.raises(UnreachableError):
            run(host)

    three_times_at_once(fail)
    assert dialled == ["phone-7"]


def test_a_caller_can_demand_a_new_connection(phone: ssh_server.Phone, host: Host) -> None:
    run(host)
    run(host, fresh=True)
    run(host)
    assert phone.logins == 2
    assert wait_for(lambda: [one.is_active() for one in phone.transports] == [False, True])


def test_another_host_key_is_refused_as_at_a_login(phone: ssh_server.Phone, host: Host) -> None:
    run(host)
    with pytest.raises(HostKeyError):
        run(host.with_host_key("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAnother"))


def test_another_user_logs_in_himself(phone: ssh_server.Phone, host: Host) -> None:
    run(host)
    run(replace(host, user="you"))
    assert phone.logins == 2


@pytest.mark.parametrize("lost", ["too old", "closed", "silent"])
def test_a_connection_that_cannot_be_used_any_more_is_replaced(
    phone: ssh_server.Phone, host: Host, monkeypatch: pytest.MonkeyPatch, lost: str
) -> None:
    run(host)
    changes: dict[str, Callable[[], object]] = {
        "too old": lambda: monkeypatch.setattr(logins, "IDLE_TIMEOUT_SECONDS", -1.0),
        "closed": phone.hang_up,
        "silent": lambda: monkeypatch.setattr(phone, "silent", True),
    }
    monkeypatch.setattr(logins, "PING_TIMEOUT_SECONDS", 0.2)
    changes[lost]()
    run(host)
    assert phone.logins == 2


def test_an_error_of_one_caller_does_not_break_the_shared_login(
    phone: ssh_server.Phone, host: Host
) -> None:
    with pytest.raises(PhoneError, match="not today"), logins.connect(host, PASSWORD):
        raise PhoneError("not today")
    run(host)
    assert phone.logins == 1
