"""Describes the proxy's certificate. Unlike ``certificates.py``, it loads no X.509 library."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from components.base.errors import CloudletError

# The rule CertificateExpires of stacks/monitoring/rules.yml has the same number.
WARNING = timedelta(days=30)


class CertificateError(CloudletError):
    """An invalid certificate or authority. The message has no subject ("has no private key"), so
    the caller puts the config key before it. It contains no secret."""


@dataclass(frozen=True, kw_only=True)
class ServerCertificate:
    """The proxy's certificate chain and key, as PEM. ``root`` is the root certificate that visitors
    install, and ``fingerprint`` its SHA-256; both are empty if the user supplies the
    certificate."""

    chain: str
    key: str = field(repr=False)
    expires: datetime
    root: str = ""
    fingerprint: str = ""


def expiry(expires: datetime, now: datetime) -> str:
    """Returns text like ``expires on 2030-01-31`` if ``expires`` is near or past; else empty."""
    if expires - now > WARNING:
        return ""
    return f"{'expires' if expires > now else 'expired'} on {expires:%Y-%m-%d}"
