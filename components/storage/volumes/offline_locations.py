"""Remembers on the other phones where a volume is while no reachable phone has its current data.

Pulumi's state and the swarm's labels know that, too, but `take-over` may discard both. A note has
the data's generation, so it expires when the phone returns, or the user chooses different data.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, connect
from components.storage.failover.program.lineage import NO_GENERATION, Generation

from . import on_phones
from .scan_model import Awaited, Copy, VolumeScan

# In messages, for a note that names no phone.
_SOME_PHONE = "another phone"


def missing(
    scan: VolumeScan, labels: Mapping[str, Sequence[str]] | None, used: Collection[str]
) -> dict[str, Awaited]:
    """Returns a note for each known volume whose current data no configured phone shows.

    ``labels`` has the volumes' phones according to the swarm; ``None`` if it has no leader to ask.
    ``used`` names the volumes in the compose files. Does no I/O.
    """
    notes: dict[str, Awaited] = {}
    for volume, homes in _recorded_homes(scan, labels, used).items():
        has_label = labels is not None and volume in labels
        if _is_missing(scan, volume, homes, has_label=has_label, is_used=volume in used):
            notes[volume] = _note(scan, volume, homes)
    return notes


def _recorded_homes(
    scan: VolumeScan, labels: Mapping[str, Sequence[str]] | None, used: Collection[str]
) -> dict[str, Sequence[str]]:
    """Returns each volume's phones according to the swarm, or else to Pulumi's state."""
    homes: dict[str, Sequence[str]] = {}
    state_knows_phones = any(_is_present(scan, phone) for phone in scan.stored.seen)
    if labels is None and not state_knows_phones:
        # With neither record, a volume that nobody has may be new, or on a phone that is off.
        homes = dict.fromkeys(used, ())
    # A deleted volume stays in the state, without phones.
    homes.update({volume: phones for volume, phones in scan.stored.homes.items() if phones})
    homes.update(labels or {})
    return homes


def _is_missing(
    scan: VolumeScan, volume: str, homes: Sequence[str], *, has_label: bool, is_used: bool
) -> bool:
    copies = _present_copies(scan, volume)
    if any(copy.stack for copy in copies):
        # With failover, the phones' own records name the primary phone.
        return False
    is_home_present = any(_is_present(scan, phone) for phone in homes)
    if is_home_present and not is_used:
        # The user may have deleted the volume.
        return False
    if has_label and not is_home_present:
        # The swarm is right, even if a present copy has the generation of an outdated state.
        return True
    generation = scan.stored.generations.get(volume, NO_GENERATION)
    writable = [copy for copy in copies if copy.is_writable]
    return not any(copy.phone in homes or copy.generation >= generation for copy in writable)


def _note(scan: VolumeScan, volume: str, homes: Sequence[str]) -> Awaited:
    """Returns a note that outranks each present copy of the volume."""
    stored = scan.stored.generations.get(volume, NO_GENERATION)
    copies = _present_copies(scan, volume)
    highest_present = max((copy.generation for copy in copies), default=NO_GENERATION)
    # The next real generation is at least two higher, and so outranks the note.
    generation = Generation(max(stored, highest_present + 1))
    phones = tuple(phone for phone in homes if phone != _SOME_PHONE)
    return Awaited(generation=generation, phones=phones)


def _is_present(scan: VolumeScan, phone: str) -> bool:
    """Returns whether the phone is in the lab's config file, and has answered."""
    return phone in scan.nodes and phone in scan.inventories


def _present_copies(scan: VolumeScan, volume: str) -> list[Copy]:
    copies = scan.copies(volume)
    return [copy for copy in copies if copy.is_on_phone and _is_present(scan, copy.phone)]


def valid_notes(scan: VolumeScan) -> dict[str, Awaited]:
    """Returns the phones' newest note for each volume, unless it has expired. Does no I/O."""
    notes = sorted(
        item for inventory in scan.inventories.values() for item in inventory.awaited.items()
    )
    return {
        volume: note
        for volume, note in notes
        if note.generation >= scan.stored.generations.get(volume, NO_GENERATION)
        if not any(
            copy.generation >= note.generation or (copy.phone in note.phones and not copy.is_empty)
            for copy in scan.holders(volume).values()
        )
    }


def with_notes(scan: VolumeScan) -> VolumeScan:
    """Returns the scan as if Pulumi's state still had the noted volumes. Does no I/O."""
    stored, notes = scan.stored, valid_notes(scan)
    homes = {volume: [*note.phones] or [_SOME_PHONE] for volume, note in notes.items()}
    absent = {phone for phones in homes.values() for phone in phones} - {
        *scan.inventories,
        *scan.silent,
    }
    seen = {phone: [volume for volume in homes if phone in homes[volume]] for phone in absent}
    stored = replace(
        stored,
        homes={**stored.homes, **homes},
        generations={**stored.generations, **{key: note.generation for key, note in notes.items()}},
        seen={**stored.seen, **seen},
        awaited=[*notes],
    )
    return replace(scan, stored=stored, silent=[*scan.silent, *sorted(absent)])


def store(notes: Mapping[str, Awaited], scan: VolumeScan, hosts: Mapping[str, Host]) -> None:
    """Replaces the notes of each reachable phone of the lab. Raises PhoneError."""
    lines = [" ".join([name, str(note.generation), *note.phones]) for name, note in notes.items()]
    for phone, inventory in scan.inventories.items():
        if phone in scan.nodes and inventory.awaited != notes:
            with connect(hosts[phone]) as session:
                run_script(session, on_phones.HOME, "await", settings={"NOTES": "\n".join(lines)})


def renew(scan: VolumeScan, hosts: Mapping[str, Host]) -> None:
    """Removes expired notes, and gives new phones the others. A full disk must not stop `up`."""
    with suppress(PhoneError):
        store(valid_notes(scan), scan, hosts)
