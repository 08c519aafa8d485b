"""Lists the scheduled backups of volumes, and restores the newest or an earlier one."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.updates import from_backup
from cloudlet.operations.volumes import conflicts, homes, in_place, mounted
from cloudlet.operations.volumes.mounted import PhoneVolume, VolumeInventory
from cloudlet.operations.volumes.transfer import Move
from cloudlet.terminal.tables import table
from components.base.sizes import format_size
from components.project.hints import hint, option_hint
from components.storage.backups import backup_lineage, moments
from components.storage.backups.backup_destinations import Snapshot, age, format_time, parse_time
from components.storage.volumes import advice, inventory
from components.storage.volumes.on_phones import FILES_SECONDS
from components.storage.volumes.replacing import VolumeReplacement

from . import backup_status, volume_restore

COLUMNS = ("time", "age", "of phone", "size", "files", "places")
_UNITS = {"s": "seconds", "m": "minutes", "h": "hours", "d": "days"}


@dataclass(frozen=True, kw_only=True)
class Listing:
    """A volume's scheduled backups, newest first, and the errors of unreadable destinations."""

    volume: str
    copies: Sequence[Snapshot]
    unread: Sequence[str]

    def warnings(self) -> list[str]:
        """Returns a warning for each unreadable destination, which may have more backups."""
        return [f"cannot read the copies of {self.volume} on {place}" for place in self.unread]

    def lines(self, now: datetime) -> list[str]:
        rows = [
            (
                *(format_time(one.time), age(one.time, now), one.maker),
                *(format_size(one.size), one.files, str(one.places)),
            )
            for one in self.copies
        ]
        lines = [f"The backups of {self.volume}:", *table([COLUMNS, *rows])] if rows else []
        if behind := [format_time(one.time) for one in self.copies if one.is_behind]:
            lines.append(f"Made from older data, so restored only by time: {', '.join(behind)}")
        return [*lines, *self.warnings()] or [f"there is no backup of {self.volume}"]

    def suitable(self, until: datetime | None) -> list[Snapshot]:
        """Returns the backups made up to ``until``, or else those that are not behind, the newest
        first."""
        if not until:
            return [backup for backup in self.copies if not backup.is_behind]
        earlier = [backup for backup in self.copies if parse_time(backup.time) <= until]
        # After a wrong clock, the backups are not in the order of their dates.
        return sorted(earlier, key=lambda backup: parse_time(backup.time), reverse=True)

    def last(self, until: datetime | None) -> Snapshot:
        """Returns the first of the :meth:`suitable` backups. Raises OperationError without one."""
        if suitable := self.suitable(until):
            return suitable[0]
        lines = self.lines(datetime.now(UTC))
        if self.copies:
            lines = ["AT: no backup is that old; write a later time", *lines]
        raise OperationError("\n".join(lines))


def parse(volume: str, text: str) -> Listing:
    """Parses the output of ``read_copies.sh list``."""
    snapshots: dict[str, Snapshot] = {}
    unread: list[str] = []
    for line in text.splitlines():
        if line.startswith("unread "):
            unread.append(line.removeprefix("unread "))
            continue
        one = Snapshot.parse(line)
        snapshots[one.time] = (
            replace(one, places=snapshots[one.time].places + 1) if one.time in snapshots else one
        )
    return Listing(volume=volume, copies=[*snapshots.values()], unread=sorted(unread))


def parse_at(text: str, now: datetime) -> datetime:
    """Parses --at: an age such as ``3d``, or a time, which is local unless it names a time zone. A
    date alone means the end of that day. Raises OperationError for any other text."""
    try:
        if ago := re.fullmatch(r"([0-9]+) ?(s|m|min|h|d|days)", text):
            return now - timedelta(**{_UNITS[ago[2][0]]: int(ago[1])})
        is_date = len(text) <= len("2026-12-01")
        return datetime.fromisoformat(f"{text}T23:59:59" if is_date else text).astimezone(UTC)
    except ValueError, OverflowError:
        raise OperationError(
            f"AT: {text!r} is not a time; write one like 2026-12-01T08:00, or an age like 12h or 3d"
        ) from None


def show(lab: DeployedLab, wanted: str, maker: str, echo: Callable[[str], None]) -> None:
    """Prints the scheduled backups of the volumes that ``wanted`` names; changes nothing."""
    volumes, names = _find(lab, wanted)
    tables = [
        "\n".join(_listing(lab, phone, name, maker).lines(datetime.now(UTC)))
        for name, phone in sorted(_readers(lab, volumes, names).items())
    ]
    echo("\n\n".join(tables) or "no service of the lab has a volume")


def backups_of(lab: DeployedLab, volume: str, maker: str) -> tuple[str, str, Listing]:
    """Returns a phone that can read a volume's backups, the name of their repositories, and their
    list. Raises OperationError if ``volume`` is none, or each phone has its own."""
    volumes, names = _find(lab, volume)
    if names != {volume}:
        raise OperationError(f"{volume} is no volume; write one of {', '.join(sorted(names))}")
    readers = _readers(lab, volumes, names)
    repository = f"{volume}@{maker}" if f"{volume}@{maker}" in readers else volume
    if repository not in readers:
        phone = min(readers.values())
        raise OperationError(
            f"each phone has its own {volume}; name one, as in {option_hint('phone', phone, 'cp')}"
        )
    reader = readers[repository]
    return reader, repository, _listing(lab, reader, repository, maker)


def _readers(lab: DeployedLab, volumes: VolumeInventory, names: set[str]) -> dict[str, str]:
    """Returns, by the name of each volume's repositories, a phone that can read them."""
    readers = {
        _repository_name(held): held.phone for held in volumes.held if held.volume.name in names
    }
    # With the lab's password, every phone can read the backups of a volume whose own phone is off.
    other = next(
        (name for name in lab.hosts if name not in volumes.unreachable), lab.managers[0].name
    )
    return readers | dict.fromkeys(names - {held.volume.name for held in volumes.held}, other)


def restore(
    lab: DeployedLab,
    wanted: str,
    maker: str,
    echo: Callable[[str], None],
    *,
    yes: bool,
    at: str = "",
) -> None:
    """Restores the volumes that ``wanted`` names from scheduled backups, after confirmation.

    If given, ``maker`` selects the backups that this phone made, and ``at`` (a time or an age)
    excludes later backups. The lab must be running. Raises OperationError if a volume with data has
    no such backup, or if a service does not start with the restored data.
    """
    until = parse_at(at, datetime.now(UTC)) if at else None
    volumes, names = _find(lab, wanted)
    moves, at_home = volume_restore.plan_moves(lab, names, echo)
    staying = _staying(volumes, at_home, maker)
    moving = [target for move in moves for target in _on_target(move, names)]
    if not staying and not moving:
        raise OperationError("no phone that answers has such a volume")

    listings = {
        target: _listing(lab, target.phone, _repository_name(target), maker)
        for target in (*staying, *moving)
    }
    chosen, errors = _choose(listings, until)
    # A job may never write to its image's VOLUME, and the phones skip idle empty volumes.
    skipped = [
        target
        for target in staying
        if target in errors and chosen and not listings[target].unread and _is_empty(lab, target)
    ]
    if faults := [error for target, error in errors.items() if target not in skipped]:
        raise OperationError("\n".join([*faults, *_way_to_others(chosen, errors, maker, at)]))

    question = ["This replaces the data in these volumes. Newer data is set aside:"]
    for target, backup in chosen.items():
        question += _describe(lab, target, backup, listings[target])
    question += (
        f"- {target.volume.name} on {target.phone}: is empty and has no such backup, so it stays "
        "as it is"
        for target in skipped
    )
    for move in moves:
        question += volume_restore.lines_for_others(move, names)
    question += _notes_on_moments(chosen, listings, until)
    question.append(f"`{hint('restore', volumes=wanted, list=True)}` shows all backups.")
    confirm("\n".join(question), yes=yes)

    for move in moves:
        backups = {target: chosen[target] for target in _on_target(move, names)}
        stage = partial(_stage_lost, lab, backups)
        volume_restore.restore_and_move(move, _replacements(lab, backups), stage, yes=yes)
    backups = {target: chosen[target] for target in staying if target in chosen}
    stage = partial(_stage, lab, backups)
    in_place.replace_contents(lab, _replacements(lab, backups), stage, echo, yes=yes)

    wants_newest = not at and not maker
    for target, backup in chosen.items():
        host, volume = lab.hosts[target.phone], target.volume.name
        if wants_newest and listings[target].unread:
            # An unread destination may have a newer backup, which must still count.
            backup_lineage.begin(host, volume, backup.as_of)
        else:
            backup_lineage.accept(host, volume)
        echo(f"restored {volume} on {target.phone}")


def _choose(
    listings: Mapping[PhoneVolume, Listing], until: datetime | None
) -> tuple[dict[PhoneVolume, Snapshot], dict[PhoneVolume, str]]:
    """Returns the backup of each volume that has a suitable one, and the error of each other."""
    errors: dict[PhoneVolume, str] = {}
    for target, listing in listings.items():
        try:
            listing.last(until)
        except OperationError as error:
            errors[target] = str(error)
    found = {target: listings[target] for target in listings if target not in errors}
    together = moments.choose(
        {_repository_name(target): listing.suitable(until) for target, listing in found.items()},
        {_repository_name(target): listing.copies for target, listing in found.items()},
    )
    return {target: together[_repository_name(target)] for target in found}, errors


def _way_to_others(
    chosen: Collection[PhoneVolume], failed: Collection[PhoneVolume], maker: str, at: str
) -> Iterator[str]:
    others = {target.volume.name for target in chosen} - {target.volume.name for target in failed}
    if others:
        command = hint("restore", volumes=",".join(sorted(others)), phone=maker, at=at)
        yield f"Nothing was restored. `{command}` restores only the other volumes"


def _notes_on_moments(
    chosen: Mapping[PhoneVolume, Snapshot],
    listings: Mapping[PhoneVolume, Listing],
    until: datetime | None,
) -> Iterator[str]:
    for target, backup in chosen.items():
        if (newest := listings[target].last(until)).time > backup.time:
            alone = hint("restore", volumes=target.volume.name, at=format_time(newest.time))
            yield (
                f"{target.volume.name} has a newer backup, but the other volumes of its stack have "
                f"none of that moment; `{alone}` restores it alone."
            )
    by_name = {_repository_name(target): backup for target, backup in chosen.items()}
    if apart := moments.misfits(by_name):
        yield f"warning: the backups of {', '.join(apart)} are not of one moment."


def _is_empty(lab: DeployedLab, target: PhoneVolume) -> bool:
    return any(
        copy.volume == target.volume.name and copy.is_writable and copy.is_empty
        for copy in inventory.read(lab.hosts[target.phone]).copies
    )


def _staying(volumes: VolumeInventory, names: Collection[str], maker: str) -> list[PhoneVolume]:
    """Returns the volumes to restore on the phones that have them now."""
    staying: list[PhoneVolume] = []
    for held in volumes.held:
        if held.volume.name not in names:
            continue
        # If each phone has its own volume of this name, one phone's backups fit only that phone.
        if held.volume.everywhere and maker and held.phone != maker:
            continue
        staying.append(held)
    return staying


def _describe(
    lab: DeployedLab, target: PhoneVolume, backup: Snapshot, listing: Listing
) -> list[str]:
    """Returns the question's lines about one volume: the backup that it gets, and warnings."""
    made = parse_time(backup.time).timestamp()
    warnings = [*listing.warnings(), *from_backup.before_update(lab, target.volume.stack, made)]
    choice = (
        f"- {target.volume.name} on {target.phone}: the backup by {backup.maker}, "
        f"{age(backup.time, datetime.now(UTC))} old ({format_time(backup.time)}, "
        f"{format_size(backup.size)})"
    )
    return [choice, *(f"  warning: {warning}" for warning in warnings)]


def keep(
    lab: DeployedLab, wanted: str, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Prefers the volumes' present data to their newer scheduled backups, after confirmation.
    ``phone`` limits that to one phone. Raises OperationError if a volume is not found."""
    volumes, names = _find(lab, wanted)
    held = [
        copy for copy in volumes.held if copy.volume.name in names and phone in ("", copy.phone)
    ]
    if missing := names - {copy.volume.name for copy in held}:
        fault = f"{phone} does not answer, or lacks" if phone else "no phone that answers has"
        raise OperationError(f"{fault} {mounted.describe_volumes(missing)}")
    phones = ", ".join(sorted({copy.phone for copy in held}))
    confirm(
        f"This keeps the present data of {mounted.describe_volumes(names)} on {phones}. "
        "Scheduled backups with newer data then expire like all others.",
        yes=yes,
    )
    for copy in held:
        backup_lineage.accept(lab.hosts[copy.phone], copy.volume.name)
        echo(f"{copy.volume.name} on {copy.phone} keeps its data")


def _on_target(move: Move, names: Collection[str]) -> list[PhoneVolume]:
    return [move.held(name, move.target) for name in sorted(move.group.volumes) if name in names]


def _replacements(
    lab: DeployedLab, chosen: Mapping[PhoneVolume, Snapshot]
) -> list[VolumeReplacement]:
    return [
        VolumeReplacement(
            volume=held.volume.name,
            stack=held.volume.stack,
            host=lab.hosts[held.phone],
            size=copy.size,
        )
        for held, copy in chosen.items()
    ]


def _stage(lab: DeployedLab, chosen: Mapping[PhoneVolume, Snapshot]) -> None:
    for held, copy in chosen.items():
        backup_status.run(
            lab.hosts[held.phone],
            *("bring", _repository_name(held), held.volume.stack, copy.maker, copy.time),
            seconds=FILES_SECONDS,
            passwords=lab.backup_passwords,
        )


def _stage_lost(lab: DeployedLab, chosen: Mapping[PhoneVolume, Snapshot]) -> None:
    """Records the origins at once, so that a newer backup counts even if the restore fails."""
    _stage(lab, chosen)
    for held, copy in chosen.items():
        backup_lineage.begin(lab.hosts[held.phone], held.volume.name, copy.as_of)


def _find(lab: DeployedLab, wanted: str) -> tuple[VolumeInventory, set[str]]:
    volumes = mounted.find(lab)
    # A new stack has no services while the user must still choose a copy of its data.
    groups = conflicts.groups_of(homes.stored_outputs(lab.stack.read_state()))
    known = {name: group.stack_of(name) for group in groups for name in group.volumes}
    known |= {name: volume.stack for name, volume in volumes.used.items()}
    return volumes, mounted.select_volumes(wanted, known)


def _listing(lab: DeployedLab, phone: str, name: str, maker: str) -> Listing:
    """Lists a volume's scheduled backups, using the backup settings that the last `up` deployed."""
    printed = backup_status.run(
        lab.hosts[phone], "list", name, maker, seconds=FILES_SECONDS, passwords=lab.backup_passwords
    )
    if not printed.strip() and lab.configured.backup is None:
        raise OperationError(
            f"{phone} finds no scheduled backup of {name}, and the lab makes none, because "
            f"{backup_status.why_none(lab.configured)}. If the phones made backups before, "
            + advice.step_to_enable_backups()
        )
    return parse(name + (maker and f" by {maker}"), printed)


def _repository_name(held: PhoneVolume) -> str:
    name = held.volume.name
    return f"{name}@{held.phone}" if held.volume.everywhere else name
