"""The lease protocol of one phone for one stack: a state machine without I/O.

The standby phone grants the primary a lease in each tick (10 s by default). When the two lose
contact, each proposes a failover record (an assignment of the two roles) that gives the other phone
no role, and Swarm's Raft lets one proposal win:

after  3 ticks   the primary proposes to continue alone. If that wins, it needs no lease
after  8 ticks   the lease expires, and the primary stops serving
after 11 ticks   the standby resigns, and proposes itself as the primary

A standby that has not heard from the primary since its own boot waits 33 ticks instead of 11. To
*resign* is to give up a role permanently for the current record: a primary stops serving, and a
standby stops granting leases. A standby is *armed* once it has granted a lease under that record.
"""

from collections.abc import Mapping
from enum import Enum, StrEnum, auto

from .record import NOBODY, OFF, Record
from .state import ACTIVE, DRAINED, NEVER, HardState, Observation, SoftState, StackSettings, View


class Role(StrEnum):
    """A phone's failover role for one stack, as far as it knows. ``HOME`` is the primary phone."""

    HOME = "home"
    STANDBY = "standby"
    NONE = "none"


class Action(Enum):
    """A slow failover job, which the agent runs in the background while its loop continues."""

    OPEN_VOLUMES = auto()  # let Docker start the services
    CLOSE_VOLUMES = auto()  # stop the services
    REPLICATE = auto()  # send the standby a snapshot
    SEED_STANDBY = auto()  # send a snapshot to a phone that would be a better standby
    HAND_OVER = auto()  # stop the services, send their last writes, and resign
    STEP_DOWN = auto()  # give up the live data of a former primary
    SWITCH_OFF = auto()  # make the volumes plain again
    PULL_IMAGES = auto()  # so that a takeover need not wait for them


class StateMachine:
    """Decides when this phone may run a stack that has failover. Methods named ``on_…`` receive
    events, and the other methods return decisions. A method that returns a :class:`HardState`
    changes nothing: the caller saves that state to disk, and then calls :meth:`on_saved`."""

    def __init__(
        self, settings: StackSettings, hard: HardState, soft: SoftState, now: float
    ) -> None:
        self.phone = settings.phone
        self.fitting = settings.fitting
        self.timers = settings.timers
        self.hard = hard
        self.soft = soft
        self.record = hard.record
        self.role = self._role()
        if soft.learned == NEVER:
            soft.learned = now
        # The last contact of primary and standby. A previous process may have just granted a lease.
        self.spoke = now
        # How long the managers have been continuously reachable; None if they are not.
        self.contact: float | None = None
        self._contact_since = now
        self.nodes: Mapping[str, str] = {}
        # False in a new swarm after `down`, which cannot confirm this phone's record.
        self._swarm_has_record = False
        # Since when the managers report this phone as down.
        self._down_since: float | None = None
        # Since when Swarm could not start the services on the standby.
        self._unfit_since: float | None = None
        # The phone that has received a snapshot under this record, and may become the standby.
        self.seeded = ""
        self._refused: dict[str, float] = {}
        self.is_handing_over = False
        self._last_run: dict[str, float] = {}

    def learn(self, record: Record) -> HardState:
        """Returns the protocol state to persist after receiving ``record``, which names the primary
        and standby. Only a newer record replaces this phone's, so stale messages are harmless."""
        if record.epoch <= self.record.epoch:
            return self.hard
        return self.hard._replace(record=record)

    def on_saved(self, hard: HardState, now: float) -> None:
        old, new = self.record, hard.record
        self.hard, self.record = hard, new
        if new == old:
            return
        self.role = self._role()
        self.spoke = self.soft.learned = now
        self._down_since = self._unfit_since = None
        self.seeded = ""
        if new.home != old.home or self.role is not Role.HOME:
            # The user's choice of primary applied to the previous record.
            self.soft.wanted = ""
        if new.home != old.home:
            self.soft.lease_start = NEVER
            self.soft.synced.clear()
            if old.home != NOBODY and new == Record(new.epoch, self.phone, NOBODY, old.home):
                self.soft.took_over = now

    def _role(self) -> Role:
        if self.phone == self.record.home:
            return Role.HOME
        return Role.STANDBY if self.phone == self.record.standby else Role.NONE

    @property
    def has_resigned(self) -> bool:
        return self.hard.resigned == self.record.epoch

    @property
    def lease_end(self) -> float:
        return self.soft.lease_start + self.timers.lease

    def may_serve(self, now: float) -> bool:
        return self.role is Role.HOME and not self.has_resigned and now < self.lease_end

    def may_open(self, now: float) -> bool:
        return self.may_serve(now) and not self.is_handing_over and self.record.standby != OFF

    def may_renew_alone(self) -> bool:
        """Whether the primary may renew its lease without a standby. A manager must have responded
        since boot, because the user may have chosen another primary while this phone was off."""
        return self.record.standby == NOBODY and self.soft.saw_manager

    def on_lease(self, record: Record, asked: float) -> None:
        """Renews the primary's lease. It counts from ``asked``, the time the request was sent."""
        if record == self.record:
            self.soft.lease_start = max(self.soft.lease_start, asked)
            if record.has_standby:
                self.spoke = max(self.spoke, asked)

    def on_lease_request(self, record: Record, caller: str, now: float) -> bool:
        """Returns whether this standby grants a lease to the phone ``caller``. The standby must
        persist the result of :meth:`arm` before it replies."""
        if record.epoch != self.record.epoch or caller != self.record.home:
            return False
        self.spoke = now
        self.soft.heard_home = True
        self.soft.wanted = ""
        return self.role is Role.STANDBY and not self.has_resigned

    def arm(self) -> HardState:
        return self.hard._replace(armed=self.record.epoch)

    def may_take_over(self, now: float, *, has_snapshot: bool) -> bool:
        """Whether this phone may become the primary. The primary must have been unreachable for
        longer than a lease, and Swarm must be able to start the services here. Unless the user
        chose this phone, it must also be the standby, have granted a lease, have a snapshot, and
        have reached the managers for a while, which rules out a failure of its own wifi."""
        silence = now - self.spoke
        if silence < self.timers.takeover or not self.is_active(self.phone):
            return False
        if self.soft.wanted == self.phone:
            return True
        is_armed = self.role is Role.STANDBY and self.hard.armed == self.record.epoch
        is_heard = self._swarm_has_record and self._has_contact(self.timers.settle)
        if not (is_armed and has_snapshot and is_heard):
            return False
        return self.soft.heard_home or silence >= self.timers.takeover_after_boot

    def wants_takeover(self, now: float) -> bool:
        """Whether a phone that is not the primary should query the managers in order to take over.
        A phone that has proposed itself as the primary keeps querying, because Swarm may have
        accepted its proposal just before a power cut."""
        is_suspicious = self.role is Role.STANDBY and now - self.spoke >= self.timers.suspicion
        return is_suspicious or self.has_resigned or self.soft.wanted == self.phone

    def needs_view(self, seen: Observation, now: float) -> bool:
        """Whether the primary should query the Swarm managers now. A healthy primary does so only
        once per snapshot interval."""
        return not self._is_settled(seen, now) or self._is_due("view", now)

    def _is_settled(self, seen: Observation, now: float) -> bool:
        if not seen.containers or self.lag(now) >= self.timers.late:
            return False
        if self.soft.wanted or self.has_resigned or self.seeded:
            return False
        return self._down_since is None and self._unfit_since is None

    def on_view(self, view: View, now: float) -> None:
        if self.contact is None:
            self._contact_since = now
        self.contact = now - self._contact_since
        self.soft.saw_manager = True
        self.nodes = view.nodes
        self._swarm_has_record = bool(view.record.epoch)
        if view.nodes.get(self.phone, "").startswith("ready/"):
            self._down_since = None
        elif self._down_since is None:
            self._down_since = now
        if not self.record.has_standby or self.is_active(self.record.standby):
            self._unfit_since = None
        elif self._unfit_since is None:
            self._unfit_since = now

    def on_no_view(self) -> None:
        self.contact = self._down_since = self._unfit_since = None

    def _has_contact(self, seconds: float) -> bool:
        return self.contact is not None and self.contact >= seconds

    def is_active(self, phone: str) -> bool:
        return self.nodes.get(phone) == ACTIVE and phone in self.fitting

    def should_republish(self, agreed: Record, now: float) -> bool:
        """Whether the primary should write its record of the primary and standby phones to Swarm,
        whose record ``agreed`` is older, as after restoring the swarm from a backup. If Swarm has
        no record, the primary must hold a valid lease, because only that rules out a takeover."""
        if self.role is not Role.HOME or agreed.epoch >= self.record.epoch:
            return False
        return bool(agreed.epoch) or self.may_serve(now)

    def proposal(self, now: float, *, has_snapshot: bool) -> Record | None:
        """Returns the new primary and standby that this phone should propose, usually ``None``. A
        phone that is not the primary must :meth:`resign` before it proposes."""
        if self.contact is None:
            return None
        epoch, home, standby, spare = self.record
        if self.role is not Role.HOME:
            if self.may_take_over(now, has_snapshot=has_snapshot):
                return Record(epoch + 1, self.phone, NOBODY, home)
            return None
        if standby == OFF or not self._swarm_has_record:
            return None
        if self.has_resigned:
            return Record(epoch + 1, standby, self.phone, NOBODY)
        if self.seeded and now - self.soft.synced.get(self.seeded, NEVER) < self.timers.period:
            spare = NOBODY if self.seeded == spare else spare
            return Record(epoch + 1, self.phone, self.seeded, spare)
        is_lost = now - self.spoke >= self.timers.alone or self.lag(now) >= self.timers.late
        if standby != NOBODY and is_lost and self._has_contact(self.timers.tick):
            return Record(epoch + 1, self.phone, NOBODY, standby)
        return None

    def resign(self) -> HardState:
        """Returns the state to persist when this phone gives up its role. If it is the primary and
        becomes the standby, it may take over again without first granting a lease, because it
        knows that the new primary holds no lease from an earlier standby."""
        epoch = self.record.epoch
        armed = epoch + 1 if self.role is Role.HOME else self.hard.armed
        return HardState(self.record, resigned=epoch, armed=armed)

    def lag(self, now: float) -> float:
        return now - max(self.soft.learned, self.soft.synced.get(self.record.standby, NEVER))

    def on_synced(self, phone: str, began: float) -> None:
        self.soft.synced[phone] = began

    def on_refused(self, phone: str, now: float) -> None:
        self._refused[phone] = now

    def has_refused(self, phone: str, now: float) -> bool:
        return now - self._refused.get(phone, NEVER) < self.timers.backoff

    def on_wanted(self, phone: str) -> None:
        """Records the user's choice of a new primary phone. An empty ``phone`` cancels it."""
        self.soft.wanted = phone
        self._refused.clear()
        self._last_run.pop("seed", None)

    def candidates(self, now: float) -> list[str]:
        """Returns the phones that would be a better standby than the current one, best first."""
        standby, spare = self.record.standby, self.record.spare
        if self.soft.wanted:
            phones = [self.soft.wanted]
        elif self._needs_different_standby(now):
            phones = [spare, *self.fitting]
        else:
            phones = [spare]
        taken = (self.phone, standby)
        return [it for it in dict.fromkeys(phones) if self.is_active(it) and it not in taken]

    def _needs_different_standby(self, now: float) -> bool:
        """Whether to replace the standby. A standby that is offline or unschedulable gets one
        snapshot interval to recover."""
        standby = self.record.standby
        if standby == NOBODY:
            return self.record.spare == NOBODY or now - self.spoke >= self.timers.period
        if standby not in self.fitting or self.nodes.get(standby) == DRAINED:
            return True
        return self._unfit_since is not None and now - self._unfit_since >= self.timers.period

    def must_hand_over(self, now: float) -> bool:
        """Whether the primary must pass its role to the standby, because its Swarm node is drained
        or down, and so gets no tasks."""
        if self.contact is None:
            return False
        is_down = self._down_since is not None and now - self._down_since >= self.timers.takeover
        return is_down or self.nodes.get(self.phone) == DRAINED

    def actions(self, seen: Observation, now: float) -> list[Action]:
        """Returns the failover jobs that this phone should run; the caller skips running ones."""
        if self.role is not Role.HOME:
            if seen.has_live:
                return [Action.STEP_DOWN]
            if self.role is Role.STANDBY and self._is_due("pull", now):
                return [Action.PULL_IMAGES]
            return []
        if self.record.standby == OFF:
            return [Action.SWITCH_OFF] if seen.has_live else []
        if not self.may_serve(now):
            return [Action.CLOSE_VOLUMES] if seen.is_open or seen.containers else []
        if not seen.can_serve or self.is_handing_over:
            return []
        return self._while_serving(now) if seen.is_open else [Action.OPEN_VOLUMES]

    def _while_serving(self, now: float) -> list[Action]:
        standby = self.record.standby
        successor = self.soft.wanted or (standby if self.must_hand_over(now) else "")
        has_just_spoken = now - self.soft.lease_start < self.timers.tick
        if successor == standby and self.is_active(standby) and has_just_spoken:
            return [Action.HAND_OVER]
        found: list[Action] = []
        if standby != NOBODY and self._is_due("replicate", now):
            found.append(Action.REPLICATE)
        if self._is_due("seed", now):
            found.append(Action.SEED_STANDBY)
        return found

    def _is_due(self, work: str, now: float) -> bool:
        """Returns True once per snapshot interval for each kind of ``work``. It does so up to half
        a tick early, because the agent's loop does not run at exact times."""
        if now - self._last_run.get(work, NEVER) < self.timers.period - self.timers.tick / 2:
            return False
        self._last_run[work] = now
        return True
