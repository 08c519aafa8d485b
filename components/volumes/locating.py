"""Decides which phone has the valid data of a volume. Pure.

A file beside the volume holds its *generation*, a number that grows with each new home. So the
phones themselves know the home, also after `down` and after a killed `move`.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.project.hints import hint

# Outputs that make the next `up` ask the phones again. MOVING lists the volumes of unfinished
# moves.
MOVING, UNSETTLED = "moving", "unsettled"


class HomeError(Exception):
    """Only the user can decide where the services of a volume run."""


@dataclass(frozen=True, kw_only=True)
class LocalVolume:
    """A volume on one phone. ``generation`` is 0 if the phone never was its home. ``users`` are the
    services whose tasks run on it."""

    generation: int = 0
    is_empty: bool = False
    users: frozenset[str] = frozenset()


@dataclass(frozen=True, kw_only=True)
class Inventory:
    """What one phone reports. ``facts`` are for :class:`Node`."""

    volumes: Mapping[str, LocalVolume]
    free_disk_mb: int = 0
    free_memory_mb: int = 0
    facts: Mapping[str, str] = field(default_factory=dict[str, str])


@dataclass(frozen=True, kw_only=True)
class StoredHomes:
    """What the state remembers: ``homes`` and ``generations`` by volume, and the volumes that were
    ``seen`` on each phone when it last answered."""

    homes: Mapping[str, Sequence[str]] = field(default_factory=dict[str, Sequence[str]])
    generations: Mapping[str, int] = field(default_factory=dict[str, int])
    seen: Mapping[str, Sequence[str]] = field(default_factory=dict[str, Sequence[str]])


@dataclass(frozen=True, kw_only=True)
class VolumeScan:
    """``nodes`` are the phones of the lab's file. ``inventories`` and ``silent`` also have phones
    that were just taken out of the file. ``replaced`` phones are new machines with an old name.
    ``faults`` are the errors of those silent phones that are on."""

    nodes: Mapping[str, Node]
    inventories: Mapping[str, Inventory]
    silent: Collection[str] = ()
    replaced: Collection[str] = ()
    record: StoredHomes = field(default_factory=StoredHomes)
    faults: Mapping[str, str] = field(default_factory=dict[str, str])

    def why_silent(self, *phones: str) -> str:
        """What is wrong with these silent phones, and what helps."""
        return ". ".join(
            f"{self.faults[phone]}; `{hint('refresh up')}` starts a stopped Docker"
            if phone in self.faults
            else f"{phone} does not answer; switch it on"
            for phone in phones
        )

    def holders(self, volume: str) -> dict[str, LocalVolume]:
        return {
            phone: inventory.volumes[volume]
            for phone, inventory in self.inventories.items()
            if volume in inventory.volumes
        }

    def others(self, volume: str, home: Collection[str]) -> list[str]:
        """The other phones with files under this name that no service uses."""
        return [
            phone
            for phone, held in self.holders(volume).items()
            if phone not in home and not held.is_empty and not held.users
        ]

    def unreachable_holders(self, volume: str) -> list[str]:
        """The silent phones that may have the valid data."""
        if volume in self.record.homes:
            return [phone for phone in self.record.homes[volume] if phone in self.silent]
        return [phone for phone in self.silent if volume in self.record.seen.get(phone, [volume])]

    def generation(self, volume: str) -> int:
        """The highest one that anybody knows."""
        held = (each.generation for each in self.holders(volume).values())
        return max([self.record.generations.get(volume, 0), *held])


def locate(volume: str, group: VolumeGroup, scan: VolumeScan) -> list[str]:
    """The phones with the valid data: none for a new or lost volume, and several only where an
    older lab has spread the replicas of a service.

    Raises:
        HomeError: several phones may have the valid data, or a silent phone may.
    """
    held = scan.holders(volume)
    used = [phone for phone, each in held.items() if each.users & group.services.keys()]
    waited_for = [phone for phone in scan.unreachable_holders(volume) if phone in scan.nodes]
    newest = scan.generation(volume)
    if volume in scan.record.homes and newest == scan.record.generations[volume]:
        found = [phone for phone in scan.record.homes[volume] if phone in (*held, *waited_for)]
    elif newest:
        found = [phone for phone, each in held.items() if each.generation == newest]
    elif not used and (silent := scan.unreachable_holders(volume) if held else waited_for):
        raise HomeError(
            f"{volume} may be on {' or '.join(silent)}. {scan.why_silent(*silent)}. Or, if it "
            f"does not have the data, choose a phone: `{choose_hint(volume)}`"
        )
    else:
        found = used or list(held)
    is_spread = group.has_replicas and (newest or used)
    if (len(found) > 1 and not is_spread) or (found and used and not {*found} & {*used}):
        raise HomeError(
            f"{volume} is on {' and '.join(sorted({*found, *used}))}, and cloudlet cannot know "
            f"which data is right. `{hint('volumes')}` shows the sizes. Choose the phone with "
            f"`{choose_hint(volume)}`; that deletes nothing"
        )
    return sorted(found)


def choose_hint(volume: str, phone: str = "<phone>") -> str:
    """The command that makes a phone the home, with the files that it has."""
    return hint("move", volume=volume, phone=phone, no_copy=True)
