"""What the state machine of ``protocol`` is told, and what it remembers.

All times are seconds since the phone's boot, because its clock may be wrong.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from .record import Record

# The time of something that has not happened since the boot.
NEVER = -1_000_000.0
# Swarm's state and availability of a node on which it starts tasks.
ACTIVE = "ready/active"
DRAINED = "ready/drain"


class Timers:
    """All timers follow from the seconds of one ``tick``."""

    def __init__(self, tick: float) -> None:
        self.tick = tick
        self.lease = 8 * tick
        # Longer than the lease, so that the old home has stopped when the new one starts.
        self.takeover = 11 * tick
        # After a power cut of all phones, the home may only be slow to boot.
        self.takeover_after_boot = 3 * self.takeover
        # The standby begins to ask the managers.
        self.suspicion = 2 * tick
        # The home gives its standby up. Shorter than the lease, so a dead standby stops nothing.
        self.alone = 3 * tick
        # After a router's reboot, the home gets this time to speak before the standby acts.
        self.settle = 4 * tick
        # Between two snapshots.
        self.period = 6 * tick
        # The home gives up a standby whose snapshot is so old.
        self.late = 30 * tick
        # A phone that has refused a snapshot, perhaps for a full store, gets no other for so long.
        self.backoff = 3 * self.late


@dataclass(frozen=True, kw_only=True)
class Settings:
    """What `up` tells a ``phone`` about one ``stack``. The phones ``fitting`` meet the constraints
    of its services."""

    phone: str
    stack: str
    volumes: Sequence[str]
    fitting: Sequence[str]
    managers: Sequence[str]
    megabytes: int
    timers: Timers


class HardState(NamedTuple):
    """What must be on the disk before the phone acts on it.

    In the epoch ``resigned``, the phone has proposed a new home: the home its standby, or the
    standby itself. So it neither serves nor grants leases. In the epoch ``armed``, it may take over
    by itself, because it knows that the home holds no lease of an earlier standby.
    """

    record: Record = Record()
    resigned: int = -1
    armed: int = -1


@dataclass(kw_only=True)
class SoftState:
    """What outlives a restart of the program, but not a boot. An old copy of it is always safe.

    lease_start   when the home asked for its last lease
    learned       when the phone learned its record
    took_over     when it last became the home without a hand-over
    heard_home    whether the home has asked it for a lease
    saw_manager   whether a manager has answered
    wanted        the phone that the user has chosen as the home
    synced        by phone, when the home last knew that this phone has all data
    """

    lease_start: float = NEVER
    learned: float = NEVER
    took_over: float = NEVER
    heard_home: bool = False
    saw_manager: bool = False
    wanted: str = ""
    synced: dict[str, float] = field(default_factory=dict[str, float])


class View(NamedTuple):
    """A manager's answer: the swarm's record, and by phone a state such as :data:`ACTIVE`."""

    record: Record
    nodes: Mapping[str, str]


class Observation(NamedTuple):
    """What the phone sees of its own data. ``containers`` run on the volumes; it is None if Docker
    does not answer, or was not asked."""

    has_live: bool
    has_snapshot: bool
    is_open: bool
    containers: Sequence[str] | None

    @property
    def can_serve(self) -> bool:
        return (self.has_live or self.has_snapshot) and self.containers is not None
