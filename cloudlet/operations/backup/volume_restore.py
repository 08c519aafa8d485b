"""Restores volumes from a backup, onto new phones or into a running lab."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import datetime
from functools import partial
from pathlib import Path

from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import (
    conflicts,
    homes,
    in_place,
    mounted,
    open_updates,
    running_images,
    volume_files,
)
from cloudlet.operations.volumes.mounted import VolumeInventory
from cloudlet.operations.volumes.move import choice_of
from cloudlet.operations.volumes.transfer import Move
from components.base.sizes import format_size
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.ssh import Host
from components.storage.backups import backup_lineage
from components.storage.volumes import advice, choosing, on_phones, replacing
from components.storage.volumes.decision import DataState
from components.storage.volumes.replacing import VolumeReplacement
from components.storage.volumes.scan_model import Copy

from .restore_plan import RestorePlan, target_phone

# A volume of the backup, and the phone that gets it.
_Place = tuple[BackupVolume, str]


def restore_to_phones(
    hosts: Mapping[str, Host],
    file: Path,
    secret: str,
    wanted: RestorePlan,
    made: datetime,
    echo: Callable[[str], None],
) -> None:
    """Restores the planned volumes; the phones keep the old data, too. Docker must be running."""
    for volume, stack, phone in wanted.sealed:
        on_phones.run(hosts[phone], on_phones.HOME, "seal", volume, stack)
    stage = partial(_stage_lost, hosts, file, secret, wanted.places, made)
    generation = on_phones.next_generation()
    replacing.replace(_replacements(hosts, wanted.places, generation), stage, echo)
    _report(wanted.places, echo)


def _replacements(
    hosts: Mapping[str, Host], places: Iterable[_Place], generation: int = 0
) -> list[VolumeReplacement]:
    return [
        VolumeReplacement(
            volume=volume.name,
            stack=volume.stack,
            host=hosts[phone],
            size=volume.size,
            generation=0 if volume.everywhere else generation,
        )
        for volume, phone in places
    ]


def _report(places: Iterable[_Place], echo: Callable[[str], None]) -> None:
    for volume, phone in places:
        echo(f"restored {volume.name} on {phone}: {format_size(volume.size)}")


def plan_moves(
    lab: DeployedLab, names: Collection[str], echo: Callable[[str], None]
) -> tuple[list[Move], dict[str, list[str]]]:
    """Plans a restore of the volumes ``names`` into a running lab. Returns a list and a dict. The
    list has a ``Move`` for each group of volumes that must share a phone but is not assigned to one
    yet. The dict has the assigned phones of each remaining volume. Raises OperationError if an
    assigned phone cannot receive files now."""
    lab_homes = homes.find_deployed_homes(lab)
    moves: list[Move] = []
    serving: dict[str, list[str]] = {}
    usable = lab_homes.answering.keys() & lab_homes.scan.nodes.keys()
    for group in (group for group in lab_homes.groups if group.volumes.keys() & {*names}):
        verdicts = choosing.verdicts_of(group, lab_homes.scan)
        for volume, verdict in verdicts.items():
            if verdict.outcome is DataState.WAITS:
                raise OperationError(
                    f"{conflicts.why_waiting(verdict, lab_homes.scan)}. If it is permanently lost, "
                    f"remove it from {lab_source()}, and run `{hint('up')}`"
                )
            if verdict.homes and verdict.best and verdict.best.stack and not verdict.best.is_open:
                raise OperationError(
                    f"{verdict.homes[0]} is not serving {volume}; `{hint('status')}` has the reason"
                )
        if all(verdict.homes for verdict in verdicts.values()):
            serving |= {key: sorted(usable & {*verdict.homes}) for key, verdict in verdicts.items()}
            continue
        present = {volume: verdict.homes for volume, verdict in verdicts.items()}
        for target in choosing.best_phone(group, present, lab_homes.scan, Counter())[:1]:
            moves.append(Move(lab=lab, lab_homes=lab_homes, group=group, target=target, echo=echo))  # noqa: PERF401
    moving = {volume for move in moves for volume in move.group.volumes}
    return moves, {name: serving.get(name, []) for name in names if name not in moving}


def restore_and_move(
    move: Move, restored: Sequence[VolumeReplacement], stage: Callable[[], None], *, yes: bool
) -> None:
    """Restores volumes on the phone ``move.target``, and starts their services there. The callback
    ``stage`` uploads the restored files to that phone."""

    def stage_and_check() -> None:
        stage()
        try:
            running_images.admit_staged(move.lab_homes, restored, yes=yes)
        except OperationError as error:
            start = advice.choose_hint(restored[0].volume, move.target)
            raise OperationError(
                f"{error}\nBefore a new version can start, `{start}` must put the volume on a phone"
            ) from None

    with homes.locked(move.lab, move.echo):
        open_updates.end(move.lab, move.group.volumes, move.echo)
        move.run(
            _others(move, [replacement.volume for replacement in restored]),
            restored,
            stage_and_check,
        )


def lines_for_others(move: Move, names: Collection[str]) -> list[str]:
    """Describes which data each moved volume will get, except the restored volumes in ``names``."""
    kept = _others(move, names)
    return [
        f"- {volume}: {advice.describe(kept[volume]) if volume in kept else 'starts EMPTY'}"
        for volume in sorted(move.group.volumes.keys() - {*names})
    ]


def _others(move: Move, names: Collection[str]) -> dict[str, Copy]:
    chosen = choice_of(move.group, "", move.target, move.lab_homes.scan)
    return {volume: copy for volume, copy in chosen.items() if volume not in names}


def replace_running(
    lab: DeployedLab,
    backup: Backup,
    file: Path,
    secret: str,
    wanted: str,
    echo: Callable[[str], None],
    *,
    yes: bool,
    notes: Sequence[str] = (),
) -> None:
    """Restores volumes of a running lab from a backup, and restarts their services. The
    confirmation prompt ends with ``notes``.

    Raises:
        OperationError: a phone is unreachable, or a service does not start with these files.
    """
    names = mounted.select_volumes(wanted, {volume.name: volume.stack for volume in backup.volumes})
    moves, at_home = plan_moves(lab, names, echo)
    staying, skipped = _present_places(lab, backup, at_home)
    moving = [place for move in moves for place in _places_after(move, backup, names)]
    plan = RestorePlan(places=(*staying, *moving))
    if not plan.places:
        raise OperationError("\n".join(skipped) or f"{file} has no volume to restore")

    moved_along = [line for move in moves for line in lines_for_others(move, names)]
    confirm(
        f"This replaces the data in these volumes by their data of {backup.day}. Newer data is "
        "set aside:\n" + "\n".join([*plan.lines(), *moved_along, *skipped, *notes]),
        yes=yes,
    )

    for move in moves:
        hosts, places = move.lab_homes.hosts, _places_after(move, backup, names)
        stage = partial(_stage_lost, hosts, file, secret, places, backup.made)
        restore_and_move(move, _replacements(hosts, places), stage, yes=yes)
    stage = partial(_stage, lab.hosts, file, secret, staying)
    in_place.replace_contents(lab, _replacements(lab.hosts, staying), stage, echo, yes=yes)
    _report(plan.places, echo)


def _present_places(
    lab: DeployedLab, backup: Backup, at_home: Mapping[str, Sequence[str]]
) -> tuple[list[_Place], list[str]]:
    """Returns the places of the volumes that need no move, and a line for each one whose phone
    does not answer. ``at_home`` comes from :func:`plan_moves`."""
    volumes = mounted.find(lab)
    places: list[_Place] = []
    skipped: list[str] = []
    for volume in backup.volumes:
        if volume.name not in at_home:
            continue
        phones = at_home[volume.name]
        if not phones:
            # The volume has no primary phone, like that of a global service.
            phones = _current_phones(lab, volume, volumes)
        if phones:
            places += [(volume, phone) for phone in phones]
        elif volume.phone in volumes.unreachable:
            skipped.append(_why_skipped(volume))
    return places, skipped


def _why_skipped(volume: BackupVolume) -> str:
    line = f"{volume.name} is not restored, because {volume.phone} does not answer; switch it on"
    if volume.everywhere:
        return line
    return f"{line}. If it is permanently lost, remove it from {lab_source()}"


def _places_after(move: Move, backup: Backup, names: Collection[str]) -> list[_Place]:
    """Returns the places of those volumes ``names`` that get their phone from this move."""
    return [
        (volume, move.target)
        for volume in backup.volumes
        if volume.name in names and volume.name in move.group.volumes
    ]


def _current_phones(lab: DeployedLab, volume: BackupVolume, volumes: VolumeInventory) -> list[str]:
    """Returns the phones on which a running lab has the volume, or would create it."""
    holders = [held.phone for held in volumes.held if held.volume.name == volume.name]
    if volume.everywhere:
        return [phone for phone in holders if phone == volume.phone]
    if holders:
        return holders
    answering = lab.hosts.keys() - volumes.unreachable.keys()
    if (used := volumes.used.get(volume.name)) and used.home:
        return [phone for phone in used.home if phone in answering]
    return [phone] if (phone := target_phone(lab, volume, volume.phone, answering)) else []


def _stage_lost(
    hosts: Mapping[str, Host], file: Path, secret: str, places: Sequence[_Place], made: datetime
) -> None:
    """Stages volumes that were lost. That is no rollback, so a newer scheduled backup counts."""
    _stage(hosts, file, secret, places)
    branch = on_phones.next_generation()
    for volume, phone in places:
        backup_lineage.begin(hosts[phone], volume.name, made.timestamp(), branch)


def _stage(hosts: Mapping[str, Host], file: Path, secret: str, places: Iterable[_Place]) -> None:
    waiting: list[_Place] = list(places)
    while waiting:
        # The file is read once for all volumes, and once more for those that go to more phones.
        now: dict[BackupVolume, str] = dict(reversed(waiting))
        targets = zip(now, _replacements(hosts, now.items()), strict=True)
        volume_files.stage_saved(file, secret, dict(targets))
        waiting = [place for place in waiting if place not in now.items()]
