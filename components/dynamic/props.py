"""Types of the properties that several dynamic resources keep in the state.

Each provider has a TypedDict for its inputs, and one for its outputs if these have more keys. A key
that an older release did not store is ``NotRequired``. Pulumi returns every number as a float.
"""

from typing import TypedDict


class HostProps(TypedDict):
    """The fields of :class:`ssh.Host`."""

    name: str
    host: str
    port: float
    user: str
    key_file: str
    host_key: str


class ManagerProps(HostProps):
    """A phone that may be a manager, with the address at which the other phones reach it."""

    address: str


class SwarmProps(TypedDict):
    """The inputs from :class:`swarm_api.Access`."""

    managers: list[ManagerProps]  # the phones to ask for a manager, whatever their roles
    swarm_id: str
