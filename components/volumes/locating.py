"""What cloudlet knows about the copies of volumes: from the phones, the swarm and the state. Pure.

``failover/lineage.py`` explains generations and epochs.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from typing import Self

from components.failover.lineage import NO_GENERATION, NOT_MEASURED, Generation, Timestamp
from components.failover.record import Record
from components.placement.constraints import Node

# The output that lists the volumes of unfinished moves. It makes the next `up` ask the phones.
MOVING = "moving"
# Stands between a volume's name and a time in the name of a set-aside copy.
MOVED = ".moved-"


class HomeError(Exception):
    """The lab's file would separate services from their data."""


class Kind(StrEnum):
    """The forms of a volume's data. The values are for people."""

    PLAIN = "volume"
    LIVE = "store"
    SNAPSHOT = "snapshot"
    SET_ASIDE = "set-aside copy"
    SCHEDULED = "scheduled copy"
    BACKUP = "backup"


@dataclass(frozen=True, kw_only=True)
class Copy:
    """The data of a volume in one place.

    ``phone`` has the copy; of a scheduled copy or a backup, it had the volume. ``name`` is Docker's
    name of a set-aside copy, and ``stack`` that of the store. ``generation`` is 0 if the phone
    never was the home. ``written`` is the time of the newest write, and ``size`` is in bytes; both
    are known only after a measurement. ``is_open``: Docker can use this store. ``users`` are the
    services whose tasks run on the copy. A snapshot is ``seeded_by`` a home whose standby its phone
    never became.
    """

    volume: str
    phone: str
    kind: Kind = Kind.PLAIN
    name: str = ""
    stack: str = ""
    generation: Generation = NO_GENERATION
    written: Timestamp = NOT_MEASURED
    size: int | None = None
    is_empty: bool = False
    is_open: bool = False
    users: frozenset[str] = frozenset()
    seeded_by: str = ""

    @property
    def is_writable(self) -> bool:
        return self.kind in (Kind.PLAIN, Kind.LIVE)

    @property
    def is_on_phone(self) -> bool:
        return self.kind not in (Kind.SCHEDULED, Kind.BACKUP)


@dataclass(frozen=True, kw_only=True)
class Inventory:
    """What one phone has. ``records`` are its own, and ``agreed`` those of the swarm that it
    manages; both by stack. In them, the phone is called ``known_as``. ``facts`` are for
    :class:`Node`. ``fault`` says why Docker does not answer. ``unmounted`` has by stack the file of
    each store that cannot be read."""

    copies: Sequence[Copy] = ()
    records: Mapping[str, Record] = field(default_factory=dict[str, Record])
    agreed: Mapping[str, Record] = field(default_factory=dict[str, Record])
    known_as: str = ""
    free_disk_mb: int = 0
    free_memory_mb: int = 0
    facts: Mapping[str, str] = field(default_factory=dict[str, str])
    fault: str = ""
    unmounted: Mapping[str, str] = field(default_factory=dict[str, str])


@dataclass(frozen=True, kw_only=True)
class StoredHomes:
    """What the state remembers: ``homes`` and ``generations`` by volume, and the volumes that were
    ``seen`` on each phone when it last answered. A volume that the user has deleted has no home.
    The last `up` has stopped for the volumes ``in_doubt``."""

    homes: Mapping[str, Sequence[str]] = field(default_factory=dict[str, Sequence[str]])
    generations: Mapping[str, Generation] = field(default_factory=dict[str, Generation])
    seen: Mapping[str, Sequence[str]] = field(default_factory=dict[str, Sequence[str]])
    in_doubt: Collection[str] = ()


@dataclass(frozen=True, kw_only=True)
class VolumeScan:
    """``nodes`` are the phones of the lab's file. ``inventories`` and ``silent`` also have phones
    that were just taken out of the file. ``replaced`` phones are new machines with an old name.
    ``faults`` say what is wrong with those silent phones that are on. ``archived`` are scheduled
    copies and backups, and ``unreadable`` says by volume why its scheduled copies are not known."""

    nodes: Mapping[str, Node]
    inventories: Mapping[str, Inventory]
    silent: Collection[str] = ()
    replaced: Collection[str] = ()
    stored: StoredHomes = field(default_factory=StoredHomes)
    faults: Mapping[str, str] = field(default_factory=dict[str, str])
    archived: Sequence[Copy] = ()
    unreadable: Mapping[str, str] = field(default_factory=dict[str, str])

    def why_silent(self, *phones: str) -> str:
        """What is wrong with these silent phones, and what helps."""
        return ". ".join(map(self._why_silent, phones))

    def _why_silent(self, phone: str) -> str:
        if phone not in self.nodes:
            return f"{phone} is not in the lab's file; put it back, and switch it on"
        if phone in self.inventories:
            files = ", ".join(self.inventories[phone].unmounted.values())
            return (
                f"{phone} cannot mount {files}; check that its kernel has btrfs, or delete the file"
            )
        if phone in self.faults:
            return self.faults[phone]
        return f"{phone} does not answer; switch it on"

    def is_gone(self, phone: str) -> bool:
        """Whether the user has given up the machine that had this name."""
        return phone not in self.nodes or phone in self.replaced

    @property
    def all_copies(self) -> list[Copy]:
        on_phones = (copy for each in self.inventories.values() for copy in each.copies)
        return [*on_phones, *self.archived]

    def copies(self, volume: str) -> list[Copy]:
        return [copy for copy in self.all_copies if copy.volume == volume]

    def in_stores(self, stack: str) -> list[Copy]:
        return [copy for copy in self.all_copies if copy.stack == stack]

    def without(self, kind: Kind) -> Self:
        def filtered(own: Inventory) -> Inventory:
            return replace(own, copies=[copy for copy in own.copies if copy.kind is not kind])

        return replace(
            self, inventories={key: filtered(it) for key, it in self.inventories.items()}
        )

    def with_generations(self, claimed: Mapping[str, Generation]) -> Self:
        """The scan after the homes of these volumes have claimed new generations."""
        generations = {**self.stored.generations, **claimed}
        return replace(self, stored=replace(self.stored, generations=generations))

    def holders(self, volume: str) -> dict[str, Copy]:
        """By phone, the copy that a service would use there."""
        return {copy.phone: copy for copy in self.copies(volume) if copy.is_writable}

    def own_record(self, phone: str, stack: str) -> Record:
        return self._with_present_names(self.inventories[phone].records.get(stack, Record()))

    def agreed_record(self, stack: str) -> Record:
        """The swarm's record; empty if no manager of a swarm with this stack answers."""
        known = (each.agreed.get(stack, Record()) for each in self.inventories.values())
        return self._with_present_names(max(known, default=Record()))

    def record(self, stack: str) -> Record:
        """The newest record that anybody knows. Within an epoch, the home knows best, because it
        may have a new name."""
        known = [(self.agreed_record(stack), False)]
        for phone in self.inventories:
            own = self.own_record(phone, stack)
            known.append((own, own.home == phone))
        return max(known, key=lambda each: (each[0].epoch, each[1]))[0]

    @cached_property
    def renamed(self) -> dict[str, str]:
        """By the name in the records, the name that a phone has in the lab's file now."""
        return {
            each.known_as: phone
            for phone, each in self.inventories.items()
            if each.known_as and each.known_as not in (*self.inventories, *self.silent)
        }

    def _with_present_names(self, record: Record) -> Record:
        if not self.renamed:
            return record
        epoch, *phones = record
        return Record(epoch, *(self.renamed.get(phone, phone) for phone in phones))

    def generation(self, volume: str) -> Generation:
        """The highest one that anybody knows."""
        held = (copy.generation for copy in self.copies(volume))
        return max([self.stored.generations.get(volume, NO_GENERATION), *held])
