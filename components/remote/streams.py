"""Sends or reads data of any size, through a command on a phone, without a copy in memory."""

from __future__ import annotations

from collections.abc import Generator, Iterable

import paramiko

from components.project import run_log

from . import shell
from .reasons import reason
from .ssh import PhoneError, Session

# How long a phone may send or take nothing. A slow phone first counts its files.
STALL_SECONDS = 300.0
_PIECE = 64 * 1024
_LONGEST_MESSAGE = 10_000


def receive(session: Session, command: str, stdin: str = "") -> Generator[bytes]:
    """What the command prints, piece by piece.

    Raises:
        PhoneError: the command failed, the connection broke, or nothing came for
            :data:`STALL_SECONDS`. What came until then is incomplete.
    """
    with run_log.span(session.host.name, shell.describe(command, stdin)):
        yield from _received(session, command, stdin)


def _received(session: Session, command: str, stdin: str) -> Generator[bytes]:
    channel = session.open_channel(command)
    errors = bytearray()
    try:
        channel.settimeout(STALL_SECONDS)
        channel.sendall(stdin.encode())
        channel.shutdown_write()
        while piece := channel.recv(_PIECE):
            yield piece
            _read_errors(channel, errors)
        _check_end(session, channel, errors)
    except (OSError, EOFError) as error:
        raise _broken(session, error) from None
    finally:
        channel.close()


def send(session: Session, command: str, pieces: Iterable[bytes]) -> None:
    """Gives the command ``pieces`` as its standard input, and waits until it has ended.

    Raises:
        PhoneError: the command failed, the connection broke, or the command took nothing for
            :data:`STALL_SECONDS`.
    """
    with run_log.span(session.host.name, shell.describe(command)):
        _send(session, command, pieces)


def _send(session: Session, command: str, pieces: Iterable[bytes]) -> None:
    channel = session.open_channel(command)
    errors = bytearray()
    try:
        channel.settimeout(STALL_SECONDS)
        for piece in pieces:
            try:
                channel.sendall(piece)
            except OSError:
                # A command that ended before it read everything has said why.
                if channel.exit_status_ready():
                    break
                raise
            _read_errors(channel, errors)
        channel.shutdown_write()
        _check_end(session, channel, errors)
    except (OSError, EOFError) as error:
        raise _broken(session, error) from None
    finally:
        channel.close()


def _read_errors(channel: paramiko.Channel, errors: bytearray) -> None:
    while channel.recv_stderr_ready():
        errors += channel.recv_stderr(_PIECE)
    del errors[:-_LONGEST_MESSAGE]


def _check_end(session: Session, channel: paramiko.Channel, errors: bytearray) -> None:
    name = session.host.name
    # The end of the output comes after the last message.
    while channel.recv(_PIECE):
        _read_errors(channel, errors)
    if not channel.status_event.wait(STALL_SECONDS):
        raise PhoneError(f"{name}: a command did not end; look at the phone, then try again")
    _read_errors(channel, errors)
    if channel.recv_exit_status() != 0:
        words = errors.decode("utf-8", "replace").strip()
        raise PhoneError(f"{name}: {words or 'a command failed without a message'}")


def _broken(session: Session, error: Exception) -> PhoneError:
    return PhoneError(f"{session.host.name}: the connection broke: {reason(error)}")
