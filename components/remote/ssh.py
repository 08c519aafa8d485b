"""An SSH client for one phone, with a timeout for every step. This module connects and logs in.

It replaces pulumi-command's client, which waits forever if a phone accepts a connection and then
stops responding. All errors are a :class:`PhoneError`, whose message names the phone.
Callers import the names of ``errors``, ``host`` and ``session`` from here.
"""

import errno
import logging
import platform
import socket
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path

lazy import paramiko

from components.base.polling import Deadline, clock
from components.project import ownership, run_log
from components.project.hints import hint, set_secret
from components.project.program_terms import by_form, setting_name
from components.run import shared

from . import pace, shell
from .errors import (
    AuthenticationError,
    HostKeyError,
    NoAnswerError,
    OtherLabError,
    PhoneError,
    PortClosedError,
    PrivateKeyError,
    UnreachableError,
)
from .host import Host
from .only_keys import only_keys, takes_only_keys
from .reasons import reason
from .session import (
    COMMAND_TIMEOUT_SECONDS,
    ENDS_LAST,
    LOST,
    CommandResult,
    Session,
    connection_error,
    describe_disconnect,
    relay_command,
)
from .sockets import dial
lazy from . import agent

__all__ = [
    "COMMAND_TIMEOUT_SECONDS",
    "ENDS_LAST",
    "LOST",
    "AuthenticationError",
    "CommandResult",
    "Host",
    "HostKeyError",
    "NoAnswerError",
    "OtherLabError",
    "PhoneError",
    "PortClosedError",
    "PrivateKeyError",
    "Session",
    "UnreachableError",
    "connect",
    "connection_error",
    "load_key",
    "read_host_key",
    "relay_command",
]

# Without a handler, Python prints the library's tracebacks beside cloudlet's message.
logging.getLogger("paramiko").addHandler(logging.NullHandler())

CONNECT_TIMEOUT_SECONDS = 5.0
BANNER_TIMEOUT_SECONDS = 10.0
# A busy phone has to start a session, and its PAM modules.
LOGIN_TIMEOUT_SECONDS = 40.0
HOST_KEY_TYPE = "ssh-ed25519"
# paramiko's own first choice needs a pass of SHA-256 at both ends, which slows large transfers.
_PREFERRED_CIPHER = "aes128-gcm@openssh.com"
# For about 15 s after several failed logins, sshd sends this instead of its banner. A login with an
# unknown key counts as failed, too.
_REFUSAL = b"Not allowed at this time"
_MAY_BE_SLOW = " It accepts connections, so it may only be slow."


def read_host_key(host: Host) -> str:
    """Returns the phone's host key without logging in. Raises UnreachableError."""
    transport, session = _handshake(host)
    transport.close()
    return session.host_key


@contextmanager
def connect(host: Host, password: str | None = None) -> Generator[Session]:
    """Logs in to the phone with the key, or with ``password`` if the phone rejects the key.

    Raises:
        UnreachableError: no SSH server responded within the timeouts.
        AuthenticationError: neither key nor password was accepted.
        HostKeyError: the host key differs from ``host.host_key``.
        OtherLabError: the phone belongs to a different lab.
    """
    with run_log.span(host.name, f"ssh {host.user}@{host.host}:{host.port}"):
        session = _authenticate(host, password)
    with closing(session):
        _check_owner(session)
        yield session


class _OwnPhones(set[tuple[str, int, str]]):
    """The address, port and host key of each phone whose owner this run has accepted."""


def _check_owner(session: Session) -> None:
    host = session.host
    phone = (host.host, host.port, session.host_key)
    if not ownership.is_checked() or phone in shared(_OwnPhones):
        return
    record = session.run(ownership.read_command())
    if record.status not in (0, LOST):
        # Root's umask may have closed the folder to other users.
        record = session.run(shell.AS_ROOT + ownership.read_command())
    if record.status == LOST:
        raise connection_error(host, EOFError())
    if record.status:
        raise PhoneError(
            f"{host.name}: {host.user} cannot read {ownership.FILE}, so the phone may belong to a "
            f"different lab. Make that file readable, or repeat this command with "
            f"{ownership.TAKE_OVER}=1"
        )
    if owner := ownership.other_owner(record.stdout):
        raise OtherLabError(ownership.refusal(host.name, host.host, owner), owner)
    shared(_OwnPhones).add(phone)


def _authenticate(host: Host, password: str | None) -> Session:
    key = load_key(host.key_file)
    transport, session = _handshake(host)
    try:
        if not _authenticates(transport, host, lambda: transport.auth_publickey(host.user, key)):
            if password is None:
                raise AuthenticationError(
                    f"{host.name}: {host.user}@{host.host} does not accept the key "
                    f"{host.key_file}; `{hint('up')}` installs it, and needs "
                    f"{setting_name('cloudlet:password')} for that first contact"
                )
            if not transport.is_active():
                transport.close()
                transport, session = _handshake(host)
            _log_in_with_password(transport, host, password)
        else:
            # Only key logins are timed, because sshd deliberately delays password checks.
            pace.record(host.name, clock.now() - session.made)
    except BaseException:
        transport.close()
        raise
    return session


def load_key(path: str) -> paramiko.PKey:
    """Loads the private key from its file, or from ssh-agent if it has a passphrase. Raises
    PrivateKeyError."""
    try:
        return paramiko.PKey.from_path(Path(path).expanduser())
    except FileNotFoundError:
        raise PrivateKeyError(
            f"{setting_name('ssh.privateKeyFile')}: {path} does not exist; make one with "
            "ssh-keygen -t ed25519"
        ) from None
    except paramiko.PasswordRequiredException, TypeError:
        try:
            return agent.key_for(path)
        except agent.AgentError as error:
            raise PrivateKeyError(str(error)) from None
    except paramiko.SSHException, ValueError, OSError:
        raise PrivateKeyError(
            f"{setting_name('ssh.privateKeyFile')}: {path} is not a readable private key"
        ) from None


def _handshake(host: Host) -> tuple[paramiko.Transport, Session]:
    """Connects and verifies the host key. The returned session is not yet authenticated."""
    try:
        raw = dial(host.host, host.port, CONNECT_TIMEOUT_SECONDS)
    except (OSError, UnicodeError) as error:
        problem = _unreachable(
            host, _describe_connect_error(error, CONNECT_TIMEOUT_SECONDS), _mac_advice(error)
        )
        is_closed = isinstance(error, ConnectionRefusedError)
        raise (PortClosedError(str(problem)) if is_closed else problem) from None
    made = clock.now()
    # Disable Nagle's algorithm, with which a command takes 95 ms instead of 5.
    raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    try:
        raw.settimeout(BANNER_TIMEOUT_SECONDS + pace.for_answer(host.name))
        banner = raw.recv(255, socket.MSG_PEEK)
        _check_refusal(host, banner)
    except OSError as error:
        raw.close()
        raise _failed_handshake(host, error, reason(error)) from None
    except PhoneError:
        raw.close()
        raise
    if banner:
        pace.record(host.name, clock.now() - made)
    seconds = BANNER_TIMEOUT_SECONDS + pace.for_answer(host.name)
    transport = paramiko.Transport(raw)
    transport.banner_timeout = seconds
    transport.handshake_timeout = max(seconds, transport.handshake_timeout)
    transport.auth_timeout = LOGIN_TIMEOUT_SECONDS
    # One key type only, so that every later tool sees the key that first contact recorded.
    options = transport.get_security_options()
    options.key_types = [HOST_KEY_TYPE]
    options.ciphers = [*dict.fromkeys([_PREFERRED_CIPHER, *options.ciphers])]
    try:
        transport.start_client(timeout=seconds)
        # paramiko raises nothing at this timeout: https://github.com/paramiko/paramiko/pull/2327
        if not transport.initial_kex_done:
            raise TimeoutError("timed out")
        key = transport.get_remote_server_key()
    except (paramiko.SSHException, OSError, EOFError) as error:
        transport.close()
        if banner and b"SSH-" not in banner:
            raise _unreachable(
                host, "the program that answers there is not an SSH server"
            ) from None
        raise _failed_handshake(host, error, describe_disconnect(error)) from None
    shown = f"{key.get_name()} {key.get_base64()}"
    if host.host_key and shown != host.host_key:
        transport.close()
        raise HostKeyError(
            f"{host.name}: the phone at {host.host}:{host.port} shows a different host key than "
            "at first contact. If you replaced the phone or flashed it again, "
            f"{_adopt_again(host)}. If you did neither, another machine may be pretending to be "
            "the phone",
            shown,
        )
    return transport, Session(host, transport, host_key=shown, made=made)


def _failed_handshake(host: Host, error: Exception, why: str) -> UnreachableError:
    if not isinstance(error, TimeoutError):
        return _unreachable(host, f"SSH to it failed ({why})")
    pace.record_timeout(host.name)
    return _unreachable(host, f"SSH to it failed ({why})", _MAY_BE_SLOW)


def _authenticates(
    transport: paramiko.Transport, host: Host, attempt: Callable[[], object]
) -> bool:
    deadline = Deadline(LOGIN_TIMEOUT_SECONDS)
    try:
        attempt()
    except paramiko.SSHException, OSError, EOFError:
        if transport.is_active() and deadline.expired:
            raise UnreachableError(
                f"{host.name} answers at {host.host}:{host.port}, but did not finish the login "
                f"within {LOGIN_TIMEOUT_SECONDS:.0f} s. It may be busy: try again in a minute"
            ) from None
        return False
    return transport.is_authenticated()


def _log_in_with_password(transport: paramiko.Transport, host: Host, password: str) -> None:
    def answer(_title: str, _text: str, prompts: list[tuple[str, bool]]) -> list[str]:
        return [password for _ in prompts]

    if _authenticates(transport, host, lambda: transport.auth_password(host.user, password)):
        return
    if transport.is_active() and _authenticates(
        transport, host, lambda: transport.auth_interactive(host.user, answer)
    ):
        return
    if takes_only_keys(transport, host.user):
        raise AuthenticationError(only_keys(host.name, host.key_file))
    setter = by_form(lab=f"`{set_secret('cloudlet:password')}`", program="Phone(password=…)")
    raise AuthenticationError(
        f"{host.name}: {host.user}@{host.host} accepts neither the key {host.key_file} nor the "
        f"password; check {setting_name('ssh.user')}, and set the phone's password with {setter}"
    )


def _check_refusal(host: Host, banner: bytes) -> None:
    if banner.startswith(_REFUSAL):
        raise UnreachableError(
            f"{host.name} refuses new logins for a moment, because too many logins failed. Try "
            "again in a minute. If it happens again, check that ~/.ssh/authorized_keys on the "
            f"phone has the public key of {host.key_file}"
        )


def _unreachable(host: Host, reason: str, advice: str = "") -> UnreachableError:
    return UnreachableError(
        f"{host.name} does not answer at {host.host}:{host.port}: {reason}. Check that the phone "
        f"is on, is in this network, and runs sshd.{advice}"
    )


def _mac_advice(error: OSError | UnicodeError) -> str:
    """Returns advice for macOS, which reports a missing Local Network permission as a missing
    route: https://github.com/microsoft/vscode-remote-release/issues/11140"""
    is_no_route = isinstance(error, OSError) and error.errno == errno.EHOSTUNREACH
    if not is_no_route or platform.system() != "Darwin":
        return ""
    return " Also allow your terminal in System Settings > Privacy & Security > Local Network."


def _describe_connect_error(error: OSError | UnicodeError, seconds: float) -> str:
    if isinstance(error, UnicodeError):
        return "this hostname is unknown"
    if isinstance(error, TimeoutError):
        return f"no answer within {seconds:.0f} s"
    return (error.strerror or reason(error)).lower()


def _adopt_again(host: Host) -> str:
    adopt = hint("adopt", phone=host.name, usb=f"{host.host}:{host.port}")
    return by_form(
        lab=f"run `{adopt}` and `{hint('up')}`",
        program=f"remove its Phone, run `{hint('up')}`, and add it again",
    )
