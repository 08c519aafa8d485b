"""Streams data of any size to or from a command on a phone, without buffering it in memory."""

from collections.abc import Generator, Iterable
from contextlib import contextmanager, suppress

lazy import paramiko

from components.project import run_log

from . import shell
from .ssh import PhoneError, Session, connection_error

# The longest time without any data. A slow phone first counts its files.
STALL_TIMEOUT_SECONDS = 300.0
_CHUNK_SIZE = 256 * 1024
_MAX_ERROR_BYTES = 10_000


def receive(session: Session, command: str, stdin: str = "") -> Generator[bytes]:
    """Runs the command, and yields its stdout in chunks. Raises PhoneError if the command fails,
    the connection breaks, or the stream stalls."""
    with run_log.span(session.host.name, shell.describe(command, stdin)):
        yield from _read_chunks(session, command, stdin)


def _read_chunks(session: Session, command: str, stdin: str) -> Generator[bytes]:
    errors = bytearray()
    with _open_channel(session, command) as channel, _translate_errors(session):
        channel.settimeout(STALL_TIMEOUT_SECONDS)
        channel.sendall(stdin.encode())
        channel.shutdown_write()
        while piece := channel.recv(_CHUNK_SIZE):
            yield piece
            _read_errors(channel, errors)
        _check_exit(session, channel, errors)


def send(session: Session, command: str, pieces: Iterable[bytes]) -> None:
    """Streams ``pieces`` to a command's stdin, and waits for its exit. Raises PhoneError."""
    with sent(session, command, pieces):
        pass


@contextmanager
def sent(session: Session, command: str, pieces: Iterable[bytes]) -> Generator[None]:
    """Streams ``pieces`` to a command's stdin, runs the ``with`` block, then awaits the exit."""
    errors = bytearray()
    with (
        run_log.span(session.host.name, shell.describe(command)),
        _open_channel(session, command) as channel,
    ):
        with _translate_errors(session):
            channel.settimeout(STALL_TIMEOUT_SECONDS)
            for piece in pieces:
                try:
                    channel.sendall(piece)
                except OSError:
                    if not channel.exit_status_ready():
                        raise
                    # The command exited before it read all input, so its own error is reported.
                    _check_exit(session, channel, errors)
                    break
                _read_errors(channel, errors)
            channel.shutdown_write()
        yield
        with _translate_errors(session):
            _check_exit(session, channel, errors)


class Dialogue:
    """The lines to and from a command that :func:`held` runs. Raises PhoneError."""

    def __init__(self, session: Session, channel: paramiko.Channel) -> None:
        self._session, self._channel = session, channel
        self._heard = b""

    def say(self, *lines: str) -> None:
        with _translate_errors(self._session):
            try:
                self._channel.sendall("".join(f"{line}\n" for line in lines).encode())
            except OSError:
                # If the command has failed, its own error is reported.
                _check_exit(self._session, self._channel, bytearray())
                raise

    def hear(self, seconds: float = STALL_TIMEOUT_SECONDS) -> str:
        """Returns the command's next line."""
        with _translate_errors(self._session):
            self._channel.settimeout(seconds)
            while b"\n" not in self._heard:
                if not (piece := self._channel.recv(_CHUNK_SIZE)):
                    _check_exit(self._session, self._channel, bytearray())
                    raise EOFError
                self._heard += piece
        line, _, self._heard = self._heard.partition(b"\n")
        return line.decode()


@contextmanager
def held(session: Session, command: str, stdin: str) -> Generator[Dialogue]:
    """Runs the ``with`` block beside a command, then ends the command's stdin, and awaits its exit.
    Raises PhoneError."""
    with (
        run_log.span(session.host.name, shell.describe(command)),
        _open_channel(session, command) as channel,
    ):
        with _translate_errors(session):
            channel.settimeout(STALL_TIMEOUT_SECONDS)
            channel.sendall(stdin.encode())
        yield Dialogue(session, channel)
        with _translate_errors(session):
            channel.shutdown_write()
            _check_exit(session, channel, bytearray())


def _read_errors(channel: paramiko.Channel, errors: bytearray) -> None:
    while channel.recv_stderr_ready():
        errors += channel.recv_stderr(_CHUNK_SIZE)
    del errors[:-_MAX_ERROR_BYTES]


def _check_exit(session: Session, channel: paramiko.Channel, errors: bytearray) -> None:
    name = session.host.name
    # EOF arrives after the last error output.
    while channel.recv(_CHUNK_SIZE):
        _read_errors(channel, errors)
    if not channel.status_event.wait(STALL_TIMEOUT_SECONDS):
        raise PhoneError(f"{name}: a command did not end; look at the phone, then try again")
    _read_errors(channel, errors)
    if channel.recv_exit_status() != 0:
        message = errors.decode("utf-8", "replace").strip()
        raise PhoneError(f"{name}: {message or 'a command failed without a message'}")


@contextmanager
def _open_channel(session: Session, command: str) -> Generator[paramiko.Channel]:
    channel = session.open_channel(command)
    try:
        yield channel
    finally:
        # On a broken connection this fails, too, and would hide the message for the user.
        with suppress(OSError, EOFError):
            channel.close()


@contextmanager
def _translate_errors(session: Session) -> Generator[None]:
    try:
        yield
    except (OSError, EOFError) as error:
        raise connection_error(session.host, error) from None
