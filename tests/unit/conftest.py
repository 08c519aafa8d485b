"""What several unit tests start from."""

from __future__ import annotations

import os
import signal
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from pulumi.runtime.settings import SETTINGS

from cloudlet.operations.configuration import use
from components.base import polling
from components.project import run_log
from components.project.folder import SOURCE
from components.project.hints import LAB
from components.project.selection import SELECTION_FILE
from components.remote import pace
from components.run import begin_run
from tests.conftest import COMPUTERS_VARIABLES
from tests.support.fake_clock import FakeClock
from tests.support.fake_phone import SHELLS, FakePhone
from tests.support.needed_programs import NO_PROGRAMS


@pytest.fixture(autouse=True)
def only_python(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """The fast tests must pass on a computer that has no other program."""
    if not any(map(request.node.get_closest_marker, ("integration", "slow"))):
        monkeypatch.setenv("PATH", NO_PROGRAMS)
        for name in COMPUTERS_VARIABLES:
            monkeypatch.delenv(name, raising=False)
        # Inside a repository, a mounted folder needs git.
        monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(SOURCE.resolve()))


@pytest.fixture(autouse=True)
def no_internet(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """A test that asks a public server would have one result online, and another offline."""
    resolve, asked = socket.getaddrinfo, []

    def only_loopback(host, *arguments, **options):
        if host not in (None, "localhost", "::1") and not host.startswith("127."):
            # As the real function, which refuses an impossible name before it asks a server.
            host.encode("idna")
            asked.append(host)
            raise socket.gaierror(socket.EAI_NONAME, "unit tests reach only loopback")
        return resolve(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", only_loopback)
    yield
    assert not asked, "use a server on loopback"


@pytest.fixture(autouse=True)
def own_run(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """No test sees the lab, logins, answers, log or mocks of an earlier one."""
    begin_run()
    # A command that a test runs in this process leaves its lab in the environment.
    for name in (LAB, run_log.DEBUG):
        monkeypatch.setenv(name, "")
        monkeypatch.delenv(name)
    # While a lab test has its file in the checkout, each command would print one more line.
    is_lab = use._is_lab
    monkeypatch.setattr(use, "_is_lab", lambda file: file.parent != SOURCE and is_lab(file))
    # On a busy computer, a test's own SSH server would count as a slow phone.
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    yield
    Path(os.environ[SELECTION_FILE]).unlink(missing_ok=True)
    # Pulumi's mocks would hide the state from later tests.
    SETTINGS.monitor = None


@pytest.fixture(autouse=True)
def usual_signals() -> Iterator[None]:
    """`nohup` ignores SIGHUP, `&` ignores SIGINT, and children inherit both. Children do not
    inherit a handler, so they get the defaults."""
    handlers = {signal.SIGINT: signal.default_int_handler, signal.SIGHUP: _ignore}
    ignored = [number for number in handlers if signal.getsignal(number) == signal.SIG_IGN]
    for number in ignored:
        signal.signal(number, handlers[number])
    yield
    for number in ignored:
        signal.signal(number, signal.SIG_IGN)


def _ignore(_number: int, _frame: object) -> None:
    """A run under `nohup` must still outlive its terminal."""


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    """Replaces the clock of all deadlines, polls and retries, so that waiting takes no time."""
    fake = FakeClock()
    monkeypatch.setattr(polling.clock, "now", lambda: fake.now)
    monkeypatch.setattr(polling.clock, "sleep", fake.sleep)
    return fake


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """A directory that holds the one stack file of the sound configuration."""
    (tmp_path / "web.yml").touch()
    return tmp_path


@pytest.fixture(params=[pytest.param(it, marks=pytest.mark.integration) for it in SHELLS])
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> FakePhone:
    """One in whose shell every script is tried, and then in the other's."""
    return FakePhone(tmp_path, request.param)
