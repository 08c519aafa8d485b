"""Connects by SSH, with retries, to a phone that may be slow or unreachable."""

import socket
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import paramiko
from paramiko.ssh_exception import IncompatiblePeer

from cloudlet.toolchain.stand_ins.command import keys
from cloudlet.toolchain.stand_ins.command.connection import SshConnection
from components.base.polling import Deadline

_FIRST_WAIT_SECONDS: Final = 0.1
_LONGEST_WAIT_SECONDS: Final = 5.0
_WAIT_GROWTH: Final = 1.5
# A host may accept a connection and never send its banner. The official plugin would wait forever.
_BANNER_TIMEOUT_SECONDS: Final = 15.0
# A busy phone sends its banner late, so each attempt doubles the timeout, up to this limit.
_MAX_BANNER_TIMEOUT_SECONDS: Final = 90.0
# sshd waits some seconds itself before it refuses a password.
_AUTH_TIMEOUT_SECONDS: Final = 30.0
_KEEPALIVE_SECONDS: Final = 15
# Drops the connection to a phone that has left the wifi. A change of networks takes less time.
_LOST_MILLISECONDS: Final = 90_000


class DialError(Exception):
    """A connection failed. The message is one readable line without credentials."""


class FinalDialError(DialError):
    """A connection failed for a reason that a retry cannot fix."""


@dataclass(frozen=True, kw_only=True)
class Cancellation:
    """Stops retries when the request's `deadline` expires, or when Pulumi's engine has cancelled
    all requests or no longer awaits this one."""

    deadline: Deadline | None
    cancelled: threading.Event
    is_awaited: Callable[[], bool] = lambda: True

    def check(self) -> None:
        if self.cancelled.is_set() or not self.is_awaited():
            raise FinalDialError("context canceled")
        if self.deadline is not None and self.deadline.expired:
            raise FinalDialError("context deadline exceeded")

    def sleep(self, seconds: float) -> None:
        self.check()
        self.cancelled.wait(seconds)
        self.check()


def dial(
    connection: SshConnection, cancellation: Cancellation, echo: Callable[[str], None]
) -> paramiko.Transport:
    """Returns a logged-in SSH connection, through a jump host if one is set; raises `DialError`.

    Refused logins are retried like refused connections, because a booting phone rejects logins for
    a while.
    """

    def log_in(
        what: str, target: SshConnection, proxy: paramiko.Transport | None
    ) -> paramiko.Transport:
        timeouts = _banner_timeouts(target)

        def attempt() -> paramiko.Transport:
            channel = None if proxy is None else _open_tunnel(proxy, target)
            return _log_in(target, channel, next(timeouts))

        return retry(what, target, cancellation, echo, attempt)

    if connection.proxy is None:
        return log_in("Dial", connection, None)
    try:
        proxy = log_in("Dial proxy", connection.proxy, None)
        return log_in("Dial from proxy", connection, proxy)
    except DialError as error:
        raise DialError(f"proxy: {error}") from None


def retry[T](
    what: str,
    connection: SshConnection,
    cancellation: Cancellation,
    echo: Callable[[str], None],
    attempt: Callable[[], T],
) -> T:
    """Calls `attempt`, and retries a `DialError` up to `connection.dial_error_limit` times."""
    limit, wait, failed = connection.dial_error_limit, _FIRST_WAIT_SECONDS, 0
    while True:
        cancellation.check()
        try:
            return attempt()
        except FinalDialError:
            raise
        except DialError as error:
            if limit >= 0 and failed >= limit:
                raise DialError(f"after {failed} failed attempts: {error}") from None
        failed += 1
        echo(f"{what} {failed}/{limit if limit >= 0 else 'inf'} failed: retrying")
        cancellation.sleep(wait)
        wait = min(wait * _WAIT_GROWTH, _LONGEST_WAIT_SECONDS)


def _banner_timeouts(connection: SshConnection) -> Iterator[float]:
    bound = connection.per_dial_seconds or _BANNER_TIMEOUT_SECONDS
    while True:
        yield bound
        bound = max(bound, min(2 * bound, _MAX_BANNER_TIMEOUT_SECONDS))


def _open_tunnel(outer: paramiko.Transport, connection: SshConnection) -> Any:
    try:
        return outer.open_channel(
            "direct-tcpip",
            (connection.host, connection.port),
            ("127.0.0.1", 0),
            timeout=connection.per_dial_seconds or None,
        )
    except (paramiko.SSHException, OSError) as error:
        raise DialError(f"dial tcp {connection.endpoint}: {error}") from None


def _log_in(connection: SshConnection, channel: Any, bound: float) -> paramiko.Transport:
    with ExitStack() as opened:
        try:
            text, password = connection.private_key, connection.private_key_password
            login_key = None if text is None else keys.private_key(text, password)
            expected = keys.host_key(connection.host_key) if connection.host_key else None
            # The official plugin connects to the agent even if it has a key.
            agent_keys = opened.enter_context(keys.agent_keys(connection.agent_socket))
        except keys.UnusableKeyError as error:
            raise FinalDialError(str(error)) from None
        transport = paramiko.Transport(channel if channel is not None else _connect(connection))
        try:
            _handshake(transport, connection, expected, bound)
            _authenticate(transport, connection, login_key, agent_keys)
        except BaseException:
            transport.close()
            raise
    return transport


def _connect(connection: SshConnection) -> socket.socket:
    try:
        opened = socket.create_connection(
            (connection.host, connection.port), timeout=connection.per_dial_seconds or None
        )
    except OSError as error:
        reason = (error.strerror or str(error) or type(error).__name__).lower()
        raise DialError(f"dial tcp {connection.endpoint}: {reason}") from None
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _LOST_MILLISECONDS)
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return opened


def _handshake(
    transport: paramiko.Transport,
    connection: SshConnection,
    expected: paramiko.PKey | None,
    bound: float,
) -> None:
    transport.banner_timeout = transport.handshake_timeout = bound
    transport.auth_timeout = _AUTH_TIMEOUT_SECONDS
    if expected is not None:
        transport.get_security_options().key_types = keys.signatures(expected)
    try:
        transport.start_client(timeout=2 * bound)
        # paramiko raises nothing at this timeout: https://github.com/paramiko/paramiko/pull/2327
        if not transport.initial_kex_done:
            raise TimeoutError("timed out")
        shown = transport.get_remote_server_key()
    except (paramiko.SSHException, OSError, EOFError) as error:
        if isinstance(error, IncompatiblePeer) and expected is not None:
            raise _host_key_mismatch(connection) from None
        reason = "EOF" if isinstance(error, EOFError) else str(error)
        raise DialError(
            f"ssh: handshake failed: {connection.endpoint} does not answer as SSH "
            f"within {bound:g} s: {reason}. It accepts connections, so it may only be busy: wait a "
            "minute, and run the same command again"
        ) from None
    if expected is not None and shown != expected:
        raise _host_key_mismatch(connection)
    transport.set_keepalive(_KEEPALIVE_SECONDS)


def _host_key_mismatch(connection: SshConnection) -> FinalDialError:
    return FinalDialError(
        f"ssh: handshake failed: ssh: host key mismatch: {connection.endpoint} is not the host "
        "whose key is configured; if it was reinstalled, replace the configured key"
    )


def _authenticate(
    transport: paramiko.Transport,
    connection: SshConnection,
    key: paramiko.PKey | None,
    agent_keys: Sequence[paramiko.PKey],
) -> None:
    """Tries each SSH credential of `connection`, in the official Pulumi plugin's order."""
    tried: list[str] = []
    for method, attempt in _methods(transport, connection, key, agent_keys):
        tried.append(method)
        try:
            attempt()
        except paramiko.BadAuthenticationType:
            tried.pop()
            continue
        except paramiko.AuthenticationException:
            continue
        except (paramiko.SSHException, OSError, EOFError) as error:
            raise DialError(f"ssh: handshake failed: {error}") from None
        if transport.is_authenticated():
            return
    raise DialError(
        f"ssh: handshake failed: ssh: unable to authenticate as {connection.user} at "
        f"{connection.endpoint}, attempted methods [{' '.join(tried) or 'none'}], "
        "no supported methods remain"
    )


def _methods(
    transport: paramiko.Transport,
    connection: SshConnection,
    key: paramiko.PKey | None,
    agent_keys: Sequence[paramiko.PKey],
) -> Iterator[tuple[str, Callable[[], object]]]:
    user, password = connection.user, connection.password
    if key is not None:
        yield "publickey", partial(transport.auth_publickey, user, key)
    if password is not None:

        def answer(_title: str, _text: str, prompts: list[Any]) -> list[str]:
            return [password for _ in prompts]

        yield "password", partial(transport.auth_password, user, password, fallback=False)
        yield "keyboard-interactive", partial(transport.auth_interactive, user, answer)
    if key is None:
        for agent_key in agent_keys:
            yield "publickey", partial(transport.auth_publickey, user, agent_key)
