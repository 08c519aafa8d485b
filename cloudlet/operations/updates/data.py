"""Finds a stack's volumes, backs them up before an update, and restores them in a rollback."""

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import conflicts, homes, volume_files
from cloudlet.operations.volumes.mounted import MountedVolume
from components.compose import StackSpec, storage
from components.images.update_record import Update
from components.project.hints import hint
from components.project.polling import Deadline, poll
from components.project.sizes import format_size
from components.remote.ssh import Host
from components.volumes import choosing, inventory, on_phones, replacing, standby
from components.volumes.decision import DataState, decide
from components.volumes.replacing import SPARE_MB, VolumeReplacement

from .steps import DataLocations, copy_name, sources

SCRIPT = "volume_update.sh"
# After a power cut, a primary phone mounts its failover store within this time.
MOUNT_TIMEOUT_SECONDS = 60.0
# A phone that has just got its first snapshot becomes the standby within this time.
PAIRING_TIMEOUT_SECONDS = 30.0
_SPARE = SPARE_MB * 1024 * 1024


def written_data(stack: str, specs: Mapping[str, StackSpec]) -> tuple[list[str], list[str]]:
    """Returns two lists of the volumes and host paths that the Swarm stack may write: those that a
    rollback restores, and those that it skips: not tied to a phone, or shared with other stacks."""
    own_services = specs[stack].services.values()
    others = [
        service for name in specs if name != stack for service in specs[name].services.values()
    ]
    written = {
        mount.source
        for service in own_services
        for mount in service.mounts
        if not mount.read_only and mount.source
        if storage.is_local_data(mount)
        or storage.is_remote(mount.volume_driver, mount.volume_driver_options)
    }
    # A service that is not pinned may have a different volume of this name on each phone.
    unpinned = {
        mount.source
        for one in own_services
        for mount in one.mounts
        if mount.source not in one.pinned_volumes
    }
    shared = {mount.source for service in others for mount in service.mounts}
    return sorted(written - unpinned - shared), sorted(written & (unpinned | shared))


def locate(lab: DeployedLab, volumes: Collection[str]) -> DataLocations:
    """Finds the phones that store these volumes and their pre-update backups. Raises OperationError
    if a volume's phone is offline."""
    if not volumes:
        return DataLocations(homes={})
    closed = ""
    for _ in poll(MOUNT_TIMEOUT_SECONDS, every=2):
        places, closed = _places(homes.find_deployed_homes(lab), volumes)
        if not closed:
            return places
    raise OperationError(f"{closed}; `{hint('status')}` has the reason")


def _places(lab_homes: homes.Homes, volumes: Collection[str]) -> tuple[DataLocations, str]:
    """Returns which phones store the volumes, and an error text if a volume has failover and the
    btrfs disk image that holds it is not mounted."""
    scan, groups = lab_homes.scan, inventory.volumes_of(lab_homes.groups)
    serving: dict[str, str] = {}
    in_stores: list[str] = []
    closed = ""
    for volume in volumes:
        group = groups.get(volume)
        verdict = decide(volume, scan, group)
        if verdict.outcome is DataState.NEW:
            continue
        if verdict.outcome is DataState.WAITS:
            raise OperationError(conflicts.why_waiting(verdict, scan))
        if group and (lines := choosing.explain(group, scan)):
            raise OperationError("\n".join(lines))
        best = verdict.best
        if verdict.outcome is not DataState.SERVES or not best or len(verdict.homes) > 1:
            raise OperationError(
                f"{volume} does not have one primary phone; `{hint('up')}` has the next steps"
            )
        serving[volume] = best.phone
        if best.stack or verdict.record.is_on:
            in_stores.append(volume)
            closed = closed if best.is_open else f"{best.phone} is not serving {volume}"
    holders: dict[str, list[str]] = {}
    for copy in (copy for copy in scan.all_copies if copy.name):
        holders.setdefault(copy.name, []).append(copy.phone)
    errors = {phone: scan.why_silent(phone) for phone in scan.silent if phone in scan.nodes}
    return DataLocations(
        homes=serving, holders=holders, unreachable=errors, in_stores=in_stores
    ), closed


def check_room(lab: DeployedLab, stack: str, places: DataLocations) -> None:
    """Raises OperationError unless the disks can hold pre-update backups and a rollback."""
    needed, free = Counter[str](), dict[str, int]()
    stored, free_in_store = 0, 0
    for volume, home in places.homes.items():
        room = replacing.room(lab.hosts[home], volume)
        size, free[home] = room.used, room.disk
        needed[home] += size
        if volume in places.in_stores:
            # The rollback copies the new version's data out of the store, and the old data into it.
            needed[home] += size
            stored, free_in_store = stored + size, room.beside
    for home, size in needed.items():
        if size + _SPARE > free[home]:
            raise OperationError(
                f"{home} has only {format_size(free[home])} free, but the pre-update backup of "
                f"{stack} needs {format_size(size + _SPARE)}; `{hint('volumes')}` lists old "
                "copies that you may delete. To update without a backup on the phone, run "
                f"`{hint('backup', volumes=stack)}`, write the new tags into the compose file, "
                f"and run `{hint('up')}`"
            )
    if stored > free_in_store:
        raise OperationError(
            f"stacks.{stack}.failoverSize: the store has only {format_size(free_in_store)} "
            f"free, but the rollback needs {format_size(stored)}; write a larger size, and "
            f"run `{hint('up')}`"
        )


def check_room_for_rollback(
    lab: DeployedLab, stack: str, update: Update, places: DataLocations
) -> None:
    """Raises NoRoomError unless the old data fits where hard links cannot bring it."""
    replacing.check_room(
        [
            VolumeReplacement(
                volume=volume,
                stack=stack,
                host=lab.hosts[places.homes[volume]],
                size=replacing.room(lab.hosts[phone], copy_name(volume, update.began)).used,
            )
            for volume, phone in (sources(update, places) or {}).items()
            if volume in places.in_stores or phone != places.homes[volume]
        ]
    )


def cancel_rollback(lab: DeployedLab, update: Update, places: DataLocations) -> bool:
    """Removes what an unfinished rollback has prepared, unless it may have replaced a volume's
    files. Returns whether it could. A rollback copies these files before it replaces them."""
    if places.in_stores and places.unreachable:
        return False
    copies = [
        (volume, name, lab.hosts[phone])
        for volume in update.volumes
        for name in [copy_name(volume, update.undone)]
        for phone in places.holders.get(name, ())
    ]
    for volume, name, host in copies:
        home = lab.hosts[places.homes[volume]]
        # This also waits for a replacement that a killed run has begun on the phone.
        replacing.abandon(home, volume, lambda _: None)
        if on_phones.checksum(host, name) != on_phones.checksum(home, volume):
            return False
    for _, name, host in copies:
        drop(host, name)
    return True


def keep(host: Host, volume: str, name: str, stack: str, *, link: bool) -> None:
    """Copies the volume into the backup volume ``name``; by hard links if ``link`` is true."""
    _run(host, "keep", volume, name, stack, *["link"] * link)


def put_back(name: str, source: Host, volume: MountedVolume, home: Host, mark: str) -> bool:
    """Replaces the volume's files on the phone ``home`` with those of the backup volume ``name``.
    The old files are kept in a volume named after ``mark``, the rollback's Unix time. The caller
    checks the disk space, and stops the services. Returns False if it had to use hard links."""
    target = VolumeReplacement(
        volume=volume.name,
        stack=volume.stack,
        host=home,
        generation=on_phones.next_generation(),
        kept_as=copy_name(volume.name, int(mark)),
    )
    link = False
    if source.name == home.name:
        # A failed migration may have filled the disk, and the old version needs room, too.
        room = replacing.room(home, name)
        link = room.disk < 2 * room.used + _SPARE
        stage = partial(replacing.stage_copy, home, name, volume.name, link=link)
    else:
        stage = partial(volume_files.stage_from, source, name, target)
    # No output here: the update lists the set-aside copies when it ends.
    replacing.replace([target], stage, lambda _: None)
    _run(home, "mark", volume.name, mark)
    return not link


def await_standby(
    hosts: Mapping[str, Host],
    stack: str,
    home: str,
    marks: Mapping[str, str],
    echo: Callable[[str], None],
) -> None:
    """Waits until the phone ``home`` has replicated the stack's rolled-back volumes to its standby
    phone for failover, if it has one. ``marks`` maps each volume to the time of its rollback."""
    echo(f"waiting until the standby of {stack} has the old data, too")
    alone = Deadline(PAIRING_TIMEOUT_SECONDS)
    for _ in poll(on_phones.FILES_SECONDS, every=2):
        now = standby.ask(hosts, [stack])[stack]
        record = now.record
        if record.home != home or home not in now.reports:
            raise OperationError(f"{home} no longer serves {stack}")
        if record.has_standby:
            alone.restart()
            if record.standby in now.reports:
                standby_marks = _run(hosts[record.standby], "marks", stack, *marks).split()
                if standby_marks == [*marks.values()]:
                    return
        elif alone.expired:
            return
    raise OperationError(f"the standby of {stack} takes no snapshot; `{hint('status')}` says why")


def drop(host: Host, name: str) -> None:
    """Deletes an update's backup volume, even one that the phone is still writing."""
    _run(host, "drop", name)


def _run(host: Host, *arguments: str) -> str:
    return on_phones.run(host, SCRIPT, *arguments, seconds=on_phones.FILES_SECONDS)
