"""Writes logins for private registries in the forms that Docker and the builders read."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import pulumi

from components.compose.image_references import registry_of

if TYPE_CHECKING:
    # The provider process would need a tenth of a second to import pydantic.
    from components.config import RegistryLogin

HUB = "docker.io"
# Docker's own name for Docker Hub in files with logins.
_HUB_ADDRESS = "https://index.docker.io/v1/"


def host_of(image: str) -> str:
    """The registry of an image, as ``cloudlet:logins`` names it."""
    return registry_of(image) or HUB


def header(host: str, username: str, password: str) -> str:
    """The text of ``X-Registry-Auth``, the header with which Docker and the phones pull."""
    server = _HUB_ADDRESS if host == HUB else host
    login = {"username": username, "password": password, "serveraddress": server}
    return base64.urlsafe_b64encode(json.dumps(login).encode()).decode()


def headers(logins: Mapping[str, RegistryLogin]) -> dict[str, pulumi.Output[str]]:
    """The :func:`header` of each registry."""
    return {
        host: pulumi.Output.secret(header(host, login.username, login.password.get_secret_value()))
        for host, login in logins.items()
    }


def header_for(image: str, known: Mapping[str, pulumi.Input[str]]) -> pulumi.Input[str]:
    """The header for an image; empty if there is no login for its registry."""
    return known.get(host_of(image), "")


def header_for_cache(
    upstream: str | None, known: Mapping[str, pulumi.Input[str]]
) -> pulumi.Input[str]:
    """The header for ``upstream``, the registry that the lab's cache copies: a URL, or ``None`` for
    Docker Hub."""
    return known.get(upstream.partition("://")[2].rstrip("/") if upstream else HUB, "")


def auth_headers(text: str) -> dict[str, str]:
    """The headers for a request to Docker that pulls an image. ``text`` may be empty."""
    return {"X-Registry-Auth": text} if text else {}


def read(text: str) -> tuple[str, str] | None:
    """User and password from a :func:`header`; ``None`` if it is empty."""
    if not text:
        return None
    login: dict[str, str] = json.loads(base64.urlsafe_b64decode(text))
    return login["username"], login["password"]


def login_for(image: str, logins: Mapping[str, RegistryLogin]) -> tuple[str, str] | None:
    """User and password for an image, if there is a login for its registry."""
    login = logins.get(host_of(image))
    return (login.username, login.password.get_secret_value()) if login else None


def docker_config(known: Mapping[str, str]) -> dict[str, Any]:
    """The file that ``docker login`` would write for the registries in ``known``, which has their
    headers."""
    auths: dict[str, dict[str, str]] = {}
    for host, text in known.items():
        if login := read(text):
            auth = base64.b64encode(":".join(login).encode()).decode()
            auths[_HUB_ADDRESS if host == HUB else host] = {"auth": auth}
    return {"auths": auths}
