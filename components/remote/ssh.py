"""An SSH client for one phone, with a timeout for every step.

It replaces pulumi-command's client, which waits forever if a phone accepts a connection and then
stops responding. All errors are a :class:`PhoneError`, whose message names the phone.
"""

from __future__ import annotations

import errno
import logging
import platform
import shlex
import socket
from collections.abc import Callable, Generator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import paramiko

from components.project import ownership, run_log
from components.project.errors import CloudletError
from components.project.hints import hint, set_secret
from components.project.polling import Deadline, clock
from components.project.program_terms import by_form, setting_name
from components.run import shared

from . import agent, pace, shell
from .channels import open_session
from .only_keys import only_keys, takes_only_keys
from .reasons import reason
from .sockets import dial

# Without a handler, Python prints the library's tracebacks beside cloudlet's message.
logging.getLogger("paramiko").addHandler(logging.NullHandler())

CONNECT_TIMEOUT_SECONDS = 5.0
BANNER_TIMEOUT_SECONDS = 10.0
# A busy phone has to start a session, and its PAM modules.
LOGIN_TIMEOUT_SECONDS = 40.0
COMMAND_TIMEOUT_SECONDS = 120.0
# A phone that loses power does not close the connection, so long commands send keepalives.
KEEPALIVE_SECONDS = 90.0
HOST_KEY_TYPE = "ssh-ed25519"
# The exit status of a command whose connection closed before it ended.
LOST = 255
# Appended to a command, this keeps its channel open until the client closes it. See `open_port`.
ENDS_LAST = "; exec >/dev/null 2>&1; exec cat"
# For about 15 s after several failed logins, sshd sends this instead of its banner. A login with an
# unknown key counts as failed, too.
_REFUSAL = b"Not allowed at this time"
_MAY_BE_SLOW = " It accepts connections, so it may only be slow."


class PhoneError(CloudletError):
    """A problem with a phone that the user can fix. The message is shown without a traceback."""


class UnreachableError(PhoneError):
    """The phone does not respond to SSH: it is off, on another network, or runs no sshd."""


class PortClosedError(UnreachableError):
    """The phone is on, but refuses the connection."""


class AuthenticationError(PhoneError):
    """The phone refused the SSH key, and also the password if one was given."""


class PrivateKeyError(PhoneError):
    """This computer cannot use its SSH key, so no phone was contacted."""


class HostKeyError(PhoneError):
    """The phone's host key differs from ``Host.host_key``. ``shown`` is the new key."""

    def __init__(self, message: str, shown: str) -> None:
        super().__init__(message)
        self.shown = shown


class OtherLabError(PhoneError):
    """The phone belongs to a different lab, whose name is ``owner``."""

    def __init__(self, message: str, owner: str) -> None:
        super().__init__(message)
        self.owner = owner


@dataclass(frozen=True, kw_only=True)
class Host:
    """A phone's SSH settings. ``host_key`` is ``ssh-ed25519 AAAA…``; empty before first contact.

    ``key_file`` is the path of the private key, so that the key itself is not in Pulumi's state.
    """

    name: str
    host: str
    port: int
    user: str
    key_file: str
    host_key: str = ""

    def to_inputs(self) -> dict[str, Any]:
        # `asdict` would copy the values, and a program may pass an Output as the host.
        return dict(vars(self))

    @classmethod
    def from_inputs(cls, value: Mapping[str, Any]) -> Host:
        """Creates a host from a dynamic resource's properties, in which numbers are floats."""
        return cls(
            name=value["name"],
            host=value["host"],
            port=int(value["port"]),
            user=value["user"],
            key_file=value["key_file"],
            host_key=value["host_key"],
        )

    def with_host_key(self, host_key: str) -> Host:
        return replace(self, host_key=host_key)


@dataclass(frozen=True, kw_only=True)
class CommandResult:
    """The result of a remote command. ``status`` is :data:`LOST` if the connection broke."""

    status: int
    stdout: str
    stderr: str


def read_host_key(host: Host) -> str:
    """Returns the phone's host key without logging in. Raises UnreachableError."""
    transport, session = _handshake(host)
    transport.close()
    return session.host_key


def relay_command(address: str, port: int) -> str:
    """Returns a remote command that relays its stdin and stdout to a TCP address."""
    script = shell.text("include/relay.sh") + 'relay busybox nc "$@"'
    return shlex.join(["sh", "-c", script, "relay", address, str(port)]) + ENDS_LAST


class Session:
    """An open, authenticated SSH connection to one phone.

    ``host_key`` is ``type base64``. ``made`` is the monotonic time of the TCP connect.
    """

    def __init__(
        self, host: Host, transport: paramiko.Transport, *, host_key: str, made: float
    ) -> None:
        self.host = host
        self.host_key = host_key
        self.made = made
        self._transport = transport

    def answers(self, seconds: float) -> bool:
        try:
            self._transport.open_session(timeout=seconds).close()
        except (paramiko.SSHException, OSError, EOFError):
            return False
        return True

    def run(
        self, command: str, stdin: str = "", seconds: float = COMMAND_TIMEOUT_SECONDS
    ) -> CommandResult:
        """Runs one command line on the phone, with ``stdin`` as its complete input. Raises
        PhoneError after a timeout or if the connection breaks."""
        with run_log.span(self.host.name, shell.describe(command, stdin)) as span:
            result = self._run(command, stdin, seconds)
            span.result = f"exit {result.status}"
        return result

    def _run(self, command: str, stdin: str, seconds: float) -> CommandResult:
        channel = self.open_channel(command)
        deadline, keepalive = Deadline(seconds), Deadline(KEEPALIVE_SECONDS)
        try:
            channel.settimeout(seconds)
            if stdin:
                try:
                    channel.sendall(stdin.encode())
                except OSError:
                    # If the command exited before it read all input, its own error is reported.
                    if not channel.closed:
                        raise
            channel.shutdown_write()
            output, errors = bytearray(), bytearray()
            while not (channel.exit_status_ready() and channel.eof_received):
                has_read = _drain(channel, output, errors)
                if deadline.expired:
                    raise PhoneError(
                        f"{self.host.name}: a command did not end within {seconds:.0f} s; look at "
                        "the phone, then try again"
                    )
                if channel.closed:
                    break
                if keepalive.expired and deadline.remaining > KEEPALIVE_SECONDS:
                    if not self.answers(KEEPALIVE_SECONDS):
                        break
                    keepalive.restart()
                if not has_read:
                    channel.status_event.wait(0.01)
            while _drain(channel, output, errors):
                pass
            return CommandResult(
                status=LOST if channel.exit_status < 0 else channel.exit_status,
                stdout=output.decode("utf-8", "replace"),
                stderr=errors.decode("utf-8", "replace"),
            )
        except (OSError, EOFError) as error:
            raise connection_error(self.host, error) from None
        finally:
            channel.close()

    def open_channel(self, command: str, *, terminal: bool = False) -> paramiko.Channel:
        name, began = self.host.name, clock.now()
        try:
            channel = open_session(self._transport, BANNER_TIMEOUT_SECONDS + pace.for_answer(name))
            if terminal:
                channel.get_pty(term="dumb")
            channel.exec_command(command)
        except (paramiko.SSHException, OSError, EOFError) as error:
            raise connection_error(self.host, error) from None
        pace.record(name, clock.now() - began)
        return channel

    def open_port(self, port: int) -> paramiko.Channel:
        """Returns a socket-like channel to a loopback port on the phone; it closes if nothing
        listens.

        Alpine's sshd disables port forwarding, so a relay command runs instead. It exits only after
        the caller has closed the channel. If both ends closed together, sshd could get a message
        for a closed channel, and would drop the whole connection.
        """
        return self.open_channel(relay_command("127.0.0.1", port))

    def close(self) -> None:
        self._transport.close()


def _drain(channel: paramiko.Channel, output: bytearray, errors: bytearray) -> bool:
    has_read = False
    while channel.recv_ready():
        output += channel.recv(65536)
        has_read = True
    while channel.recv_stderr_ready():
        errors += channel.recv_stderr(65536)
        has_read = True
    return has_read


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
                    f"{host.key_file}; set {setting_name('cloudlet:password')}, which cloudlet "
                    "needs for first contact"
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
    except (paramiko.PasswordRequiredException, TypeError):
        try:
            return agent.key_for(path)
        except agent.AgentError as error:
            raise PrivateKeyError(str(error)) from None
    except (paramiko.SSHException, ValueError, OSError):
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
        advice = _MAY_BE_SLOW if isinstance(error, TimeoutError) else ""
        raise _unreachable(host, f"SSH to it failed ({reason(error)})", advice) from None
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
    transport.get_security_options().key_types = [HOST_KEY_TYPE]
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
        advice = _MAY_BE_SLOW if isinstance(error, TimeoutError) else ""
        raise _unreachable(
            host, f"SSH to it failed ({_describe_disconnect(error)})", advice
        ) from None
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


def _authenticates(
    transport: paramiko.Transport, host: Host, attempt: Callable[[], object]
) -> bool:
    deadline = Deadline(LOGIN_TIMEOUT_SECONDS)
    try:
        attempt()
    except (paramiko.SSHException, OSError, EOFError):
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


def connection_error(host: Host, error: Exception) -> PhoneError:
    """Returns the error for a connection that broke during a command."""
    return PhoneError(f"{host.name}: the connection broke: {_describe_disconnect(error)}")


def _describe_disconnect(error: Exception) -> str:
    return "it was closed" if isinstance(error, EOFError) else reason(error)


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
