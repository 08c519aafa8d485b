"""The addresses of a lab's registry, and the settings of Docker for them. Pure."""

import hashlib
import re
from dataclasses import dataclass
from typing import TypedDict

from components.compose.image_references import is_repository
from components.project.hints import hint

# The registry uses so many ports, one after the other.
PORTS = 3


class PlaceProps(TypedDict):
    """A :class:`RegistryPlace` in the state; ``name`` is the phone's."""

    name: str
    address: str
    port: float


@dataclass(frozen=True, kw_only=True)
class RegistryPlace:
    """``address`` is the phone's address on the lab's network. ``port`` is the first of three
    ports."""

    phone: str
    address: str
    port: int

    def to_inputs(self) -> PlaceProps:
        """Properties of a dynamic resource."""
        return {"name": self.phone, "address": self.address, "port": self.port}

    @property
    def images(self) -> str:
        """Where phones pull built images. Nobody can push there."""
        return f"{self.address}:{self.port}"

    @property
    def push_port(self) -> int:
        """A port on the phone's loopback address, so that only users who can log in there can
        push."""
        return self.port + 1

    @property
    def cache_port(self) -> int:
        return self.port + 2

    @property
    def cache(self) -> str:
        """Where phones pull images of Docker Hub."""
        return f"{self.address}:{self.cache_port}"


def unreachable_hint(phone: str, another: str = "…") -> str:
    """The consequences if the registry's phone is off, and what to do. ``another`` is a phone that
    could replace it."""
    return (
        f"{phone} has the lab's registry. Running services continue. But until the phone is back, "
        "cloudlet cannot build images, and other phones cannot pull them. Start the phone. If the "
        f"phone is broken, write cloudlet:registry: {{phone: {another}}} and run `{hint('up')}`, "
        "which builds all images again"
    )


def repository(stack: str, service: str) -> str:
    """The name of a service's image in the registry, such as ``hello/web``.

    If Docker would refuse the name, it is changed, and gets a mark so that two services never have
    the same name.
    """
    name = f"{stack}/{service}"
    if is_repository(name):
        return name
    parts = [re.sub(r"[^a-z0-9]+", "-", part.lower()).strip("-") for part in (stack, service)]
    mark = hashlib.sha256(name.encode()).hexdigest()[:8]
    return "/".join([*filter(None, parts), mark])
