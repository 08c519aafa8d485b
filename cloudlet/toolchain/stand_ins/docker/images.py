"""Looks up an image's digest and platforms when a service is created."""

import base64
import json
import re
from collections.abc import Mapping
from typing import Final

from .client import Client
from .errors import PluginError
from .schema import Values

_QUERY_TIMEOUT_SECONDS: Final = 30.0
_TAG: Final = re.compile(r":[\w][\w.-]*$")
_HUB: Final = ("docker.io", "index.docker.io", "registry-1.docker.io", "registry.hub.docker.com")


def pin(client: Client, spec: Values, auth: str) -> None:
    """Adds the image's digest and platforms to a service spec, as the image's registry has them.

    If the registry is unreachable, the spec stays unchanged: the nodes may already have the image.
    """
    task = spec["TaskTemplate"]
    image: str = task["ContainerSpec"]["Image"]
    try:
        answer = client.get(
            f"/distribution/{image}/json",
            headers={"X-Registry-Auth": auth},
            limit=_QUERY_TIMEOUT_SECONDS,
        )
    except PluginError:
        return
    task["ContainerSpec"]["Image"] = with_digest(image, answer["Descriptor"]["digest"])
    platforms = [
        # Nodes report armv7l and images declare arm, so Swarm would never match them.
        {
            "Architecture": "" if p.get("architecture", "").lower() == "arm" else p["architecture"],
            "OS": p.get("os", ""),
        }
        for p in answer.get("Platforms") or []
    ]
    if platforms:
        task["Placement"]["Platforms"] = platforms


def with_digest(image: str, digest: str) -> str:
    """Returns `image:tag@digest`, unless the image has a digest. The default tag is `latest`."""
    if "@" in image:
        return image
    return f"{image if _TAG.search(image) else f'{image}:latest'}@{digest}"


def registry_auth(image: str, service_auth: Values | None, known: Mapping[str, Values]) -> str:
    """Returns the X-Registry-Auth header for `image`, from the service's credentials or else the
    Docker provider's (`known`, which maps registry names to credentials)."""
    credentials: Values = {}
    if service_auth is not None:
        if service_auth.get("username") and service_auth.get("password"):
            credentials = {
                "username": service_auth["username"],
                "password": service_auth["password"],
                "serveraddress": service_auth["serverAddress"],
            }
    elif "/" in image:
        registry = image.partition("/")[0]
        names = _HUB if registry in _HUB else (registry,)
        credentials = next((known[name] for name in (registry, *names) if name in known), {})
    return base64.urlsafe_b64encode(json.dumps(credentials).encode()).decode()
