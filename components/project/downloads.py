"""Opens HTTP downloads, with retries while the server is busy."""

import urllib.request
from http import HTTPStatus
from http.client import HTTPResponse
from typing import Final
from urllib.error import HTTPError

from components.base.retries import while_busy
from components.project import offline

# Servers behind Cloudflare may refuse Python's default User-Agent.
_AGENT: Final = "cloudlet"
_BUSY: Final = (
    HTTPStatus.TOO_MANY_REQUESTS,
    HTTPStatus.BAD_GATEWAY,
    HTTPStatus.SERVICE_UNAVAILABLE,
)
_RETRY_PAUSES: Final = (1, 4)


def get(address: str, timeout: float) -> HTTPResponse:
    """Returns the response for an HTTP or HTTPS URL. Raises OSError or HTTPException."""
    offline.check(address)
    request = urllib.request.Request(address, headers={"User-Agent": _AGENT})  # noqa: S310  see above
    try:
        return while_busy(
            lambda: urllib.request.urlopen(request, timeout=timeout),  # noqa: S310
            _BUSY,
            _RETRY_PAUSES,
        )
    except HTTPError as error:
        error.close()
        raise
