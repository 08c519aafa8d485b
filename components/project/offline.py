"""The switch that stops this computer's downloads from public servers."""

import ipaddress
import os
from typing import Final
from urllib.parse import urlsplit

from components.base.errors import CloudletError

VARIABLE: Final = "CLOUDLET_OFFLINE"
REASON: Final = f"{VARIABLE} is set"
_PRIVATE_DOMAINS: Final = (".home.arpa", ".internal", ".lan")


class SwitchedOffError(CloudletError, OSError):
    """A request was not sent, because the switch forbids it."""


def is_on() -> bool:
    """Returns whether the user has switched public downloads off."""
    return os.environ.get(VARIABLE, "").lower() not in ("", "0", "n", "no", "false", "off")


def is_local(url: str) -> bool:
    """Returns whether a URL names this computer or a private network, without asking DNS."""
    host = urlsplit(url).hostname or ""
    try:
        return ipaddress.ip_address(host).is_private
    except ValueError:
        return host == "localhost" or host.endswith(".local")


def check(url: str) -> None:
    """Raises OSError, as a missing network would, if the switch forbids a request."""
    host = urlsplit(url).hostname or ""
    is_private_name = host.endswith(_PRIVATE_DOMAINS) or not {".", ":"} & {*host}
    if is_on() and not is_local(url) and not is_private_name:
        raise SwitchedOffError(REASON)
