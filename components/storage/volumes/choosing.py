"""Chooses the phone for each set of volumes that must stay on one phone. Does no I/O.

It refuses configuration changes that would separate a service from its data.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose.identifiers import PHONE_LABEL
from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.project.hints import hint
from components.project.program_terms import lab_source

from . import advice, folder_choice
from .decision import DataState, VolumeVerdict, decide
from .scan_model import HomeError, Kind, VolumeScan


@dataclass(frozen=True, kw_only=True)
class Choice:
    """Where to store a group of volumes that must share a phone, and which copy of each to use.
    ``home`` lists the chosen phones; it is empty if none is eligible, or the user must decide."""

    group: VolumeGroup
    home: Sequence[str]
    verdicts: Mapping[str, VolumeVerdict]

    @property
    def needs_user(self) -> bool:
        return any(verdict.needs_user for verdict in self.verdicts.values())


def choose(groups: Sequence[VolumeGroup], scan: VolumeScan) -> list[Choice]:
    """Chooses one phone for each set of volumes. Raises HomeError with all config conflicts."""
    choices: list[Choice] = []
    problems: list[str] = []
    taken = Counter[str]()

    def freedom(group: VolumeGroup) -> tuple[bool, int]:
        return not any(map(scan.holders, group.volumes)), len(_eligible_phones(group, scan.nodes))

    for group in sorted(groups, key=freedom):
        choice = Choice(group=group, home=(), verdicts=verdicts_of(group, scan))
        phones_by_volume = {volume: verdict.homes for volume, verdict in choice.verdicts.items()}
        try:
            if not choice.needs_user:
                home = _phones_with_data(choice, scan) or best_phone(
                    group, phones_by_volume, scan, taken
                )
                choice = replace(choice, home=home)
        except HomeError as error:
            problems.append(str(error))
        taken.update(choice.home)
        choices.append(choice)
    if problems:
        raise HomeError("\n".join(problems))
    return choices


def verdicts_of(group: VolumeGroup, scan: VolumeScan) -> dict[str, VolumeVerdict]:
    """Decides which copy of its data to use for each volume in a group that must share a phone."""
    return {volume: decide(volume, scan, group) for volume in sorted(group.volumes)}


def explain(group: VolumeGroup, scan: VolumeScan) -> list[str]:
    """Returns error lines if the user must choose which copy to use of a volume in ``group``. The
    lines explain only one such volume, because the commands that they suggest fix them all."""
    verdicts = verdicts_of(group, scan).values()
    waiting = [verdict for verdict in verdicts if verdict.needs_user]
    if not waiting:
        return []
    first, *others = sorted(waiting, key=lambda verdict: verdict.best is None)
    blank = [phone for phone in _eligible_phones(group, scan.nodes) if phone in scan.inventories]
    homes = {phone for verdict in verdicts for phone in verdict.homes}
    blank.sort(key=lambda phone: (phone not in homes, phone not in first.lost_on))
    # A standby takes over all volumes of a stack, or none.
    protected = group.stack if group.failover and not homes else ""
    reason, *rest = advice.explain(first, scan, protected=protected, blank=blank, linked=others)
    if others:
        reason += f" This also affects {', '.join(verdict.volume for verdict in others)}."
    return [reason, *rest]


def separation_problem(group: VolumeGroup, phone: str, nodes: Mapping[str, Node]) -> str:
    """Explains why the services that use these volumes cannot stay on ``phone``; else empty."""
    if phone not in nodes:
        reason = f"{lab_source()} has no {phone}, so {group.users} would lose the data"
    elif not (reason := group.unmet_constraint(nodes[phone])):
        return ""
    if PHONE_LABEL in reason:
        reason += " (with routing: host, a service with ports also needs the first manager)"
    return (
        f"{phone} has {group.label}, but {reason}. Undo this change; or move the data with "
        f"`{_move_hint(group, nodes)}`, and then run `{hint('up')}`"
    )


def drain_warning(group: VolumeGroup, phone: str, nodes: Mapping[str, Node]) -> str:
    """Returns a warning if the volumes' services cannot run because ``phone`` is drained."""
    if group.failover or phone not in nodes or nodes[phone].availability != "drain":
        return ""
    return (
        f"{group.users} will not run while {phone} is drained, because {phone} has {group.label}. "
        f"`{_move_hint(group, nodes)}` moves data and services"
    )


def notes(choice: Choice, scan: VolumeScan) -> Iterator[str]:
    """Warns if a volume's phone is unreachable or drained, or other phones also have the volume."""
    group = choice.group
    if len(choice.home) > 1:
        yield (
            f"{' and '.join(choice.home)} each have their own {group.label} in use, so "
            f"{group.users} may run on all of them. To use one phone's data only, run "
            f"`{advice.choose_hint(min(group.volumes))}`"
        )
    elif choice.home:
        (phone,) = choice.home
        if phone in scan.silent:
            yield f"{phone} has {group.label}, so {group.users} must wait. {scan.why_silent(phone)}"
        if line := drain_warning(group, phone, scan.nodes):
            yield line
    for volume, verdict in choice.verdicts.items():
        if not verdict.homes:
            continue
        others = {
            copy.phone
            for copy in verdict.copies
            if copy.kind is Kind.PLAIN and copy.phone not in choice.home and not copy.is_empty
            if not copy.users or copy.phone in verdict.homes
        }
        for other in sorted(others):
            yield (
                f"{other} also has a volume {volume}, but the services use the one on "
                f"{', '.join(choice.home)}. If {other} has the right data, run "
                f"`{advice.choose_hint(volume, other)}`"
            )


def _phones_with_data(choice: Choice, scan: VolumeScan) -> list[str]:
    """Returns the phones that have all of the volumes' data, and suit their services. An empty
    volume does not count. Raises HomeError if there is data, but no such phone."""
    filled = [verdict for verdict in choice.verdicts.values() if _may_have_data(verdict)]
    if not filled:
        return []
    with_all_data = sorted(
        phone for phone in filled[0].homes if all(phone in verdict.homes for verdict in filled)
    )
    if not with_all_data:
        raise HomeError(_scattered_problem(choice, filled, scan.nodes))
    suitable = [
        phone for phone in with_all_data if not separation_problem(choice.group, phone, scan.nodes)
    ]
    if not suitable:
        raise HomeError(separation_problem(choice.group, with_all_data[0], scan.nodes))
    return suitable


def _may_have_data(verdict: VolumeVerdict) -> bool:
    """Returns whether the volume ties its services to its phone. A volume in a failover store does
    so even while it is empty."""
    if verdict.outcome is DataState.WAITS:
        return True
    at_home = [copy for copy in verdict.copies if copy.phone in verdict.homes]
    if any(copy.stack for copy in at_home):
        return True
    return any(copy.is_writable and not copy.is_empty for copy in at_home)


def _scattered_problem(
    choice: Choice, filled: Sequence[VolumeVerdict], nodes: Mapping[str, Node]
) -> str:
    """Explains how to bring together the ``filled`` volumes, which are on different phones."""
    places = ", ".join(f"{verdict.volume} is on {verdict.homes[0]}" for verdict in filled)
    plain = [verdict for verdict in filled if not _is_in_store(verdict)]
    target = ""
    # A failover store can move to a plain volume's phone, but not the reverse.
    if plain and any(_is_in_store(verdict) for verdict in choice.verdicts.values()):
        target = plain[0].homes[0]
    return (
        f"{choice.group.users} must have all volumes on one phone, but {places}. Bring them "
        f"together with `{_move_hint(choice.group, nodes, target)}`"
    )


def _is_in_store(verdict: VolumeVerdict) -> bool:
    return bool(verdict.best and verdict.best.stack)


def best_phone(
    group: VolumeGroup,
    phones_by_volume: Mapping[str, Sequence[str]],
    scan: VolumeScan,
    taken: Mapping[str, int],
) -> list[str]:
    """Returns the phones that last held the volumes in ``group``, or else the phone with the most
    free disk and memory, among those to which the services' other mounts tie them.
    ``phones_by_volume`` lists the phones that have each volume. ``taken``
    counts the sets of volumes just assigned to each phone, whose services may not run yet."""
    if group.failover:
        for copy in scan.in_stores(group.stack):
            if copy.is_open and not separation_problem(group, copy.phone, scan.nodes):
                return [copy.phone]
    for volume, phones in phones_by_volume.items():
        earlier = [
            phone
            for phone in phones or scan.stored.homes.get(volume, ())
            if phone in scan.inventories and not separation_problem(group, phone, scan.nodes)
        ]
        if earlier:
            return earlier if phones else earlier[:1]
    tied = folder_choice.phones_for(group, scan)
    eligible = _eligible_phones(group, scan.nodes)
    # A drained phone counts only if no other has the folders that the services write.
    if not folder_choice.written_folders(group) or {*tied} & {*eligible}:
        tied = [phone for phone in tied if phone in eligible]
    free = {
        phone: scan.inventories[phone] for phone in tied or eligible if phone in scan.inventories
    }
    most_disk = max([1, *(inventory.free_disk_mb for inventory in free.values())])
    most_memory = max([1, *(inventory.free_memory_mb for inventory in free.values())])

    def room(phone: str) -> float:
        inventory = free[phone]
        scarcest = min(inventory.free_disk_mb / most_disk, inventory.free_memory_mb / most_memory)
        return scarcest / (1 + taken[phone])

    return [max(free, key=room)] if free else []


def _eligible_phones(group: VolumeGroup, nodes: Mapping[str, Node]) -> list[str]:
    return [
        name
        for name, node in nodes.items()
        if node.availability == "active" and not group.unmet_constraint(node)
    ]


def _move_hint(group: VolumeGroup, nodes: Mapping[str, Node], phone: str = "") -> str:
    phone = phone or next(iter(_eligible_phones(group, nodes)), "<phone>")
    return hint("move", volume=min(group.volumes), phone=phone)
