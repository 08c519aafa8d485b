"""Opens SSH channels that send nothing after they have closed.

paramiko checks that a channel is open, releases its lock, and then sends. If the command ends in
between, paramiko's own thread closes the channel first, and sshd reuses the channel's number for
the next command. A late EOF then reaches that command, which never gets its input and hangs. If
there is no next command, sshd ends the whole connection.
"""

from threading import Lock
from typing import Any, cast

import paramiko
from paramiko.common import cMSG_CHANNEL_CLOSE


def open_session(transport: paramiko.Transport, seconds: float) -> paramiko.Channel:
    """Wraps ``transport.open_session``, so that the channel sends nothing after it has closed."""
    channel = transport.open_session(timeout=seconds)
    channel.transport = cast(paramiko.Transport, _UntilClosed(transport))
    # paramiko creates the channel itself, and has no hook for its class.
    channel.__class__ = _Channel
    return channel


class _Channel(paramiko.Channel):
    def makefile(self, *params: Any) -> paramiko.ChannelFile:
        if params == ("rb",):
            return _Reader(self, "rb")
        return super().makefile(*params)


class _Reader(paramiko.ChannelFile):
    """A file that has nothing to flush.

    paramiko flushes each file in its finalizer. The error of a timeout keeps the file in a
    reference cycle, where its write buffer may be closed first. Python then prints a traceback.
    """

    def flush(self) -> None:
        pass


class _UntilClosed:
    """A transport proxy that drops messages after CLOSE. paramiko has no public hook for this."""

    def __init__(self, transport: paramiko.Transport) -> None:
        self._transport: Any = transport
        self._sending = Lock()
        self._closed = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)

    def _send_user_message(self, message: paramiko.Message) -> None:
        with self._sending:
            if not self._closed:
                self._closed = message.asbytes().startswith(cMSG_CHANNEL_CLOSE)
                self._transport._send_user_message(message)  # noqa: SLF001
