"""The settings with which cloudlet logs in to a phone."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any


@dataclass(frozen=True, kw_only=True)
class Host:
    """A phone's SSH settings. ``host_key`` is ``ssh-ed25519 AAAA…``; empty before first contact.

    ``key_file`` is the path of the private key, so that the key itself is not in Pulumi's state.
    """

    name: str
    host: str
    port: int
    user: str
    key_file: str
    host_key: str = ""

    def to_inputs(self) -> dict[str, Any]:
        # `asdict` would copy the values, and a program may pass an Output as the host.
        return dict(vars(self))

    @classmethod
    def from_inputs(cls, value: Mapping[str, Any]) -> Host:
        """Creates a host from a dynamic resource's properties, in which numbers are floats."""
        return cls(
            name=value["name"],
            host=value["host"],
            port=int(value["port"]),
            user=value["user"],
            key_file=value["key_file"],
            host_key=value["host_key"],
        )

    def with_host_key(self, host_key: str) -> Host:
        return replace(self, host_key=host_key)
