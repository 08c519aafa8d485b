"""Computes the addresses and repository names of a lab's registry. Does no I/O."""

import hashlib
import re
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from typing import TypedDict

from components.compose.image_references import is_repository
from components.project.hints import hint
from components.project.program_terms import by_form

# The registry uses this many consecutive ports.
PORTS = 3


class PlaceProps(TypedDict):
    """A :class:`RegistryPlace` in Pulumi's state. ``name`` is the phone's name."""

    name: str
    address: str
    port: float


@dataclass(frozen=True, kw_only=True)
class RegistryPlace:
    """The registry's phone, that phone's address, and the first of the registry's three ports."""

    phone: str
    address: str
    port: int

    def to_inputs(self) -> PlaceProps:
        return {"name": self.phone, "address": self.address, "port": self.port}

    def is_in(self, entry: str) -> bool:
        """Returns whether an entry of Docker's ``insecure-registries`` covers the built images."""
        with suppress(ValueError):
            if "/" in entry:
                return ip_address(self.address) in ip_network(entry, strict=False)
        return entry.removeprefix("http://") == self.images

    @property
    def ports(self) -> range:
        return range(self.port, self.port + PORTS)

    @property
    def images(self) -> str:
        """The read-only ``ADDRESS:PORT`` from which phones pull built images."""
        return f"{self.address}:{self.port}"

    @property
    def push_port(self) -> int:
        """The port for pushes. It listens on loopback only, so a push needs an SSH login."""
        return self.port + 1

    @property
    def cache_port(self) -> int:
        return self.port + 2

    @property
    def cache(self) -> str:
        """The ``ADDRESS:PORT`` of the pull-through cache for Docker Hub."""
        return f"{self.address}:{self.cache_port}"


def unreachable_hint(phone: str, another: str = "…") -> str:
    """Returns advice for when the registry's phone is off; suggests the phone ``another``."""
    new_place = by_form(
        lab=f"cloudlet:registry: {{phone: {another}}}",
        program=f'RegistryPlace(phone="{another}", …)',
    )
    return (
        f"{phone} has the lab's registry. Running services continue. But until the phone is back, "
        "cloudlet cannot build images, and other phones cannot pull them. Start the phone. If "
        f"the phone is broken, write {new_place} and run `{hint('up')}`, which builds all images "
        "again"
    )


def repository(stack: str, service: str) -> str:
    """Returns the repository name for a service's built image, such as ``hello/web``.

    An invalid name is sanitized, and gets a hash suffix so that it stays unique.
    """
    name = f"{stack}/{service}"
    if is_repository(name):
        return name
    parts = [re.sub(r"[^a-z0-9]+", "-", part.lower()).strip("-") for part in (stack, service)]
    suffix = hashlib.sha256(name.encode()).hexdigest()[:8]
    return "/".join([*filter(None, parts), suffix])
