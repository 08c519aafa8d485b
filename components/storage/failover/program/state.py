"""The inputs and the state that each phone stores for the state machine in ``protocol``.

All times are seconds since the phone's boot, because its wall clock may be wrong.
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
    """The lease protocol's timeouts in seconds, all multiples of the loop interval ``tick``."""

    def __init__(self, tick: float) -> None:
        self.tick = tick
        self.lease = 8 * tick
        # Longer than the lease, so that the old primary has stopped when the new one starts.
        self.takeover = 11 * tick
        # After a power cut of all phones, the primary may only be slow to boot.
        self.takeover_after_boot = 3 * self.takeover
        # Without lease requests for this long, the standby starts to query the managers.
        self.suspicion = 2 * tick
        # The primary drops its standby. Shorter than the lease, so a dead standby stops nothing.
        self.alone = 3 * tick
        # After a router's reboot, the primary gets this long to reconnect before the standby acts.
        self.settle = 4 * tick
        # The interval between snapshots.
        self.period = 6 * tick
        # The primary drops a standby whose replication lag exceeds this.
        self.late = 30 * tick
        # The delay before a retry to a phone that refused a snapshot, as with a full store.
        self.backoff = 3 * self.late


@dataclass(frozen=True, kw_only=True)
class StackSettings:
    """The failover settings that `up` writes to ``phone`` for one ``stack``. ``fitting`` lists the
    phones that meet the placement constraints of its services."""

    phone: str
    stack: str
    volumes: Sequence[str]
    fitting: Sequence[str]
    managers: Sequence[str]
    megabytes: int
    timers: Timers


class HardState(NamedTuple):
    """The protocol state that must be on disk before the phone acts on it.

    ``resigned`` is the epoch (version of the phones' role assignment) in which the phone proposed a
    new primary, so it neither runs the stack nor grants leases in that epoch. ``armed`` is the
    epoch in which the phone may become the primary automatically, because it knows that the current
    primary holds no lease from an earlier standby.
    """

    record: Record = Record()
    resigned: int = -1
    armed: int = -1


@dataclass(kw_only=True)
class SoftState:
    """The failover state that survives a daemon restart, but not a reboot. Stale values are safe.

    lease_start   when the primary requested its last lease
    learned       when this phone learned the current assignment of primary and standby
    took_over     when this phone last became the primary without a hand-over by the old primary
    heard_home    whether the primary has requested a lease from this phone
    saw_manager   whether a manager has responded
    wanted        the phone that the user has chosen as the primary
    synced        for each phone, when it was last known to be in sync
    """

    lease_start: float = NEVER
    learned: float = NEVER
    took_over: float = NEVER
    heard_home: bool = False
    saw_manager: bool = False
    wanted: str = ""
    synced: dict[str, float] = field(default_factory=dict[str, float])


class View(NamedTuple):
    """A manager's reply: the stack's primary and standby phones, and each Swarm node's state."""

    record: Record
    nodes: Mapping[str, str]


class Observation(NamedTuple):
    """What data of a stack this phone has. ``containers`` lists the containers that use the stack's
    volumes, or is None if Docker did not respond or was not queried."""

    has_live: bool
    has_snapshot: bool
    is_open: bool
    containers: Sequence[str] | None

    @property
    def can_serve(self) -> bool:
        return (self.has_live or self.has_snapshot) and self.containers is not None
