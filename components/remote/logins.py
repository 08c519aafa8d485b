"""Pools SSH logins during a run, because a login costs a phone more time than most scripts."""

import time
from collections.abc import Generator
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from threading import Lock

from components.run import shared

from . import ssh
from .ssh import Host, Session

IDLE_TIMEOUT_SECONDS = 20.0
PING_TIMEOUT_SECONDS = 3.0
# sshd allows ten sessions for each login (MaxSessions). A user may need two at a time.
MAX_USERS = 5


@dataclass(kw_only=True, eq=False)
class PooledSession:
    """A pooled SSH connection. ``users`` counts the callers that hold it, and ``since`` is the time
    of its last release. ``may_use_docker`` is false if it was opened before the SSH user joined the
    Unix group docker."""

    session: Session
    closing: ExitStack
    made: float = field(default_factory=time.monotonic)
    users: int = 1
    since: float = 0.0
    may_use_docker: bool = True
    lost: bool = False

    def can_serve(self, host: Host, *, for_docker: bool) -> bool:
        return (
            self.users < MAX_USERS
            and not self.lost
            and host.host_key in ("", self.session.host_key)
            and (self.may_use_docker or not for_docker)
        )

    def is_expired(self) -> bool:
        old = self.since < time.monotonic() - IDLE_TIMEOUT_SECONDS
        return self.users == 0 and (self.lost or old)


class _LoginPool:
    def __init__(self) -> None:
        self.logins: dict[Host, list[PooledSession]] = {}
        self.pending: dict[tuple[Host, str | None], Future[None]] = {}
        self.mutex = Lock()


@contextmanager
def connect(host: Host, password: str | None = None, *, fresh: bool = False) -> Generator[Session]:
    """Works like :func:`ssh.connect`, but reuses a pooled login unless ``fresh`` is set."""
    login = _log_in(host, password) if fresh else acquire(host, password)
    try:
        yield login.session
    finally:
        release(login)


def acquire(host: Host, password: str | None = None, *, for_docker: bool = False) -> PooledSession:
    """Returns a pooled SSH connection, which the caller must :func:`release`. Concurrent callers
    share one login attempt. Raises the errors of :func:`ssh.connect`."""
    pool = shared(_LoginPool)
    while True:
        login = _reusable(host, for_docker=for_docker)
        if login is not None:
            return login
        key = (_pool_key(host), password)
        with pool.mutex:
            in_progress = pool.pending.get(key)
            attempt = None if in_progress else pool.pending.setdefault(key, Future())
        if in_progress is not None:
            in_progress.result()
            continue
        assert attempt is not None
        try:
            login = _log_in(host, password)
        except BaseException as error:
            attempt.set_exception(error)
            raise
        else:
            attempt.set_result(None)
            return login
        finally:
            with pool.mutex:
                del pool.pending[key]


def release(login: PooledSession) -> None:
    """Returns an SSH login to the pool, where it stays open for the next caller."""
    with shared(_LoginPool).mutex:
        login.users -= 1
        login.since = time.monotonic()


def _log_in(host: Host, password: str | None) -> PooledSession:
    """Opens an SSH connection, and closes idle connections to that phone to free its memory."""
    pool = shared(_LoginPool)
    with ExitStack() as opened:
        session = opened.enter_context(ssh.connect(host, password))
        login = PooledSession(session=session, closing=opened.pop_all())
    with pool.mutex:
        logins = pool.logins.setdefault(_pool_key(host), [])
        idle = [other for other in logins if other.users == 0]
        logins[:] = [*(other for other in logins if other not in idle), login]
    for unused in idle:
        unused.closing.close()
    return login


def _reusable(host: Host, *, for_docker: bool) -> PooledSession | None:
    """Acquires the newest working connection that can serve another caller. Closes expired ones."""
    pool = shared(_LoginPool)
    while True:
        with pool.mutex:
            logins = pool.logins.get(_pool_key(host), [])
            expired = [login for login in logins if login.is_expired()]
            logins[:] = [login for login in logins if login not in expired]
            fitting = (
                login for login in reversed(logins) if login.can_serve(host, for_docker=for_docker)
            )
            chosen = next(fitting, None)
            if chosen is not None:
                chosen.users += 1
        for login in expired:
            login.closing.close()
        if chosen is None or chosen.session.answers(PING_TIMEOUT_SECONDS):
            return chosen
        chosen.lost = True
        release(chosen)


def _pool_key(host: Host) -> Host:
    """Omits the SSH host key, so that connections opened before it was known are reused."""
    return host.with_host_key("")
