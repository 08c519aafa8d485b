"""The data model for copies of volumes, as the phones, Swarm and Pulumi's state report them.

``storage/failover/program/lineage.py`` explains generations and epochs. This module does no I/O.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from typing import Self

lazy from pydantic import SecretStr

from components.base.errors import CloudletError
from components.placement.constraints import Node
from components.project.program_terms import lab_source
from components.storage.failover.program.lineage import (
    NO_GENERATION,
    NOT_MEASURED,
    Generation,
    Timestamp,
)
from components.storage.failover.program.record import Record

# The output that lists the volumes of unfinished moves. It makes the next `up` rescan the phones.
MOVING = "moving"
# Separates the volume's name from the timestamp in the name of a set-aside copy.
MOVED = ".moved-"

# As an alias, so that no dataclass loads pydantic for its annotation.
type Passwords = Sequence[SecretStr]


class HomeError(CloudletError):
    """The lab's configuration would put services on a phone that does not have their data."""


class Kind(StrEnum):
    """The forms in which a volume's data is stored. The values appear in messages."""

    PLAIN = "volume"
    LIVE = "store"
    SNAPSHOT = "snapshot"
    SET_ASIDE = "set-aside copy"
    SCHEDULED = "scheduled copy"
    BACKUP = "backup"


@dataclass(frozen=True, kw_only=True)
class Copy:
    """One copy of a volume's data.

    ``phone`` holds the copy, or was the source of a backup. ``name`` is set for replaced data that
    cloudlet kept (``NAME.moved-<time>``). ``stack`` is set for a copy in a stack's btrfs disk image
    for failover, and ``is_open`` is true if Docker can use that image. ``generation`` is the data's
    version number, or 0 if the copy was never used. ``written`` (the last write) and ``size``
    (bytes) are set only after a measurement. ``users`` are the services that run on the copy. For a
    snapshot on a phone that never became the standby, ``seeded_by`` is its sender. A
    scheduled backup ``is_orphan`` if the phone that now has its maker's name is another machine.
    Its ``as_of`` is for :func:`backup_lineage.begin`.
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
    is_orphan: bool = False
    as_of: int = 0

    @property
    def is_writable(self) -> bool:
        return self.kind in (Kind.PLAIN, Kind.LIVE)

    @property
    def is_on_phone(self) -> bool:
        return self.kind not in (Kind.SCHEDULED, Kind.BACKUP)


@dataclass(frozen=True, kw_only=True, order=True)
class Awaited:
    """A note that a volume's current data is on other ``phones``, which may be unknown."""

    generation: Generation
    phones: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Inventory:
    """The scan result of one phone. ``records`` has each failover stack's primary and standby as
    this phone stores them, and ``agreed`` as Swarm does (on a manager). ``known_as`` is its name in
    these records. ``facts`` are node attributes like ``node.id``. ``fault`` says why Docker does
    not respond. ``unmounted`` has, by stack, each btrfs image file that cannot be mounted.
    ``services`` are those with a running container that has any mount."""

    copies: Sequence[Copy] = ()
    records: Mapping[str, Record] = frozendict()
    agreed: Mapping[str, Record] = frozendict()
    known_as: str = ""
    free_disk_mb: int = 0
    free_memory_mb: int = 0
    facts: Mapping[str, str] = frozendict()
    fault: str = ""
    unmounted: Mapping[str, str] = frozendict()
    awaited: Mapping[str, Awaited] = frozendict()
    services: frozenset[str] = frozenset()


@dataclass(frozen=True, kw_only=True)
class StoredHomes:
    """What Pulumi's state records about each volume: the phones that store it (none if it was
    deleted) and its data's version number. ``seen`` lists the volumes last found on each phone, and
    ``in_doubt`` the volumes for which the last `up` needed the user's decision. The ``awaited``
    volumes are on a phone that the user has left out only until it is back."""

    homes: Mapping[str, Sequence[str]] = frozendict()
    generations: Mapping[str, Generation] = frozendict()
    seen: Mapping[str, Sequence[str]] = frozendict()
    in_doubt: Collection[str] = ()
    awaited: Collection[str] = ()


@dataclass(frozen=True, kw_only=True)
class VolumeScan:
    """The result of scanning a lab for volumes. ``nodes`` are the phones in the lab's config file.
    ``inventories`` and ``silent`` (the unreachable phones) also include phones just removed from
    that file. ``replaced`` lists new phones that took an old phone's name. ``faults`` has the error
    of each phone that answered but could not be scanned. ``archived`` lists backups, and
    ``unreadable`` has the error of each volume whose backups could not be listed. ``folders`` has,
    by phone, the sources of bind mounts that exist there, and whether each has files. The
    ``passwords`` open the scheduled backups."""

    nodes: Mapping[str, Node]
    inventories: Mapping[str, Inventory]
    silent: Collection[str] = ()
    replaced: Collection[str] = ()
    stored: StoredHomes = field(default_factory=StoredHomes)
    faults: Mapping[str, str] = frozendict()
    archived: Sequence[Copy] = ()
    unreadable: Mapping[str, str] = frozendict()
    folders: Mapping[str, Mapping[str, bool]] = frozendict()
    passwords: Passwords = ()

    def why_silent(self, *phones: str) -> str:
        """Explains why the phones were not scanned. Names those that do not answer together."""
        reasons = {phone: self._known_reason(phone) for phone in phones}
        sentences = [reason for reason in reasons.values() if reason]
        if off := [phone for phone, reason in reasons.items() if not reason]:
            verb, pronoun = ("does", "it") if len(off) == 1 else ("do", "them")
            sentences.insert(0, f"{', '.join(off)} {verb} not answer; switch {pronoun} on")
        return ". ".join(sentences)

    def _known_reason(self, phone: str) -> str:
        if phone not in self.nodes:
            return f"{phone} is not in {lab_source()}; put it back, and switch it on"
        if phone in self.inventories:
            files = ", ".join(self.inventories[phone].unmounted.values())
            return (
                f"{phone} cannot mount {files}; check that its kernel has btrfs, or delete the file"
            )
        return self.faults.get(phone, "")

    def is_gone(self, phone: str) -> bool:
        return phone not in self.nodes or phone in self.replaced

    @property
    def all_copies(self) -> list[Copy]:
        on_phones = (copy for inventory in self.inventories.values() for copy in inventory.copies)
        return [*on_phones, *self.archived]

    def copies(self, volume: str) -> list[Copy]:
        return [copy for copy in self.all_copies if copy.volume == volume]

    def in_stores(self, stack: str) -> list[Copy]:
        return [copy for copy in self.all_copies if copy.stack == stack]

    def without(self, kind: Kind) -> Self:
        def filtered(inventory: Inventory) -> Inventory:
            return replace(
                inventory, copies=[copy for copy in inventory.copies if copy.kind is not kind]
            )

        return replace(
            self,
            inventories={key: filtered(inventory) for key, inventory in self.inventories.items()},
        )

    def with_generations(self, claimed: Mapping[str, Generation]) -> Self:
        generations = {**self.stored.generations, **claimed}
        return replace(self, stored=replace(self.stored, generations=generations))

    def holders(self, volume: str) -> dict[str, Copy]:
        return {copy.phone: copy for copy in self.copies(volume) if copy.is_writable}

    def own_record(self, phone: str, stack: str) -> Record:
        return self._with_present_names(self.inventories[phone].records.get(stack, Record()))

    def agreed_record(self, stack: str) -> Record:
        """Returns the stack's primary and standby from Swarm; empty if no manager reports them."""
        known = (inventory.agreed.get(stack, Record()) for inventory in self.inventories.values())
        return self._with_present_names(max(known, default=Record()))

    def record(self, stack: str) -> Record:
        """Returns the newest record of the stack's primary and standby. Among equal versions, it
        prefers the primary phone's own, as the others may have that phone's former name."""
        known = [(self.agreed_record(stack), False)]
        for phone in self.inventories:
            record = self.own_record(phone, stack)
            known.append((record, record.home == phone))
        return max(known, key=lambda candidate: (candidate[0].epoch, candidate[1]))[0]

    @cached_property
    def renamed(self) -> dict[str, str]:
        """Maps each renamed phone's old name, which its failover daemon uses, to its new name."""
        return {
            inventory.known_as: phone
            for phone, inventory in self.inventories.items()
            if inventory.known_as and inventory.known_as not in (*self.inventories, *self.silent)
        }

    def _with_present_names(self, record: Record) -> Record:
        if not self.renamed:
            return record
        epoch, *phones = record
        return Record(epoch, *(self.renamed.get(phone, phone) for phone in phones))

    def generation(self, volume: str) -> Generation:
        """Returns the highest version number of the volume's data, on phones or in Pulumi."""
        held = (copy.generation for copy in self.copies(volume))
        return max([self.stored.generations.get(volume, NO_GENERATION), *held])
