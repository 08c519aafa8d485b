"""The settings with which cloudlet logs in to a phone."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from . import key_links


@dataclass(frozen=True, kw_only=True)
class Host:
    """A phone's SSH settings. ``host_key`` is ``ssh-ed25519 AAAA…``; empty before first contact.

    ``key_file`` is the path of the private key, so that the key itself is not in Pulumi's state.
    cloudlet sets ``stored_key_file`` to the path that the state has, which may be another admin's.
    """

    name: str
    host: str
    port: int
    user: str
    key_file: str
    host_key: str = ""
    stored_key_file: str = field(default="", compare=False, repr=False)

    def to_inputs(self) -> dict[str, Any]:
        # `asdict` would copy the values, and a program may pass an Output as the host.
        inputs = dict(vars(self))
        inputs["key_file"] = inputs.pop("stored_key_file") or self.key_file
        return inputs

    @classmethod
    def from_inputs(cls, value: Mapping[str, Any]) -> Host:
        """Creates a host from a dynamic resource's properties, in which numbers are floats."""
        own_key = key_links.own_key(value)
        return cls(
            name=value["name"],
            host=value["host"],
            port=int(value["port"]),
            user=value["user"],
            key_file=own_key or value["key_file"],
            host_key=value["host_key"],
            stored_key_file=value["key_file"] if own_key else "",
        )

    def with_host_key(self, host_key: str) -> Host:
        return replace(self, host_key=host_key)
