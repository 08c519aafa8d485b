"""Formats connection errors for messages."""

import errno
import socket
import ssl

from components.project import run_log

_NO_ROUTE = (errno.ENETUNREACH, errno.ENETDOWN, errno.EHOSTUNREACH, errno.EADDRNOTAVAIL)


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


def download_reason(error: BaseException) -> str:
    """Says in plain words why a request to a web server has failed."""
    if isinstance(inner := getattr(error, "reason", None), OSError):
        error = inner
    match error:
        case socket.gaierror():
            return reason(error)
        case TimeoutError():
            return "no answer in time"
        case ConnectionRefusedError():
            return "the connection was refused"
        case ConnectionError() | ssl.SSLEOFError():
            return "the connection broke"
        case ssl.SSLCertVerificationError():
            return f"this computer does not trust its certificate: {error.verify_message}"
        case ssl.SSLError():
            return "no HTTPS connection is possible; check the address, and any proxy"
        case OSError() if error.errno in _NO_ROUTE:
            return "no route to the server; check that this computer is online"
        case OSError(strerror=str(words)):
            return words
        case _:
            return reason(error)


def logged_download_reason(subject: str, error: BaseException) -> str:
    """Works like :func:`download_reason`, and writes the raw error into the lab's log."""
    run_log.write(subject, f"{type(error).__name__}: {error}", always=True)
    return download_reason(error)
