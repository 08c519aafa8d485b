"""Chooses the home of each group, and refuses changes that part a service from its data. Pure."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from components.compose.identifiers import PHONE_LABEL
from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.project.hints import hint

from .locating import HomeError, VolumeScan, choose_hint, locate


@dataclass(frozen=True, kw_only=True)
class Choice:
    """``home`` is empty if no phone may run the group. ``found`` has :func:`locate`'s answer for
    each volume."""

    group: VolumeGroup
    home: Sequence[str]
    found: Mapping[str, Sequence[str]]


def choose(groups: Sequence[VolumeGroup], scan: VolumeScan) -> list[Choice]:
    """A choice for each group. Raises HomeError with a line for each group that needs the user."""
    choices: list[Choice] = []
    problems: list[str] = []
    taken = Counter[str]()

    def freedom(group: VolumeGroup) -> tuple[bool, int]:
        return not any(map(scan.holders, group.volumes)), len(_eligible_phones(group, scan.nodes))

    for group in sorted(groups, key=freedom):
        try:
            found = {volume: locate(volume, group, scan) for volume in sorted(group.volumes)}
            home = _phones_with_data(group, found, scan) or _best_phone(group, found, scan, taken)
        except HomeError as error:
            problems.append(str(error))
        else:
            taken.update(home)
            choices.append(Choice(group=group, home=home, found=found))
    if problems:
        raise HomeError("\n".join(problems))
    return choices


def separation_problem(group: VolumeGroup, phone: str, nodes: Mapping[str, Node]) -> str:
    """Why the group's services cannot stay on ``phone``, with the remedy; empty if they can."""
    if phone not in nodes:
        reason = f"the lab's file has no {phone}, so {group.users} would lose the data"
    elif not (reason := group.unmet_constraint(nodes[phone])):
        return ""
    if PHONE_LABEL in reason:
        reason += " (with routing: host, a service with ports also needs the first manager)"
    return (
        f"{phone} has {group.label}, but {reason}. Undo this change; or move the data with "
        f"`{_move_hint(group, nodes)}`, and then run `{hint('up')}`"
    )


def drain_warning(group: VolumeGroup, phone: str, nodes: Mapping[str, Node]) -> str:
    """What a drain of ``phone`` means for the group; empty if the phone is not drained."""
    if group.failover or phone not in nodes or nodes[phone].availability != "drain":
        return ""
    return (
        f"{group.users} will not run while {phone} is drained, because {phone} has {group.label}. "
        f"`{_move_hint(group, nodes)}` moves data and services"
    )


def notes(choice: Choice, scan: VolumeScan) -> Iterator[str]:
    """What the user must know about a choice."""
    group = choice.group
    if len(choice.home) > 1:
        yield (
            f"{' and '.join(choice.home)} each have their own {group.label} in use, so "
            f"{group.users} may run on all of them. To use one phone's data only, run "
            f"`{choose_hint(min(group.volumes))}`"
        )
    elif choice.home:
        (phone,) = choice.home
        if phone in scan.silent:
            yield f"{phone} has {group.label}, so {group.users} must wait. {scan.why_silent(phone)}"
        if line := drain_warning(group, phone, scan.nodes):
            yield line
    for volume, found in choice.found.items():
        left = [each for each in found if each not in choice.home and len(found) > 1]
        for other in sorted({*scan.others(volume, choice.home), *left}) if found else ():
            yield (
                f"{other} also has a volume {volume}, but the services use the one on "
                f"{', '.join(choice.home)}. If {other} has the right data, run "
                f"`{choose_hint(volume, other)}`"
            )


def _phones_with_data(
    group: VolumeGroup, found: Mapping[str, Sequence[str]], scan: VolumeScan
) -> list[str]:
    """The phones to which data ties the group. An empty volume ties nothing."""
    filled = {
        volume: phones
        for volume, phones in found.items()
        if any(one in scan.silent or not scan.holders(volume)[one].is_empty for one in phones)
    }
    if not filled:
        return []
    common = sorted(set[str].intersection(*(set(phones) for phones in filled.values())))
    if not common:
        places = ", ".join(f"{name} is on {phones[0]}" for name, phones in filled.items())
        raise HomeError(
            f"{group.users} must have all volumes on one phone, but {places}. Bring them together "
            f"with `{_move_hint(group, scan.nodes)}`"
        )
    if staying := [phone for phone in common if not separation_problem(group, phone, scan.nodes)]:
        return staying
    raise HomeError(separation_problem(group, common[0], scan.nodes))


def _best_phone(
    group: VolumeGroup,
    found: Mapping[str, Sequence[str]],
    scan: VolumeScan,
    taken: Mapping[str, int],
) -> list[str]:
    """The phone with most room, if there is no earlier home. Each group in ``taken`` counts against
    its phone, because its services may not have started yet."""
    for volume, phones in found.items():
        earlier = [
            phone
            for phone in phones or scan.record.homes.get(volume, ())
            if phone in scan.inventories and not separation_problem(group, phone, scan.nodes)
        ]
        if earlier:
            return earlier if phones else earlier[:1]
    free = {
        phone: scan.inventories[phone]
        for phone in _eligible_phones(group, scan.nodes)
        if phone in scan.inventories
    }
    most_disk = max([1, *(each.free_disk_mb for each in free.values())])
    most_memory = max([1, *(each.free_memory_mb for each in free.values())])

    def room(phone: str) -> float:
        own = free[phone]
        scarcest = min(own.free_disk_mb / most_disk, own.free_memory_mb / most_memory)
        return scarcest / (1 + taken[phone])

    return [max(free, key=room)] if free else []


def _eligible_phones(group: VolumeGroup, nodes: Mapping[str, Node]) -> list[str]:
    return [
        name
        for name, node in nodes.items()
        if node.availability == "active" and not group.unmet_constraint(node)
    ]


def _move_hint(group: VolumeGroup, nodes: Mapping[str, Node]) -> str:
    phone = next(iter(_eligible_phones(group, nodes)), "<phone>")
    return hint("move", volume=min(group.volumes), phone=phone)
