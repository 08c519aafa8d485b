"""Formats connection errors for messages."""

import socket


def reason(error: BaseException) -> str:
    """Returns an exception's message. If that is empty, describes the kind of exception instead."""
    # urllib wraps the socket's error, and prints it as <urlopen error …>.
    if isinstance(inner := getattr(error, "reason", None), OSError):
        return reason(inner)
    if isinstance(error, socket.gaierror):
        return "host name not found; check the name, and that this computer is online"
    if text := str(error).strip():
        return text
    return "no answer in time" if isinstance(error, TimeoutError) else type(error).__name__
