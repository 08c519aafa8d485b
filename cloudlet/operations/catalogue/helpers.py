"""Generates the values of a template's helpers, such as ``${password:32}``, as Dokploy does
(https://github.com/Dokploy/dokploy/blob/canary/packages/server/src/templates/processors.ts)."""

import base64
import hmac
import json
import re
import secrets
import string
import time
import uuid
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

SECRET = re.compile(r"(password|base64|hash|jwt)(:.*)?|uuid")
_LONGEST = 1024
_TEN_YEARS = 10 * 365 * 24 * 3600


def plain(helper: str) -> str | None:
    """Returns the value of a non-secret Dokploy placeholder such as ``timestamp``; None if unknown.

    Dokploy randomizes ``username``. It is constant here, because a database keeps its first user.
    """
    kind, _, argument = helper.partition(":")
    if kind in ("timestamp", "timestampms", "timestamps"):
        moment = datetime.fromisoformat(argument) if argument else datetime.now(UTC)
        seconds = moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
        return str(round(seconds if kind == "timestamps" else seconds * 1000))
    if helper == "randomPort":
        return str(10_000 + secrets.randbelow(20_000))
    return {"username": "cloudlet", "email": "cloudlet@example.com"}.get(helper)


def secret(helper: str, variable: Callable[[str], str]) -> str:
    """Generates the value of a secret template helper (see :data:`SECRET`), such as
    ``password:32``. The function ``variable`` resolves those of the helper's arguments that name a
    template variable, and returns other arguments unchanged."""
    kind, *arguments = helper.split(":")
    length = int(arguments[0]) if arguments and arguments[0].isdecimal() else 0
    if length > _LONGEST:
        raise ValueError(f"${{{helper}}} is longer than {_LONGEST} characters")
    if kind == "password":
        letters = string.ascii_lowercase + string.digits
        return "".join(secrets.choice(letters) for _ in range(length or 16))
    if kind == "base64":
        return base64.b64encode(secrets.token_bytes(length or 32)).decode()
    if kind == "hash":
        return secrets.token_hex(length or 8)[: length or 8]
    if kind == "mixed":
        # cloudlet's own kind, for applications that demand each class of characters.
        return f"Aa1-{secrets.token_hex(length)}"[:length]
    if kind == "uuid":
        return str(uuid.uuid4())
    if length:
        return secrets.token_hex(length)
    key, claims, *_ = (*map(variable, arguments), "", "")
    return _token(key or secrets.token_hex(32), json.loads(claims) if "{" in claims else {})


def _token(key: str, claims: dict[str, Any]) -> str:
    now = int(time.time())
    claims = {"iss": "dokploy", "iat": now, "exp": now + _TEN_YEARS, **claims}
    parts = ({"alg": "HS256", "typ": "JWT"}, claims)
    signed = ".".join(_encoded(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{_encoded(hmac.digest(key.encode(), signed.encode(), 'sha256'))}"


def _encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")
