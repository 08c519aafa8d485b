"""Decides which copy of a volume serves. Every command asks :func:`decide`. Pure.

docs/concepts/volumes.md has the rules, and ``locating`` explains generations. In short:

1. The stack's record or the state *claims* that a phone has the newest data. That copy serves.
2. A copy of a higher generation beats the claim, because a command has chosen it later.
3. If the claimed data is gone, the copy with the newest write is the best. cloudlet restores it
   only if it is a scheduled copy or a backup. Otherwise it stops, and the user chooses.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from components.failover.record import NOBODY, Record
from components.placement.groups import VolumeGroup

from .locating import Copy, Kind, VolumeScan

# The clocks of two phones may differ by so many seconds.
CLOCK_SKEW = 60


class Outcome(Enum):
    """What happens to a volume. The last three need the user."""

    SERVES = auto()  # the newest copy is ready for the services
    WAITS = auto()  # its home is in the lab's file, but silent
    NEW = auto()  # it never had data, or the user has deleted it
    RESTORE = auto()  # its home is gone, and a scheduled copy or a backup is the newest
    LOST = auto()  # its home does not have it, and any other copy lacks writes
    UNSURE = auto()  # a silent phone, or a place that cannot be read, may have a newer copy
    DIVERGED = auto()  # two copies each have writes that the other may lack


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """``homes`` are the phones where the services run: several only where an older lab has spread
    the replicas of a service. ``best`` is the copy that serves, or else the newest that is left.
    ``copies`` are all, the newest first.

    ``lost_on`` should have had the data, and ``silent`` may have it. ``record`` is empty unless it
    has named the home.
    """

    volume: str
    outcome: Outcome
    homes: Sequence[str] = ()
    best: Copy | None = None
    copies: Sequence[Copy] = ()
    lost_on: Sequence[str] = ()
    silent: Sequence[str] = ()
    record: Record = Record()  # noqa: RUF009  a tuple

    @property
    def needs_user(self) -> bool:
        return self.outcome in (Outcome.LOST, Outcome.UNSURE, Outcome.DIVERGED)

    @property
    def needs_ages(self) -> bool:
        """Whether the times of the copies could change this verdict. Measuring them takes long."""
        if self.outcome is Outcome.SERVES and self.best:
            rivals = [copy for copy in self.copies if copy.is_writable or copy.name]
            return not self.best.users and len(rivals) > 1
        return self.outcome is not Outcome.WAITS and bool(self.copies)

    def contains(self, other: Copy) -> bool:
        """Whether the copy that serves descends from ``other``, so that this may be deleted."""
        if self.outcome is not Outcome.SERVES or not self.best or other.kind is not Kind.SNAPSHOT:
            return False
        if not self.best.is_writable:
            return False
        # It may be newer than the snapshot with which a different phone has taken over.
        if other.seeded_by not in ("", self.best.phone):
            return False
        # A volume that comes out of its store gets the next generation.
        step = 1 if self.best.kind is Kind.PLAIN else 0
        is_same_line = other.generation + step == self.best.generation
        return is_same_line and other.written <= self.best.written + CLOCK_SKEW


@dataclass(frozen=True, kw_only=True)
class _Claim:
    """These ``phones`` have the volume in this ``generation``, says the ``record`` or the state."""

    phones: Sequence[str]
    generation: int
    record: Record = Record()  # noqa: RUF009  a tuple


def decide(
    volume: str, scan: VolumeScan, group: VolumeGroup | None = None, *, stack: str = ""
) -> Verdict:
    """``group`` has the volume's services and its stack. Without it, any container counts as one,
    and the record of ``stack`` counts although no phone that answers has a store."""
    copies = sorted(scan.copies(volume), key=lambda copy: (-copy.written, copy.phone, copy.kind))
    stack = next((copy.stack for copy in copies if copy.stack), group.stack if group else stack)
    claim = _claim(volume, copies, scan.record(stack), scan)
    writable = [copy for copy in copies if copy.is_writable]
    used = [it for it in writable if it.users and (not group or it.users & group.services.keys())]
    newest = max([claim.generation if claim else 0, *(copy.generation for copy in copies)])
    verdict = Verdict(volume=volume, outcome=Outcome.SERVES, copies=copies)
    awaited: list[str] = []
    if claim and claim.generation == newest:
        verdict = replace(verdict, record=claim.record)
        valid = [copy for copy in copies if _fulfils(copy, claim, scan)]
        awaited = [it for it in claim.phones if it in scan.silent and not scan.is_gone(it)]
    elif newest:
        valid = [copy for copy in writable if copy.generation == newest]
    elif not used and (silent := _unseen_holders(volume, scan, is_held=bool(writable))):
        return replace(verdict, outcome=Outcome.UNSURE, silent=silent)
    else:
        # Nothing has a generation in a lab of the first two releases.
        valid = used or writable
    if not valid and not awaited:
        return _without_home(verdict, claim, stack, scan)

    homes = sorted({*(copy.phone for copy in valid), *awaited})
    best = max(valid, key=lambda copy: (copy.kind is Kind.LIVE, copy.is_writable), default=None)
    verdict = replace(verdict, homes=homes, best=best)
    is_spread = bool(group and group.has_replicas and (newest or used))
    if (len(homes) > 1 and not is_spread) or _has_rival(verdict, used, stack, scan):
        newest_copy = next((copy for copy in copies if copy.is_on_phone), None)
        return replace(
            verdict, outcome=Outcome.DIVERGED, homes=(), best=newest_copy, silent=awaited
        )
    if not valid and volume in scan.stored.in_doubt:
        # Silence settles nothing: this phone may still lack the data.
        return replace(verdict, outcome=Outcome.UNSURE, homes=(), silent=awaited)
    if not valid:
        return replace(verdict, outcome=Outcome.WAITS, silent=awaited)
    if silent := _silent_rivals(verdict, scan):
        return replace(verdict, outcome=Outcome.UNSURE, homes=(), silent=silent)
    if _may_have_taken_over(verdict, stack, scan):
        return replace(verdict, outcome=Outcome.UNSURE, homes=(), silent=[verdict.record.standby])
    return verdict


def successor(copies: Sequence[Copy], standby: str = NOBODY) -> Copy | None:
    """The copy that lacks the fewest writes of a lost home.

    The snapshot of the present ``standby`` is at most minutes behind. So it is the newest, also if
    nobody has written for long, and a scheduled copy has a later time.
    """

    def rank(copy: Copy) -> tuple[bool, int, bool]:
        is_snapshot = copy.kind is Kind.SNAPSHOT
        return is_snapshot and copy.phone == standby, copy.written, is_snapshot

    with_data = [copy for copy in copies if not copy.is_empty or copy.kind is Kind.SNAPSHOT]
    return max(with_data, key=rank, default=None)


def _claim(volume: str, copies: Sequence[Copy], record: Record, scan: VolumeScan) -> _Claim | None:
    """The record counts before the state, because the phones change it while no computer is on.
    But a phone that was off may bring back the record of a store that was emptied long ago."""
    stored = scan.stored
    by_state = None
    if volume in stored.homes:
        by_state = _Claim(phones=stored.homes[volume], generation=stored.generations[volume])
    in_stores = [copy.generation for copy in copies if copy.stack]
    # After a switch-off, the record still says whose store had the newest data.
    is_relevant = bool(in_stores or (record.is_on and (copies or (by_state and by_state.phones))))
    if not record.epoch or not is_relevant or _is_behind_backup(copies, record.home):
        return by_state
    outside = [copy.generation for copy in copies if copy.kind is Kind.PLAIN]
    outside += [by_state.generation] if by_state else []
    # An epoch and a generation can be compared, because both begin as the time at which cloudlet
    # made them.
    if max(outside, default=0) > max(in_stores, default=record.epoch):
        return by_state
    return _Claim(phones=[record.home], generation=max([0, *in_stores, *outside]), record=record)


def _is_behind_backup(copies: Sequence[Copy], home: str) -> bool:
    """Whether a backup shows that a different phone was the home after this one's last write."""
    written = [copy.written for copy in copies if copy.stack and copy.phone == home]
    made = [copy.written for copy in copies if copy.kind is Kind.BACKUP and copy.phone != home]
    return bool(written and made) and max(written) < max(made)


def _fulfils(copy: Copy, claim: _Claim, scan: VolumeScan) -> bool:
    """Whether the copy is the data that the claim means."""
    if copy.phone not in claim.phones:
        return False
    if copy.kind is Kind.SNAPSHOT:
        # A new home makes its live store from its snapshot.
        return claim.record.is_on and copy.generation == claim.generation
    if not copy.is_writable:
        return False
    # Somebody has made the volume anew, and has filled it or has let the services start with it.
    is_remade = not copy.generation and bool(copy.users or not copy.is_empty)
    return copy.generation == claim.generation or (is_remade and copy.phone not in scan.replaced)


def _unseen_holders(volume: str, scan: VolumeScan, *, is_held: bool) -> list[str]:
    """The silent phones that may have a volume without a home. Those that have left the lab's file
    count only if the volume ``is_held`` elsewhere: the lab then has had the volume."""
    silent = [phone for phone in scan.silent if volume in scan.stored.seen.get(phone, [volume])]
    return silent if is_held else [phone for phone in silent if phone in scan.nodes]


def _has_rival(verdict: Verdict, used: Sequence[Copy], stack: str, scan: VolumeScan) -> bool:
    """Whether a different copy is in use, or has newer writes than its lineage allows."""
    record, best = verdict.record, verdict.best
    rivals = [it for it in verdict.copies if it.is_writable and it.phone not in verdict.homes]
    if record.is_on:
        old_homes = [copy for copy in rivals if copy.kind is Kind.LIVE]
        # Two swarms have each chosen a home, as after `recover`.
        for copy in old_homes:
            own = scan.own_record(copy.phone, stack)
            if (own.epoch, own.home) == (record.epoch, copy.phone):
                return True
        # The others set their writes aside when they learn the record.
        rivals = [copy for copy in rivals if copy not in old_homes]
    if best and best.users:
        return False
    if any(copy in used for copy in rivals):
        return True
    if best is None:
        return False
    # Without a state, nothing says that the user has set these aside.
    if verdict.volume not in scan.stored.homes:
        rivals += [copy for copy in verdict.copies if copy.kind is Kind.SET_ASIDE]
    # The user chose, or cloudlet moved, the best copy at the time of its generation.
    known_until = max(best.written, best.generation) + CLOCK_SKEW
    return any(copy.written > known_until and not copy.is_empty for copy in rivals)


def _is_undecided(volume: str, scan: VolumeScan) -> bool:
    """Whether each `up` of this state has stopped for the volume, so that it never got a home."""
    return volume in scan.stored.in_doubt and volume not in scan.stored.homes


def _silent_rivals(verdict: Verdict, scan: VolumeScan) -> list[str]:
    """The silent phones for whose copy the last `up` may have stopped."""
    if not _is_undecided(verdict.volume, scan) or (verdict.best and verdict.best.users):
        return []
    holders = [it for it in scan.silent if verdict.volume in scan.stored.seen.get(it, ())]
    return [phone for phone in holders if not scan.is_gone(phone)]


def _may_have_taken_over(verdict: Verdict, stack: str, scan: VolumeScan) -> bool:
    """Whether the standby may be the home now. A lease, or the swarm's record, rules it out."""
    record = verdict.record
    if not record.has_standby or record.standby in scan.inventories:
        return False
    has_lease = bool(verdict.best and verdict.best.is_open)
    return not has_lease and scan.agreed_record(stack).epoch < record.epoch


def _without_home(verdict: Verdict, claim: _Claim | None, stack: str, scan: VolumeScan) -> Verdict:
    """No phone that answers has the data that should serve, and no home is awaited."""
    volume, record = verdict.volume, verdict.record
    if claim and not claim.phones:
        return replace(verdict, outcome=Outcome.NEW)
    # A standby that was off may not know that it has lost its role. The swarm does.
    standby = record.standby if scan.agreed_record(stack).epoch >= record.epoch else NOBODY
    best = successor(verdict.copies, standby)
    is_standby = bool(best and best.kind is Kind.SNAPSHOT and best.phone == standby)
    # The phones that would have newer data than the best copy, if they answered.
    if claim is None:
        is_on_phones = not best or best.is_on_phone
        suspects = _unseen_holders(volume, scan, is_held=True) if is_on_phones else []
    elif is_standby:
        suspects = [*claim.phones]
    else:
        suspects = [*claim.phones, record.standby, record.spare]
    if claim and not is_standby and (agreed := scan.agreed_record(stack)).is_on:
        suspects += [agreed.home, agreed.standby, agreed.spare]
    silent = [phone for phone in dict.fromkeys(suspects) if phone in scan.silent]
    if not is_standby:
        silent += [phone for phone, own in scan.inventories.items() if stack in own.unmounted]
    verdict = replace(verdict, best=best, lost_on=claim.phones if claim else (), silent=silent)
    is_unreadable = volume in scan.unreadable and not is_standby
    if is_unreadable or any(phone in scan.nodes for phone in silent):
        return replace(verdict, outcome=Outcome.UNSURE)
    if best and best.kind is Kind.BACKUP:
        return replace(verdict, outcome=Outcome.RESTORE)
    if best and best.kind is Kind.SCHEDULED:
        # If its phone is still there, somebody may have deleted the volume to start afresh.
        is_gone = any(map(scan.is_gone, verdict.lost_on or [best.phone]))
        return replace(verdict, outcome=Outcome.RESTORE if is_gone else Outcome.LOST)
    if claim or best or silent:
        return replace(verdict, outcome=Outcome.LOST)
    if scan.replaced and _is_undecided(volume, scan):
        # The last `up` may have waited for a phone that the user has given up since.
        return replace(verdict, outcome=Outcome.LOST, lost_on=sorted(scan.replaced))
    return replace(verdict, outcome=Outcome.NEW)
