"""Opens a download, and waits briefly if the server is busy."""

import time
import urllib.request
from http import HTTPStatus
from http.client import HTTPResponse
from typing import Final
from urllib.error import HTTPError

# Servers behind Cloudflare may refuse Python's own name.
_AGENT: Final = "cloudlet"
_BUSY: Final = (
    HTTPStatus.TOO_MANY_REQUESTS,
    HTTPStatus.BAD_GATEWAY,
    HTTPStatus.SERVICE_UNAVAILABLE,
)
_RETRY_PAUSES: Final = (1, 4)
_LONGEST_PAUSE: Final = 60


def get(address: str, timeout: float) -> HTTPResponse:
    """The response of an HTTP or HTTPS address. Raises OSError or HTTPException."""
    request = urllib.request.Request(address, headers={"User-Agent": _AGENT})  # noqa: S310  see above
    pauses = list(_RETRY_PAUSES)
    while True:
        try:
            return urllib.request.urlopen(request, timeout=timeout)  # noqa: S310
        except HTTPError as error:
            error.close()
            if error.code not in _BUSY or not pauses:
                raise
            pause = pauses.pop(0)
            if (asked := error.headers.get("Retry-After", "")).isdecimal():
                pause = int(asked)
            if pause > _LONGEST_PAUSE:
                raise
            time.sleep(pause)
