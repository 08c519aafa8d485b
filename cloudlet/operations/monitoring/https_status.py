"""What `status` must know of applications by name. Reaches no phone."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any
from urllib.parse import urlsplit

from components.config.lab import LabConfig
from components.names.certificates import expiry
from components.project.hints import hint


def expiring(lab: LabConfig, outputs: Mapping[str, Any]) -> list[str]:
    """A sentence if the certificate from the last `up` expires soon."""
    if lab.names is None or "names" not in outputs:
        return []
    expires = datetime.fromisoformat(outputs["names"]["certificateExpires"])
    ends = expiry(expires, datetime.now(UTC))
    remedy = f"`{hint('up')}` renews it"
    if lab.names.certificate:
        remedy = f"write a new one into cloudlet:certificate, and run `{hint('up')}`"
    return [f"the certificate for HTTPS {ends}; {remedy}"] if ends else []


def address_to_ask(lab: LabConfig, page: str) -> str:
    """Where a page's host leads. This computer may not resolve a name."""
    host = urlsplit(page).hostname or ""
    if host.replace(".", "").isdecimal():
        return host
    is_named = lab.names is not None and host.endswith(f".{lab.names.suffix}")
    return lab.proxy_address if is_named else lab.entry_address
