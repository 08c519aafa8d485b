"""Sends the result of a round to a monitoring service, such as Healthchecks."""

import os
import socket
import ssl
import urllib.request
from collections.abc import Callable
from http.client import HTTPException, InvalidURL
from typing import Final
from urllib.error import HTTPError, URLError

from cloudlet.operations.errors import OperationError
from components.project import offline

from .outcome import RoundResult

# Not an option, because such a URL contains a token. For the same reason, no message shows it.
VARIABLE: Final = "CLOUDLET_REPORT_URL"
TIMEOUT_SECONDS: Final = 10


def address() -> str:
    """Returns the URL for reports; empty if there is none. Raises OperationError."""
    url = os.environ.get(VARIABLE, "")
    if url and not url.startswith(("http://", "https://")):
        raise OperationError(f"{VARIABLE} is no URL; write one that begins with https://")
    return url


def send(url: str, result: RoundResult, echo: Callable[[str], None]) -> None:
    """Posts the summary. ``{status}`` in the URL becomes the exit code. A failure only warns."""
    try:
        offline.check(url)
        request = urllib.request.Request(  # noqa: S310  `address` has checked the scheme
            url.replace("{status}", str(result.status)),
            data=result.summary.encode(),
            headers={"User-Agent": "cloudlet", "Content-Type": "text/plain; charset=utf-8"},
        )
        urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS).close()  # noqa: S310
    except HTTPError as error:
        error.close()
        echo(f"warning: the server of {VARIABLE} answers the report with HTTP {error.code}")
    except (OSError, HTTPException, ValueError) as error:
        echo(f"warning: the report has not reached the server of {VARIABLE}: {_reason(error)}")


def _reason(error: Exception) -> str:
    """Describes a failure in fixed words, because an exception's own text may quote the URL."""
    cause = error.reason if isinstance(error, URLError) else error
    match cause:
        case socket.gaierror():
            return "DNS has no address for it"
        case ssl.SSLCertVerificationError():
            return "its certificate cannot be verified"
        case ssl.SSLError():
            return "the TLS connection has failed"
        case TimeoutError():
            return f"no answer within {TIMEOUT_SECONDS} s"
        case InvalidURL() | ValueError():
            return "the URL is malformed"
        case HTTPException():
            return "it gives no valid HTTP answer"
        case OSError(errno=int(number)):
            return os.strerror(number)
        case _:
            return offline.REASON if str(cause) == offline.REASON else "the connection has failed"
