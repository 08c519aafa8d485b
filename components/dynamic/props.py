"""Types of the properties that several dynamic resources keep in Pulumi's state.

Each provider has a TypedDict for its inputs, and one for its outputs if these have more keys. A key
that an older release did not store is ``NotRequired``. Pulumi returns every number as a float.
"""

from typing import Final, TypedDict

# A phone's name may come to refer to a different machine, as after a replacement. No input shows
# that, so cloudlet adds outputs to the resources that have the input `phone` or `phones`. UNSETTLED
# is then true, and REPLACED has the names of these phones. A provider that installs something must
# update while it has these outputs. After a restore of the swarm, rollouts are UNSETTLED, too.
UNSETTLED: Final = "unsettled"
REPLACED: Final = "replaced"
# The output in which a refresh records drift. A refresh that finds none removes it.
DRIFT: Final = "drift"
# An input that Pulumi does not display: whether this run is a preview.
PREVIEW: Final = "__preview"


class HostProps(TypedDict):
    """A phone's SSH settings (:class:`ssh.Host`) as resource properties."""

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
    """The resource inputs for reaching a swarm: its id, and its managers' SSH settings."""

    managers: list[ManagerProps]  # the phones to try as managers, whatever their roles
    swarm_id: str
