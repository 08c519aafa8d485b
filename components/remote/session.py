"""Runs commands in an open SSH connection, with a timeout for every step."""

import shlex
from dataclasses import dataclass

lazy import paramiko

from components.base.polling import Deadline, clock
from components.project import run_log

from . import pace, shell
from .errors import NoAnswerError, PhoneError
from .host import Host
from .reasons import reason
lazy from .channels import open_session

CHANNEL_TIMEOUT_SECONDS = 10.0
COMMAND_TIMEOUT_SECONDS = 120.0
# A phone that loses power does not close the connection, so long commands send keepalives.
KEEPALIVE_SECONDS = 90.0
# The exit status of a command whose connection closed before it ended.
LOST = 255
# Appended to a command, this keeps its channel open until the client closes it. See `open_port`.
ENDS_LAST = "; exec >/dev/null 2>&1; exec cat"


@dataclass(frozen=True, kw_only=True)
class CommandResult:
    """The result of a remote command. ``status`` is :data:`LOST` if the connection broke."""

    status: int
    stdout: str
    stderr: str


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
        except paramiko.SSHException, OSError, EOFError:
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
                    raise self._timed_out(seconds)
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

    def _timed_out(self, seconds: float) -> PhoneError:
        # A shorter wait, as during a switch of the wifi, has allowed for no stall.
        if seconds > pace.STALL_SECONDS:
            pace.record_timeout(self.host.name)
        return PhoneError(
            f"{self.host.name}: a command did not end within {seconds:.0f} s; look at the phone, "
            "then try again"
        )

    def open_channel(self, command: str, *, terminal: bool = False) -> paramiko.Channel:
        name, began = self.host.name, clock.now()
        try:
            channel = open_session(self._transport, CHANNEL_TIMEOUT_SECONDS + pace.for_answer(name))
            if terminal:
                channel.get_pty(term="dumb")
            channel.exec_command(command)
        except (paramiko.SSHException, OSError, EOFError) as error:
            if clock.now() - began >= CHANNEL_TIMEOUT_SECONDS:
                pace.record_timeout(name)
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


def connection_error(host: Host, error: Exception) -> PhoneError:
    """Returns the error for a connection that broke during a command."""
    return NoAnswerError(f"{host.name}: the connection broke: {describe_disconnect(error)}")


def describe_disconnect(error: Exception) -> str:
    """Returns in words why a connection has ended."""
    return "it was closed" if isinstance(error, EOFError) else reason(error)
