"""Lists each copy of each volume of a lab, with its phone, size, age and services."""

import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from cloudlet.operations.backup import backup_status
from cloudlet.operations.failover import standbys
from cloudlet.operations.labs import DeployedLab
from cloudlet.terminal.tables import table
from components.base.sizes import format_size
from components.storage.failover import standby, stores
from components.storage.volumes import advice, choosing, inventory
from components.storage.volumes.scan_model import Copy, HomeError, Kind, VolumeScan

from . import incomplete, set_aside_files, update_copies
from .homes import Homes, find_homes

COLUMNS = ("volume", "phone", "size", "services", "copies", "kept as", "last write")
_ANONYMOUS = re.compile("[0-9a-f]{64}")
_NO_SERVICES = "none"
# The services' names by volume and primary phone, including services that are not running.
_ServicesByPlace = dict[tuple[str, str], str]


class _Row(NamedTuple):
    """The cells of one row, in the order of ``COLUMNS``."""

    volume: str
    phone: str = "-"
    size: str = "-"
    services: str = _NO_SERVICES
    backup: str = "-"
    kept_as: str = "-"
    last_write: str = "-"


def listing(lab: DeployedLab, *, wide: bool = False) -> str:
    """Returns the output of `cloudlet volumes`."""
    homes = find_homes(lab, measured=inventory.ALL)
    copied = (
        backup_status.newest(backup_status.collect_reports(lab), lab.hosts)
        if lab.configured.backup
        else []
    )
    archives = set_aside_files.find(homes.answering)
    of_updates = update_copies.find(homes.answering)
    text = report(homes, copied, incomplete.find(homes.answering), archives, of_updates, wide=wide)
    if not lab.configured.backup and homes.groups:
        reason = backup_status.why_none(lab.configured)
        text += f"\nThe phones make no backups, because {reason}."
    if lab.configured.stores:
        protected = standby.ask(homes.answering, lab.configured.stores, homes.scan.silent)
        lines = [problem.message for problem in standbys.problems(protected)]
        text += "\n\n" + "\n".join([*standbys.report(protected), *lines])
    return text


def report(
    homes: Homes,
    copied: Iterable[backup_status.LastCopy],
    unfinished: Iterable[incomplete.IncompleteCopy] = (),
    archives: Iterable[set_aside_files.Archive] = (),
    of_updates: Sequence[update_copies.UpdateCopy] = (),
    *,
    wide: bool = False,
) -> str:
    """Formats the volumes' copies as a table, followed by a line for each problem."""
    listed = [copy for copy in homes.scan.all_copies if _is_listed(copy)]
    services = _services_by_place(homes)
    backups = {backup.volume: _describe_backup(backup) for backup in copied}
    leftovers = [*unfinished, *archives]

    rows = [_copy_row(copy, services, backups) for copy in listed]
    rows += _missing_volume_rows(listed, services, backups)
    rows += _unused_backup_rows(rows, backups)
    rows += [_leftover_row(leftover) for leftover in leftovers]

    lines = ["The lab has no volume."]
    if rows:
        lines = table([COLUMNS, *sorted(rows)], wide=wide, splits_words=False)
    lines += _phone_problems(homes.scan)
    lines += _volume_problems(homes)
    set_aside = {(copy.name, copy.phone) for copy in listed if copy.name}
    set_aside -= {(copy.kept.name, copy.kept.phone) for copy in of_updates}
    lines += sorted(stores.kept_as(name, phone) for name, phone in set_aside)
    lines += update_copies.notes(of_updates)
    lines += [leftover.note() for leftover in leftovers]
    return "\n".join(lines)


def _is_listed(copy: Copy) -> bool:
    return copy.is_on_phone and not _ANONYMOUS.fullmatch(copy.volume)


def _services_by_place(homes: Homes) -> _ServicesByPlace:
    services: _ServicesByPlace = {}
    for group in homes.groups:
        for volume, verdict in choosing.verdicts_of(group, homes.scan).items():
            for phone in verdict.homes or ["-"]:
                services[volume, phone] = group.users
    return services


def _describe_backup(backup: backup_status.LastCopy) -> str:
    return f"{backup_status.ago(backup.made, time.time())} on {', '.join(backup.places) or '-'}"


def _backup_of(volume: str, phone: str, backups: Mapping[str, str]) -> str:
    # If several phones back up a volume of this name, each backup is named VOLUME@PHONE.
    return backups.get(f"{volume}@{phone}") or backups.get(volume, "none")


def _copy_row(copy: Copy, services: _ServicesByPlace, backups: Mapping[str, str]) -> _Row:
    users = ", ".join(sorted(copy.users))
    if not users and copy.is_writable:
        users = services.get((copy.volume, copy.phone), "")
    return _Row(
        volume=copy.name or copy.volume,
        phone=copy.phone,
        size="-" if copy.size is None else format_size(copy.size),
        services=users or _NO_SERVICES,
        backup=_backup_of(copy.volume, copy.phone, backups) if users else "-",
        kept_as=copy.kind,
        last_write=f"{advice.age(copy)} ago" if copy.written else "-",
    )


def _missing_volume_rows(
    listed: Iterable[Copy], services: _ServicesByPlace, backups: Mapping[str, str]
) -> list[_Row]:
    """Returns a row for each volume that services need, but that no primary phone has shown."""
    shown = {(copy.volume, copy.phone) for copy in listed if copy.is_writable}
    return [
        _Row(volume=volume, phone=phone, services=users, backup=_backup_of(volume, phone, backups))
        for (volume, phone), users in services.items()
        if (volume, phone) not in shown
    ]


def _unused_backup_rows(rows: Iterable[_Row], backups: Mapping[str, str]) -> list[_Row]:
    """Returns a row for each scheduled backup of a volume that no service has any more."""
    in_use = {row.volume for row in rows if row.services != _NO_SERVICES}
    return [
        _Row(volume=name, backup=description, kept_as=Kind.SCHEDULED)
        for name, description in backups.items()
        if name.partition("@")[0] not in in_use
    ]


def _leftover_row(leftover: incomplete.IncompleteCopy | set_aside_files.Archive) -> _Row:
    return _Row(
        volume=leftover.name,
        phone=leftover.phone,
        size=format_size(leftover.size),
        kept_as=leftover.kind,
        last_write=backup_status.ago(leftover.written, time.time()),
    )


def _phone_problems(scan: VolumeScan) -> Iterator[str]:
    cannot_mount = [phone for phone, answer in scan.inventories.items() if answer.unmounted]
    for phone in (*scan.silent, *cannot_mount):
        yield f"{scan.why_silent(phone)}."
    for answer in scan.inventories.values():
        if answer.fault:
            yield f"{answer.fault}."


def _volume_problems(homes: Homes) -> Iterator[str]:
    """Yields the errors and warnings that `up` would give about the volumes' phones."""
    for group in homes.groups:
        yield from choosing.explain(group, homes.scan)
        try:
            (choice,) = choosing.choose([group], homes.scan)
        except HomeError as error:
            yield str(error)
        else:
            yield from choosing.notes(choice, homes.scan)
