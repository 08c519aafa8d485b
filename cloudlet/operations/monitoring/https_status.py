"""HTTPS checks for `status`: certificate expiry, and the address behind a hostname."""

import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any
from urllib.parse import urlsplit

from components.config.lab import LabConfig
from components.names.server_certificate import expiry
from components.project.hints import hint


def expiring(lab: LabConfig, outputs: Mapping[str, Any]) -> list[str]:
    """Returns a warning if the certificate from the last `up` expires soon."""
    if lab.names is None or lab.acme or "names" not in outputs:
        return []
    expires = datetime.fromisoformat(outputs["names"]["certificateExpires"])
    ends = expiry(expires, datetime.now(UTC))
    remedy = f"`{hint('up')}` renews it"
    if lab.names.certificate:
        remedy = f"write a new one into cloudlet:certificate, and run `{hint('up')}`"
    return [f"the certificate for HTTPS {ends}; {remedy}"] if ends else []


def not_renewed(phone: str, surveyed: str, now: float) -> Iterator[str]:
    """Yields a warning if a phone's HTTPS certificate is in the last quarter of its lifetime."""
    match = re.match(r"(\d+) (\d+) ?(.*)", surveyed)
    if match and (left := int(match[1]) - now) < int(match[2]) / 4:
        yield (
            f"the certificate for HTTPS on {phone} {'expires' if left > 0 else 'expired'} on "
            f"{datetime.fromtimestamp(int(match[1]), UTC):%Y-%m-%d %H:%M} UTC"
            f"{match[3] and f', and lego failed: {match[3]}'}; check the internet and "
            f"cloudlet:dnsToken, and run `{hint('refresh up')}`"
        )


def address_of_page(lab: LabConfig, page: str) -> str:
    """Returns the lab's IP address that serves a URL, whose hostname may not resolve locally."""
    host = urlsplit(page).hostname or ""
    if host.replace(".", "").isdecimal():
        return host
    is_named = lab.names is not None and host.endswith(f".{lab.names.suffix}")
    return lab.proxy_address if is_named else lab.entry_address
