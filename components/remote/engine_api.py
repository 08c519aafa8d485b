"""A client for one phone's Docker API, over SSH (``docker system dial-stdio``).

Unlike the ``docker`` command, the API keeps join tokens out of command lines.
"""

import http.client
import json
import re
import time
from collections.abc import Generator, Iterable, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from threading import Lock
from typing import Any, Literal, cast, overload
from urllib.parse import quote, urlencode

from components.dial import QUORUM_NEXT_STEPS
from components.project import run_log
from components.project.hints import hint
from components.run import shared

from . import logins, pace
from .reasons import reason
from .ssh import Host, NoAnswerError, PhoneError, Session
from .swarm_objects import NodeObject, ServiceObject, TaskObject

REQUEST_TIMEOUT_SECONDS = 30.0
# Swarm has several messages for a lost quorum. A manager cancels the requests that it has forwarded
# to the old leader when it learns of a new one.
NO_LEADER = re.compile(
    r"does not have a leader|no elected cluster leader|lost leader status|raft proposal dropped|"
    r"node is stopped|code = (Unavailable|DeadlineExceeded|Canceled)|"
    r"code = Unknown desc = context (deadline exceeded|canceled)"
)
NOT_MANAGER = "not a swarm manager"
# For a network, Docker passes these errors on with the status 500, instead of 409 and 404.
NAME_TAKEN = re.compile(r"already exists|AlreadyExists|name conflicts")
NOT_FOUND = re.compile(r"\bnot found\b")
# The newest API version that this code supports. An older engine gets requests in its own version,
# because Docker refuses versions that it does not have.
NEWEST_VERSION = (1, 46)


class EngineError(PhoneError):
    """An error response from Docker: its HTTP ``status``, and its message as ``reason``."""

    def __init__(self, phone: str, status: int, reason: str) -> None:
        super().__init__(f"{phone}: Docker says: {reason}")
        self.phone = phone
        self.status = status
        self.reason = reason


class NoLeaderError(EngineError):
    """A Docker request failed because it needs a quorum, and the swarm has no leader now."""

    def __str__(self) -> str:
        # A slow phone also causes this error, so it does not prove a lost quorum.
        if "DeadlineExceeded" in self.reason:
            return (
                f"{self.phone}: Swarm did not finish the request in time. The phone is slow, or "
                "waits for other managers. Try again in a minute; if that fails, too, "
                f"`{hint('status')}` shows which phones answer"
            )
        return (
            f"{self.phone}: the swarm has no leader now. Its managers are electing one, or have "
            f"lost their majority. First try again in a minute. {QUORUM_NEXT_STEPS}"
        )


class NotManagerError(EngineError):
    """A Docker request failed because it needs a Swarm manager, and the phone is not one."""


# After one of these, the same request may succeed, and the failed one may have taken effect.
TEMPORARY_ERRORS = (NoLeaderError, NotManagerError, NoAnswerError)


class _HttpOverSsh(http.client.HTTPConnection):
    """HTTP over an SSH channel; opens a new channel whenever Docker has closed the last one."""

    def __init__(self, session: Session, seconds: float) -> None:
        super().__init__("docker", timeout=seconds)
        self._session = session
        self.awaits_stall = True

    def connect(self) -> None:
        channel = self._session.open_channel("docker system dial-stdio")
        channel.settimeout(self._extend_for_slow_phone(cast(float, self.timeout)))
        self.sock = cast(Any, channel)

    def allow(self, seconds: float, *, awaits_stall: bool = True) -> None:
        self.timeout, self.awaits_stall = seconds, awaits_stall
        if self.sock is not None:
            self.sock.settimeout(self._extend_for_slow_phone(seconds))

    def _extend_for_slow_phone(self, seconds: float) -> float:
        extra = pace.for_answer if self.awaits_stall else pace.for_speed
        return seconds + extra(self._session.host.name)


class Engine:
    """A client for one Docker engine. Paths are as in the API reference, without the version."""

    def __init__(self, session: Session, seconds: float = REQUEST_TIMEOUT_SECONDS) -> None:
        self.host = session.host
        self.phone = session.host.name
        self._session = session
        self._http = _HttpOverSsh(session, seconds)
        self._version = ""

    @overload
    def get(self, path: Literal["/services"], **query: Any) -> list[ServiceObject]: ...
    @overload
    def get(self, path: Literal["/tasks"], **query: Any) -> list[TaskObject]: ...
    @overload
    def get(self, path: Literal["/nodes"], **query: Any) -> list[NodeObject]: ...
    @overload
    def get(self, path: str, **query: Any) -> Any: ...
    def get(self, path: str, **query: Any) -> Any:
        return json.loads(self.request("GET", path, query) or b"null")

    def post(
        self, path: str, body: Any = None, headers: Mapping[str, str] | None = None, **query: Any
    ) -> Any:
        return json.loads(self.request("POST", path, query, body, headers) or b"null")

    def delete(self, path: str, **query: Any) -> None:
        self.request("DELETE", path, query)

    def request(
        self,
        method: str,
        path: str,
        query: Mapping[str, Any],
        body: Any = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        """Sends a request and returns the response body. No error message shows ``headers``.

        Raises:
            EngineError: the status is 400 or above. See also its two subclasses.
            NoAnswerError: the request timed out, or the connection broke.
            PhoneError: Docker does not run, or the SSH user has no access to it.
        """
        target = self._target(path)
        filled = {key: _parameter(value) for key, value in query.items() if value is not None}
        if filled:
            target += "?" + urlencode(filled)
        if asks_registry(path):
            # A timeout may be the registry's, and so must not cost the phone its allowance.
            with self._without_stall():
                return self._send(method, target, None, headers or {})[1]
        if body is None:
            return self._send(method, target, None, headers or {})[1]
        headers = {**(headers or {}), "Content-Type": "application/json"}
        return self._send(method, target, json.dumps(body).encode(), headers)[1]

    def load(self, archive: Iterable[bytes], size: int) -> str:
        """Loads an image archive of ``size`` bytes, like ``docker load``. Returns Docker's error,
        or an empty string. If reading ``archive`` raises, this client becomes unusable."""
        headers = {"Content-Type": "application/x-tar", "Content-Length": str(size)}
        target = self._target("/images/load")
        return failure_in(self._send("POST", target, archive, headers)[1])

    def _target(self, path: str) -> str:
        self._version = self._version or self._negotiate()
        return f"/v{self._version}{quote(path)}"

    def _negotiate(self) -> str:
        offered = self._send("GET", "/_ping", None, {})[0].get("Api-Version", "1.24")
        major, _, minor = offered.partition(".")
        return ".".join(map(str, min((int(major), int(minor)), NEWEST_VERSION)))

    def _send(
        self,
        method: str,
        target: str,
        data: bytes | Iterable[bytes] | None,
        headers: Mapping[str, str],
    ) -> tuple[http.client.HTTPMessage, bytes]:
        action = f"{method} {target.partition('?')[0]}"
        try:
            with run_log.span(self.phone, action, is_poll=method == "GET") as span:
                self._http.request(method, target, body=data, headers={**headers, "Host": "docker"})
                response = self._http.getresponse()
                payload = response.read()
                span.result = f"HTTP {response.status}"
        except (OSError, http.client.HTTPException) as error:
            self._http.close()
            raise self._no_answer(error) from None
        if response.status >= 400:
            raise self._refusal(response.status, payload)
        return response.headers, payload

    def _no_answer(self, error: Exception) -> PhoneError:
        is_timeout = isinstance(error, TimeoutError)
        if is_timeout and self._http.awaits_stall:
            pace.record_timeout(self.phone)
        slow = ". The phone may also just be slow" if is_timeout else ""
        # If Docker does not run, the connection closes before the version is known.
        kind = NoAnswerError if is_timeout or self._version else PhoneError
        return kind(
            f"{self.phone}: Docker did not answer ({reason(error)}); check that Docker runs "
            f"on the phone, and that the phone's user is in the group docker{slow}"
        )

    def _refusal(self, status: int, payload: bytes) -> EngineError:
        message = _message(payload)
        kind = NotManagerError if NOT_MANAGER in message else EngineError
        kind = NoLeaderError if NO_LEADER.search(message) else kind
        return kind(self.phone, status, message)

    def ping(self) -> None:
        """Raises PhoneError unless Docker responds within a few seconds."""
        with self._without_stall(logins.PING_TIMEOUT_SECONDS):
            self._version = self._negotiate()

    @contextmanager
    def _without_stall(self, seconds: float | None = None) -> Generator[None]:
        previous = cast(float, self._http.timeout)
        self._http.allow(seconds or previous, awaits_stall=False)
        try:
            yield
        finally:
            self.allow(previous)

    def allow(self, seconds: float) -> None:
        """Sets the response timeout for all later requests."""
        self._http.allow(seconds)

    def close(self) -> None:
        self._http.close()


def asks_registry(path: str) -> bool:
    """Returns whether Docker answers this request only after a registry has answered."""
    return path.startswith("/distribution/")


@contextmanager
def suppress_status(status: int) -> Generator[None]:
    """Works like ``contextlib.suppress`` for an :class:`EngineError` with this HTTP status."""
    try:
        yield
    except EngineError as error:
        if error.status != status:
            raise


def auth_headers(auth: str) -> dict[str, str]:
    """Returns the HTTP headers for a pull with this ``X-Registry-Auth``, which may be empty."""
    return {"X-Registry-Auth": auth} if auth else {}


def failure_in(answer: bytes) -> str:
    """Returns the error that Docker streamed in a response with status 200; empty if none."""
    lines = [json.loads(line) for line in answer.splitlines() if line.strip()]
    return next((line["error"] for line in lines if "error" in line), "")


def _parameter(value: Any) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    return value if isinstance(value, str) else json.dumps(value)


def _message(payload: bytes) -> str:
    try:
        return json.loads(payload)["message"]
    except ValueError, KeyError, TypeError:
        return payload.decode("utf-8", "replace").strip() or "no reason given"


@dataclass(kw_only=True)
class IdleConnection:
    """A pooled connection to Docker, and the time at which it was last released."""

    client: Engine
    login: logins.PooledSession
    since: float = 0.0

    def is_good(self) -> bool:
        try:
            self.client.ping()
        except PhoneError:
            return False
        return True

    def close(self) -> None:
        self.client.close()
        logins.release(self.login)


class _ConnectionPool:
    def __init__(self) -> None:
        self.idle: dict[Host, list[IdleConnection]] = {}
        self.mutex = Lock()


@contextmanager
def engine(host: Host, seconds: float = REQUEST_TIMEOUT_SECONDS) -> Generator[Engine]:
    """Yields a client for the Docker on ``host``. Raises the errors of :func:`ssh.connect`.

    It reuses a recently released connection that still works. Concurrent clients share a login.
    """
    pool = shared(_ConnectionPool)
    connection = _take_idle(host) or _open_connection(host)
    connection.client.allow(seconds)
    try:
        yield connection.client
    finally:
        connection.since = time.monotonic()
        with pool.mutex:
            pool.idle.setdefault(host, []).append(connection)


def _take_idle(host: Host) -> IdleConnection | None:
    pool = shared(_ConnectionPool)
    while True:
        oldest = time.monotonic() - logins.IDLE_TIMEOUT_SECONDS
        with pool.mutex:
            idle = pool.idle.get(host, [])
            connection = idle.pop() if idle else None
        if connection is None or (connection.since >= oldest and connection.is_good()):
            return connection
        connection.close()


def _open_connection(host: Host) -> IdleConnection:
    """Connects to Docker. Skips pooled SSH connections that were opened before the SSH user joined
    the Unix group docker."""
    while True:
        started = time.monotonic()
        login = logins.acquire(host, for_docker=True)
        opened = IdleConnection(client=Engine(login.session), login=login)
        if login.made >= started or opened.is_good():
            return opened
        login.may_use_docker = False
        opened.close()
