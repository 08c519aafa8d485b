"""Encodes credentials for private registries in the formats that Docker and builders read."""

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
# The key for Docker Hub in Docker's credential files.
_HUB_ADDRESS = "https://index.docker.io/v1/"


def host_of(image: str) -> str:
    """Returns an image's registry host, which is its key in the setting ``cloudlet:logins``."""
    return registry_of(image) or HUB


def header(host: str, username: str, password: str) -> str:
    """Encodes credentials as the value of Docker's ``X-Registry-Auth`` header."""
    server = _HUB_ADDRESS if host == HUB else host
    login = {"username": username, "password": password, "serveraddress": server}
    return base64.urlsafe_b64encode(json.dumps(login).encode()).decode()


def headers(logins: Mapping[str, RegistryLogin]) -> dict[str, pulumi.Output[str]]:
    """Returns each registry's ``X-Registry-Auth`` header as a Pulumi secret."""
    return {
        host: pulumi.Output.secret(header(host, login.username, login.password.get_secret_value()))
        for host, login in logins.items()
    }


def header_for(image: str, known: Mapping[str, pulumi.Input[str]]) -> pulumi.Input[str]:
    """Returns the auth header for an image's registry; empty if it has no credentials."""
    return known.get(host_of(image), "")


def header_for_cache(
    upstream: str | None, known: Mapping[str, pulumi.Input[str]]
) -> pulumi.Input[str]:
    """Returns the auth header for the registry URL ``upstream``, or for Docker Hub if ``None``."""
    return known.get(upstream.partition("://")[2].rstrip("/") if upstream else HUB, "")


def read(text: str) -> tuple[str, str] | None:
    """Decodes user and password from an ``X-Registry-Auth`` header; ``None`` if it has none."""
    if not text:
        return None
    login: dict[str, str] = json.loads(base64.urlsafe_b64decode(text))
    return (login["username"], login["password"]) if "password" in login else None


def login_for(image: str, logins: Mapping[str, RegistryLogin]) -> tuple[str, str] | None:
    """Returns user and password for an image's registry, if it has credentials."""
    login = logins.get(host_of(image))
    return (login.username, login.password.get_secret_value()) if login else None


def docker_config(known: Mapping[str, str]) -> dict[str, Any]:
    """Returns the config that ``docker login`` would write. ``known`` maps registry hosts to their
    ``X-Registry-Auth`` headers."""
    auths: dict[str, dict[str, str]] = {}
    for host, text in known.items():
        if login := read(text):
            auth = base64.b64encode(":".join(login).encode()).decode()
            auths[_HUB_ADDRESS if host == HUB else host] = {"auth": auth}
    return {"auths": auths}
