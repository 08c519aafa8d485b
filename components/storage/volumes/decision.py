"""Decides which copy of a volume the services use. All commands call :func:`decide`. Does no I/O.

docs/guides/volumes.md has the rules, and ``storage/failover/program/lineage.py`` explains
generations and epochs.

1. The failover record (which names a stack's primary and standby phones) or Pulumi's state *claims*
   that a phone has the newest data.
2. The claimed copy is *current*, unless another copy has since got a higher data generation.
3. The current copy is used, unless another copy or an unreachable phone may have newer writes.
4. Without a current copy, the most recently written one is the best. cloudlet restores it
   automatically only if it is a scheduled backup or a backup file. Otherwise the user chooses.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from components.placement.groups import VolumeGroup
from components.storage.failover.program.lineage import NO_GENERATION, Generation, begun_at
from components.storage.failover.program.record import NOBODY, Record

from .scan_model import Copy, Kind, VolumeScan

# The tolerated difference between the clocks of two phones, in seconds.
CLOCK_SKEW = 60


class DataState(Enum):
    """The state of a volume's data. The last three values need a decision by the user."""

    SERVES = auto()  # the newest copy is ready for the services
    WAITS = auto()  # its primary phone is in the lab's file, but unreachable
    NEW = auto()  # it never had data, or the user has deleted it
    RESTORE = auto()  # its primary phone was removed, and a backup is newest
    LOST = auto()  # its primary phone lacks it, and all other copies are older
    UNSURE = auto()  # an unreachable phone or backup repository may have a newer copy
    DIVERGED = auto()  # two copies each have writes that the other may lack


@dataclass(frozen=True, kw_only=True)
class VolumeVerdict:
    """The decision about one volume. ``homes`` are the phones where its services run; there are
    several only if an older cloudlet release spread the replicas. ``best`` is the copy to use, or
    else the newest remaining one. ``copies`` lists all copies of the volume, the newest first.

    ``lost_on`` lists the phones that should have had the data, and ``silent`` the unreachable ones
    that may have it. ``record`` names the stack's primary and standby, if failover chose ``homes``.
    """

    volume: str
    outcome: DataState
    homes: Sequence[str] = ()
    best: Copy | None = None
    copies: Sequence[Copy] = ()
    lost_on: Sequence[str] = ()
    silent: Sequence[str] = ()
    record: Record = Record()  # noqa: RUF009  a tuple

    @property
    def needs_user(self) -> bool:
        return self.outcome in (DataState.LOST, DataState.UNSURE, DataState.DIVERGED)

    def needs_ages(self) -> bool:
        """Whether the modification times of the volume's copies, which are slow to read, could
        change which copy is chosen."""
        if self.outcome is DataState.SERVES and self.best:
            rivals = [copy for copy in self.copies if copy.is_writable or copy.name]
            return not self.best.users and len(rivals) > 1
        return self.outcome is not DataState.WAITS and bool(self.copies)

    def contains(self, other: Copy) -> bool:
        """Whether the chosen copy descends from the snapshot ``other``, which is then redundant."""
        if self.outcome is not DataState.SERVES or not self.best or other.kind is not Kind.SNAPSHOT:
            return False
        if not self.best.is_writable:
            return False
        # A snapshot from a different primary may be newer than the one that was used to take over.
        if other.seeded_by not in ("", self.best.phone):
            return False
        # A volume gets the next generation when it is moved out of its stack's btrfs disk image.
        step = 1 if self.best.kind is Kind.PLAIN else 0
        is_same_line = other.generation + step == self.best.generation
        return is_same_line and other.written <= self.best.written + CLOCK_SKEW


@dataclass(frozen=True, kw_only=True)
class _Claim:
    """The phones with a volume's newest data: the stack's primary, or those in Pulumi's state."""

    phones: Sequence[str]
    generation: Generation
    record: Record = Record()  # noqa: RUF009  a tuple


@dataclass(frozen=True, kw_only=True)
class _Evidence:
    """The scan results for one volume. ``copies`` is sorted, the newest first. ``writable`` lists
    the copies that services could use, and ``in_use`` those that its running services mount.
    ``agreed`` names the stack's primary and standby phones, as stored in a Swarm config."""

    volume: str
    stack: str
    scan: VolumeScan
    copies: Sequence[Copy]
    writable: Sequence[Copy]
    in_use: Sequence[Copy]
    agreed: Record
    has_replicas: bool


def decide(
    volume: str, scan: VolumeScan, group: VolumeGroup | None = None, *, stack: str = ""
) -> VolumeVerdict:
    """Decides which copy of a volume to use. ``group`` names the volume's services and stack.
    Without it, any container that mounts the volume counts as its service, and ``stack`` names the
    stack. If a copy is in some stack's btrfs disk image, the volume belongs to that stack."""
    seen = _gather(volume, scan, group, stack)
    claim = _claim_of_record(seen) or _claim_of_state(seen)
    newest = _newest_generation(seen, claim)
    verdict = _find_current(seen, claim, newest)
    if verdict.outcome is DataState.LOST:
        return _find_successor(seen, claim, verdict)
    if verdict.outcome is DataState.UNSURE:
        return verdict
    return _divergence(seen, verdict, newest) or _uncertainty(seen, verdict) or _confirmed(verdict)


def _gather(volume: str, scan: VolumeScan, group: VolumeGroup | None, stack: str) -> _Evidence:
    copies = sorted(scan.copies(volume), key=lambda copy: (-copy.written, copy.phone, copy.kind))
    stack = next((copy.stack for copy in copies if copy.stack), group.stack if group else stack)
    writable = [copy for copy in copies if copy.is_writable]
    return _Evidence(
        volume=volume,
        stack=stack,
        scan=scan,
        copies=copies,
        writable=writable,
        in_use=[
            copy
            for copy in writable
            if (copy.users & group.services.keys() if group else copy.users)
        ],
        agreed=scan.agreed_record(stack),
        has_replicas=bool(group and group.has_replicas),
    )


# Step 1: who should have the data?


def _claim_of_state(seen: _Evidence) -> _Claim | None:
    stored = seen.scan.stored
    if seen.volume not in stored.homes:
        return None
    return _Claim(phones=stored.homes[seen.volume], generation=stored.generations[seen.volume])


def _claim_of_record(seen: _Evidence) -> _Claim | None:
    """Returns the stack's primary phone as recorded by the phones. That overrides Pulumi's state,
    because they fail over without the user's computer. Returns ``None`` if the record is stale: a
    phone that was off may not know that the data has left the stack's btrfs disk image."""
    record = seen.scan.record(seen.stack)
    if not _covers_volume(seen, record) or _is_behind_backup(seen, record.home):
        return None
    in_stores = [copy.generation for copy in seen.copies if copy.stack]
    plain = [copy.generation for copy in seen.copies if copy.kind is Kind.PLAIN]
    by_state = _claim_of_state(seen)
    outside = max([by_state.generation if by_state else NO_GENERATION, *plain])
    if begun_at(outside) > begun_at(max(in_stores) if in_stores else record.epoch):
        return None
    return _Claim(phones=[record.home], generation=max([outside, *in_stores]), record=record)


def _covers_volume(seen: _Evidence, record: Record) -> bool:
    """Whether the volume follows the primary phone that ``record`` names. A new volume does not."""
    if any(copy.stack for copy in seen.copies):
        # After failover is switched off, the record still names the store with the newest data.
        return bool(record.epoch)
    return record.is_on and bool(seen.copies or seen.scan.stored.homes.get(seen.volume))


def _is_behind_backup(seen: _Evidence, home: str) -> bool:
    """Whether a backup shows that another phone used the volume after the phone ``home`` did."""
    written = [copy.written for copy in seen.copies if copy.stack and copy.phone == home]
    made = [copy.written for copy in seen.copies if copy.kind is Kind.BACKUP and copy.phone != home]
    return bool(written and made) and max(written) < max(made)


# Step 2: which copy is current?


def _newest_generation(seen: _Evidence, claim: _Claim | None) -> Generation:
    claimed = claim.generation if claim else NO_GENERATION
    return max([claimed, *(copy.generation for copy in seen.copies)])


def _find_current(seen: _Evidence, claim: _Claim | None, newest: Generation) -> VolumeVerdict:
    scan = seen.scan
    if claim and claim.generation == newest:
        current = [copy for copy in seen.copies if _fulfils(copy, claim, scan)]
        awaited = [
            phone for phone in claim.phones if phone in scan.silent and not scan.is_gone(phone)
        ]
        return replace(_provisional(seen, current, awaited), record=claim.record)
    if newest:
        return _provisional(seen, [copy for copy in seen.writable if copy.generation == newest])
    # The volume is new, or from one of the first two releases, which wrote no generation.
    if seen.in_use:
        return _provisional(seen, seen.in_use)
    # A phone that was removed from the lab config counts only if the volume is known to exist.
    if silent := [
        phone for phone in _possible_holders(seen) if seen.writable or phone in scan.nodes
    ]:
        return _unsure(_provisional(seen, ()), silent)
    return _provisional(seen, seen.writable)


def _provisional(
    seen: _Evidence, current: Sequence[Copy], awaited: Sequence[str] = ()
) -> VolumeVerdict:
    if not current and not awaited:
        return VolumeVerdict(volume=seen.volume, outcome=DataState.LOST, copies=seen.copies)
    return VolumeVerdict(
        volume=seen.volume,
        outcome=DataState.SERVES if current else DataState.WAITS,
        homes=sorted({*(copy.phone for copy in current), *awaited}),
        best=max(
            current, key=lambda copy: (copy.kind is Kind.LIVE, copy.is_writable), default=None
        ),
        copies=seen.copies,
        silent=awaited,
    )


def _fulfils(copy: Copy, claim: _Claim, scan: VolumeScan) -> bool:
    if copy.phone not in claim.phones:
        return False
    if copy.kind is Kind.SNAPSHOT:
        # A phone that is taking over creates its live data from its snapshot.
        return claim.record.is_on and copy.generation == claim.generation
    if not copy.is_writable:
        return False
    # Somebody recreated the volume, and then filled it or started the services on it.
    is_remade = not copy.generation and bool(copy.users or not copy.is_empty)
    return copy.generation == claim.generation or (is_remade and copy.phone not in scan.replaced)


def _possible_holders(seen: _Evidence) -> list[str]:
    """Returns the unreachable phones that were never scanned, or last seen with the volume."""
    listed = seen.scan.stored.seen
    return [
        phone for phone in seen.scan.silent if phone not in listed or seen.volume in listed[phone]
    ]


# Step 3: may there be newer writes elsewhere?


def _divergence(
    seen: _Evidence, verdict: VolumeVerdict, newest: Generation
) -> VolumeVerdict | None:
    """Returns a ``DIVERGED`` verdict if a reachable phone may have writes that the volume's current
    copy lacks."""
    may_be_spread = seen.has_replicas and (newest or seen.in_use)
    has_two_homes = len(verdict.homes) > 1 and not may_be_spread
    if has_two_homes or _is_split_brain(seen, verdict) or _has_newer_rival(seen, verdict):
        last_written = next((copy for copy in seen.copies if copy.is_on_phone), None)
        return replace(verdict, outcome=DataState.DIVERGED, homes=(), best=last_written)
    return None


def _is_split_brain(seen: _Evidence, verdict: VolumeVerdict) -> bool:
    """Whether two phones each record themselves as the stack's primary with the same epoch
    (version). This happens if two separate swarms each chose a primary phone."""
    for copy in _former_homes(seen, verdict):
        record = seen.scan.own_record(copy.phone, seen.stack)
        if (record.epoch, record.home) == (verdict.record.epoch, copy.phone):
            return True
    return False


def _former_homes(seen: _Evidence, verdict: VolumeVerdict) -> list[Copy]:
    """Returns the volume's writable copies on former primary phones. Once such a phone learns of
    the new primary, it keeps any unsent writes as ``NAME.moved-<time>``, and deletes its copy."""
    if not verdict.record.is_on:
        return []
    return [
        copy for copy in seen.copies if copy.kind is Kind.LIVE and copy.phone not in verdict.homes
    ]


def _has_newer_rival(seen: _Evidence, verdict: VolumeVerdict) -> bool:
    """Whether another phone's copy is mounted by a service, or newer than ``verdict.best``."""
    best, former = verdict.best, _former_homes(seen, verdict)
    if best and best.users:
        return False
    rivals = [
        copy for copy in seen.writable if copy.phone not in verdict.homes and copy not in former
    ]
    if any(copy in seen.in_use for copy in rivals):
        return True
    if best is None:
        return False
    # Without Pulumi's state, nothing shows that these copies were set aside on purpose.
    if seen.volume not in seen.scan.stored.homes:
        rivals += [copy for copy in seen.copies if copy.kind is Kind.SET_ASIDE]
    # The command that started this generation chose the copy over all earlier writes.
    known_until = max(best.written, begun_at(best.generation)) + CLOCK_SKEW
    return any(copy.written > known_until and not copy.is_empty for copy in rivals)


def _uncertainty(seen: _Evidence, verdict: VolumeVerdict) -> VolumeVerdict | None:
    if verdict.best is None:
        # An earlier doubt remains: the unreachable primary phone may still lack the data.
        was_in_doubt = seen.volume in seen.scan.stored.in_doubt
        return _unsure(verdict, verdict.silent) if was_in_doubt else None
    if silent := _unreachable_rivals(seen, verdict.best):
        return _unsure(verdict, silent)
    if _may_have_taken_over(seen, verdict.record, verdict.best):
        return _unsure(verdict, [verdict.record.standby])
    return None


def _unreachable_rivals(seen: _Evidence, best: Copy) -> list[str]:
    """Returns unreachable phones last seen with the volume, if the user must still pick a copy."""
    if not _is_undecided(seen) or best.users:
        return []
    holders = [
        phone for phone in seen.scan.silent if seen.volume in seen.scan.stored.seen.get(phone, ())
    ]
    return [phone for phone in holders if not seen.scan.is_gone(phone)]


def _is_undecided(seen: _Evidence) -> bool:
    """Whether a volume has no primary phone yet, because the user must choose which copy to use."""
    return seen.volume in seen.scan.stored.in_doubt and seen.volume not in seen.scan.stored.homes


def _may_have_taken_over(seen: _Evidence, record: Record, best: Copy) -> bool:
    """Whether an unreachable standby phone may have become primary. That is ruled out if Swarm has
    the role assignment ``record`` or a newer one, or if the copy ``best`` is mounted for Docker,
    which the primary phone does only with the standby's permission (a lease)."""
    if not record.has_standby or record.standby in seen.scan.inventories:
        return False
    return not best.is_open and seen.agreed.epoch < record.epoch


def _unsure(verdict: VolumeVerdict, silent: Sequence[str]) -> VolumeVerdict:
    return replace(verdict, outcome=DataState.UNSURE, homes=(), silent=silent)


def _confirmed(verdict: VolumeVerdict) -> VolumeVerdict:
    """Returns the verdict without its list of unreachable phones if the volume has a usable copy.
    Its services can run on the reachable phone with that copy, so they need not wait."""
    return replace(verdict, silent=()) if verdict.best else verdict


# Step 4: what is left if no copy is current?


def successor(copies: Sequence[Copy], standby: str = NOBODY) -> Copy | None:
    """Returns the most up-to-date remaining copy of a volume whose primary phone is lost.

    It prefers the snapshot on the phone ``standby``, which is at most minutes behind. A backup of
    an idle volume only looks newer: it is dated by its creation, and a snapshot by its last write.
    """

    def rank(copy: Copy) -> tuple[bool, int, bool]:
        is_snapshot = copy.kind is Kind.SNAPSHOT
        return is_snapshot and copy.phone == standby, copy.written, is_snapshot

    with_data = [copy for copy in copies if not copy.is_empty or copy.kind is Kind.SNAPSHOT]
    return max(with_data, key=rank, default=None)


def _find_successor(seen: _Evidence, claim: _Claim | None, verdict: VolumeVerdict) -> VolumeVerdict:
    scan, record = seen.scan, verdict.record
    if claim and not claim.phones:
        # The user has deleted the volume.
        return replace(verdict, outcome=DataState.NEW)
    # A standby that was off may not know that it was replaced, so Swarm's record decides.
    standby = record.standby if seen.agreed.epoch >= record.epoch else NOBODY
    best = successor(seen.copies, standby)
    verdict = replace(verdict, best=best, lost_on=claim.phones if claim else ())
    if best and best.kind is Kind.SNAPSHOT and best.phone == standby:
        # Only the primary phone can have newer data.
        silent, is_unreadable = [phone for phone in verdict.lost_on if phone in scan.silent], False
    else:
        silent, is_unreadable = _may_have_newer_copy(seen, verdict), seen.volume in scan.unreadable
    if is_unreadable or any(phone in scan.nodes for phone in silent):
        return _unsure(verdict, silent)
    return _after_loss(seen, replace(verdict, silent=silent))


def _may_have_newer_copy(seen: _Evidence, verdict: VolumeVerdict) -> list[str]:
    """Returns the phones that may have newer volume data, but are unreachable or can't mount it."""
    suspects: list[str] = []
    if verdict.lost_on:
        suspects = [*verdict.lost_on, verdict.record.standby, verdict.record.spare]
        if seen.agreed.is_on:
            suspects += [seen.agreed.home, seen.agreed.standby, seen.agreed.spare]
    elif not verdict.best or verdict.best.is_on_phone:
        suspects = _possible_holders(seen)
    silent = [phone for phone in dict.fromkeys(suspects) if phone in seen.scan.silent]
    return silent + [
        phone
        for phone, inventory in seen.scan.inventories.items()
        if seen.stack in inventory.unmounted
    ]


def _after_loss(seen: _Evidence, lost: VolumeVerdict) -> VolumeVerdict:
    """Returns the final verdict on a lost volume whose newest remaining copy is ``lost.best``. It
    is ``LOST`` unless that copy may be restored automatically, or there never was data."""
    scan, best = seen.scan, lost.best
    if best and _may_restore(best, lost.lost_on, scan):
        return replace(lost, outcome=DataState.RESTORE)
    if lost.lost_on or best or lost.silent:
        return lost
    if scan.replaced and _is_undecided(seen):
        # The last `up` may have waited for a phone that the user has since replaced.
        return replace(lost, lost_on=sorted(scan.replaced))
    return replace(lost, outcome=DataState.NEW)


def _may_restore(copy: Copy, lost_on: Sequence[str], scan: VolumeScan) -> bool:
    if copy.kind is Kind.SCHEDULED and copy.volume not in scan.stored.awaited:
        # If its phone still exists, somebody may have deleted the volume on purpose.
        if lost_on:
            return any(map(scan.is_gone, lost_on))
        return copy.is_orphan or scan.is_gone(copy.phone)
    return copy.kind is Kind.BACKUP
