"""Lists each copy of each volume of a lab, with its phone, size, age and services."""

import re
import time
from collections.abc import Iterable

from cloudlet.operations.labs import DeployedLab
from cloudlet.toolchain.tables import table
from components.project.sizes import format_size
from components.volumes import advice, choosing, inventory, standby, stores
from components.volumes.locating import Copy, HomeError, Kind

from . import copies, incomplete, set_aside_files, standbys
from .homes import Homes, find_homes

COLUMNS = ("volume", "phone", "size", "services", "copies", "kept as", "last write")
_ANONYMOUS = re.compile("[0-9a-f]{64}")


def listing(lab: DeployedLab) -> str:
    """Returns the output of `cloudlet volumes`."""
    homes = find_homes(lab, measured=inventory.ALL)
    copied = copies.newest(copies.collect_reports(lab), lab.hosts) if lab.configured.backup else []
    archives = set_aside_files.find(homes.answering)
    text = report(homes, copied, incomplete.find(homes.answering), archives)
    if not lab.configured.backup and homes.groups:
        text += "\nThe phones make no backups, because the lab's file has no cloudlet:backup."
    if lab.configured.stores:
        protected = standby.ask(homes.answering, lab.configured.stores)
        lines = [problem.message for problem in standbys.problems(protected)]
        text += "\n\n" + "\n".join([*standbys.report(protected), *lines])
    return text


def report(
    homes: Homes,
    copied: Iterable[copies.LastCopy],
    unfinished: Iterable[incomplete.IncompleteCopy] = (),
    archives: Iterable[set_aside_files.Archive] = (),
) -> str:
    """Formats the volumes' copies as a table, followed by a line for each problem."""
    scan = homes.scan
    listed = [
        it for it in scan.all_copies if it.is_on_phone and not _ANONYMOUS.fullmatch(it.volume)
    ]
    unread = [*scan.silent, *(phone for phone, own in scan.inventories.items() if own.unmounted)]
    notes = [f"{scan.why_silent(phone)}." for phone in unread]
    notes += [f"{own.fault}." for own in scan.inventories.values() if own.fault]
    # The services by volume and primary phone, including those that are not running.
    services: dict[tuple[str, str], str] = {}
    for group in homes.groups:
        for volume, verdict in choosing.verdicts_of(group, scan).items():
            services |= {(volume, phone): group.users for phone in verdict.homes or ["-"]}
        notes += choosing.explain(group, scan)
        try:
            notes += choosing.notes(choosing.choose([group], scan)[0], scan)
        except HomeError as error:
            notes.append(str(error))
    scheduled = {
        each.volume: f"{copies.ago(each.made, time.time())} on {', '.join(each.places) or '-'}"
        for each in copied
    }

    def copies_of(volume: str, phone: str) -> str:
        return scheduled.get(f"{volume}@{phone}") or scheduled.get(volume, "none")

    def row(copy: Copy) -> tuple[str, ...]:
        place = (copy.volume, copy.phone)
        users = ", ".join(sorted(copy.users)) or (copy.is_writable and services.get(place))
        return (
            copy.name or copy.volume,
            copy.phone,
            "-" if copy.size is None else format_size(copy.size),
            users or "none",
            copies_of(*place) if users else "-",
            copy.kind,
            f"{advice.age(copy)} ago" if copy.written else "-",
        )

    rows = [*map(row, listed)]
    shown = {(copy.volume, copy.phone) for copy in listed if copy.is_writable}
    rows += [
        (*place, "-", users, copies_of(*place), "-", "-")
        for place, users in services.items()
        if place not in shown
    ]
    # The scheduled backups of a volume that no service has any more.
    in_use = {name for name, _, _, users, *_ in rows if users != "none"}
    rows += [
        (name, "-", "-", "none", words, Kind.SCHEDULED, "-")
        for name, words in scheduled.items()
        if name.partition("@")[0] not in in_use
    ]
    notes += sorted(stores.kept_as(copy.name, copy.phone) for copy in listed if copy.name)
    for each in (*unfinished, *archives):
        size, age = format_size(each.size), copies.ago(each.written, time.time())
        rows.append((each.name, each.phone, size, "none", "-", each.kind, age))
        notes.append(each.note())
    lines = table([COLUMNS, *sorted(rows)]) if rows else ["The lab has no volume."]
    return "\n".join([*lines, *notes])
