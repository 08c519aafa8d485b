"""Forwards one request, together with stdin, to the failover daemon. It imports little, because it
starts for each lease renewal."""

import os
import socket
import sys

from . import SOCKET

# The first byte of the daemon's answer. Its text follows.
SUCCESS, FAILURE = b"+", b"-"
REQUEST_BYTES = 4096
# A daemon that hangs must not hang `make status`.
REPORT_SECONDS = 15
_NO_DAEMON = "the service cloudlet-failover does not run here"


class NoDaemonError(Exception):
    """The failover daemon is not running, hangs, or exited during a request."""


def main(words: list[str]) -> int:
    """Sends ``words`` to the failover daemon, prints its reply, and returns the exit status."""
    is_report = words[:1] == ["on"] and words[2:] == ["report"]
    if words[:1] == ["answer"]:
        words = [*words[:2], *os.environ.get("SSH_ORIGINAL_COMMAND", "").split()]
    request = "\0".join(words).encode(errors="replace")[:REQUEST_BYTES]
    answer = b""
    try:
        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.settimeout(REPORT_SECONDS if is_report else None)
            daemon.connect(SOCKET)
            socket.send_fds(daemon, [request], [sys.stdin.fileno()])
            while piece := daemon.recv(REQUEST_BYTES):
                answer += piece
    except OSError:
        raise NoDaemonError(_NO_DAEMON) from None
    if not answer:
        raise NoDaemonError(_NO_DAEMON)
    is_success = answer[:1] == SUCCESS
    if text := answer[1:].decode():
        print(text, file=sys.stdout if is_success else sys.stderr)
    return 0 if is_success else 1
