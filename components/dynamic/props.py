"""Types of the properties that several dynamic resources keep in the state.

Each provider has a TypedDict for its inputs, and one for its outputs if these have more keys. A key
that an older release did not store is ``NotRequired``. Pulumi returns every number as a float.
"""

from typing import Final, TypedDict

# A resource that works on one phone has the input `phone`, and that phone's name as its id. One
# that works on all phones has the input `phones`. If a different machine may have become such a
# phone, both get these outputs: true, and the names of the phones. No input shows that change, so a
# provider that installs something must update while it has them.
UNSETTLED: Final = "unsettled"
REPLACED: Final = "replaced"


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
