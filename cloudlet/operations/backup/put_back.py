"""Restores a volume from its earlier data in the volume ``NAME.moved-<time>``, which is kept."""

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import homes, in_place, open_updates, update_copies, volume_files
from cloudlet.operations.volumes.delete import named_copies
from components.base.sizes import format_size
from components.project.hints import option_hint
from components.remote.ssh import Host
from components.storage.volumes import advice, inventory, on_phones, replacing
from components.storage.volumes.decision import decide
from components.storage.volumes.replacing import NoRoomError, VolumeReplacement
from components.storage.volumes.scan_model import MOVED, Copy, VolumeScan

from . import volume_restore


def put_back(
    lab: DeployedLab, wanted: str, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Restores volumes from the copies of replaced data (``NAME.moved-<time>``) that ``wanted``
    names. If ``phone`` is given, uses only the copies on that phone.

    Raises:
        OperationError, PhoneError: there is no such copy, the user declined, or a step has failed.
    """
    names = wanted.replace(",", " ").split()
    lab_homes = homes.find_deployed_homes(lab)
    scan = inventory.with_ages(
        lab_homes.scan, lab_homes.hosts, {name.partition(MOVED)[0] for name in names}
    )
    chosen = choose(names, phone, scan)
    for copy in chosen.values():
        update_copies.refuse_scheduled(lab_homes.hosts, copy)
    open_updates.refuse_their_copies(lab, [copy.name for copy in chosen.values()])
    moves, at_home = volume_restore.plan_moves(lab, chosen, echo)
    targets = {volume: move.target for move in moves for volume in move.group.volumes}
    targets |= {volume: _serving_phone(chosen[volume], lab_homes) for volume in at_home}
    lines = [
        "This replaces the data in these volumes, and sets their present data aside:",
        *(
            f"- {volume} on {targets[volume]}: {advice.describe(copy)}, "
            f"{format_size(copy.size or 0)}"
            for volume, copy in chosen.items()
        ),
        *(line for move in moves for line in volume_restore.lines_for_others(move, chosen)),
        *_linked_warnings(at_home, lab_homes),
    ]
    confirm("\n".join(lines), yes=yes)

    def replacements(volumes: Collection[str]) -> list[VolumeReplacement]:
        return [
            VolumeReplacement(
                volume=volume,
                stack=on_phones.stack_of(lab_homes.hosts[copy.phone], copy.name),
                host=lab_homes.hosts[targets[volume]],
                # The listed size lacks the holes of sparse files, which a copy writes.
                size=replacing.room(lab_homes.hosts[copy.phone], copy.name).used,
            )
            for volume, copy in chosen.items()
            if volume in volumes
        ]

    try:
        for move in moves:
            planned = replacements(move.group.volumes)
            volume_restore.restore_and_move(
                move, planned, partial(_stage, planned, chosen, lab_homes.hosts), yes=yes
            )
        planned = replacements(at_home)
        in_place.replace_contents(
            lab, planned, partial(_stage, planned, chosen, lab_homes.hosts), echo, yes=yes
        )
    except NoRoomError as error:
        raise OperationError("\n".join([str(error), *_without_room(chosen, lab_homes)])) from None
    for volume, copy in chosen.items():
        echo(f"restored {volume} on {targets[volume]} from {copy.name}, which stays")


def choose(names: Sequence[str], phone: str, scan: VolumeScan) -> dict[str, Copy]:
    """Returns, by volume, the earlier data (``NAME.moved-<time>``) that ``names`` selects. Raises
    OperationError if the choice is ambiguous."""
    chosen: dict[str, Copy] = {}
    for name in names:
        if MOVED not in name:
            raise OperationError(
                f"VOLUMES: {name} is not a set-aside copy; restore it with a separate command"
            )
        copy, *others = named_copies(name, phone, scan)
        if others:
            raise OperationError(
                f"several phones have a copy {name}; name one, as in "
                f"{option_hint('phone', copy.phone, 'restore')}"
            )
        if chosen.setdefault(copy.volume, copy) != copy:
            raise OperationError(f"VOLUMES: there are two copies of {copy.volume}; name only one")
    return chosen


def _serving_phone(copy: Copy, lab_homes: homes.Homes) -> str:
    group = inventory.volumes_of(lab_homes.groups).get(copy.volume)
    verdict = decide(copy.volume, lab_homes.scan, group)
    phones = verdict.homes if group else [other.phone for other in verdict.copies if other.users]
    return phones[0] if len(phones) == 1 else copy.phone


def _linked_warnings(volumes: Collection[str], lab_homes: homes.Homes) -> list[str]:
    return [
        f"warning: {other} keeps its present data, which may not fit. To put its copy back, too, "
        "write both names"
        for group in lab_homes.groups
        if group.volumes.keys() & {*volumes}
        for other in sorted(group.volumes.keys() - {*volumes})
    ]


def _without_room(chosen: Mapping[str, Copy], lab_homes: homes.Homes) -> list[str]:
    return [
        f"`{advice.choose_hint(copy.name, copy.phone)}` needs no room, because it renames the copy"
        for group in lab_homes.groups
        for volume, copy in chosen.items()
        if volume in group.volumes and not group.failover
    ]


def _stage(
    replacements: Sequence[VolumeReplacement], chosen: Mapping[str, Copy], hosts: Mapping[str, Host]
) -> None:
    for replacement in replacements:
        copy = chosen[replacement.volume]
        if copy.phone == replacement.host.name:
            replacing.stage_copy(replacement.host, copy.name, replacement.volume)
        else:
            source = hosts[copy.phone]
            with volume_files.sending(source, copy.name, replacement, lambda _: None) as finish:
                finish()
