"""Finds a stack's volumes, backs them up before an update, and restores them in a rollback."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, replace

from components.base.polling import Deadline, poll
from components.base.sizes import format_size
from components.images.versions.update_record import Update
from components.placement.constraints import Node
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.parallel import query_reachable
from components.remote.ssh import Host, PhoneError
from components.services.specs.docker_spec import stack_of
from components.storage.failover import standby, stores
from components.storage.failover.program.lineage import Generation
from components.storage.volumes import anonymous_volumes, in_swarm, inventory, on_phones, replacing
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.replacing import SPARE_MB, VolumeReplacement
from components.storage.volumes.scan_model import Copy, StoredHomes, VolumeScan

from . import elsewhere, folders, services
from .coverage import Coverage
from .folders import SCRIPT
from .steps import (
    DataLocations,
    Purpose,
    ScheduledCopy,
    UpdateError,
    copy_name,
    purpose_of_new_data,
    sources,
)

# After a power cut, a primary phone mounts its failover store within this time.
MOUNT_TIMEOUT_SECONDS = 60.0
# A phone that has just got its first snapshot becomes the standby within this time.
PAIRING_TIMEOUT_SECONDS = 30.0
_LINKED = "linked"
_KB = 1024
_SPARE = SPARE_MB * 1024 * _KB


@dataclass(frozen=True, kw_only=True)
class KeptCopy:
    """A copy of a volume that an update of ``stack`` has made."""

    name: str
    phone: str
    purpose: str
    stack: str
    scheduled: ScheduledCopy | None = None


def locate(
    hosts: Mapping[str, Host],
    manager: Callable[[], AbstractContextManager[Engine]],
    volumes: Collection[str],
) -> DataLocations:
    """Finds the phones that store these volumes and their pre-update backups. Raises UpdateError if
    a volume's phone is offline."""
    if not volumes:
        return DataLocations(homes={})
    closed, bound = "", [*filter(folders.is_folder, volumes)]
    volumes = [name for name in volumes if name not in bound]
    for _ in poll(MOUNT_TIMEOUT_SECONDS, every=2):
        with manager() as client:
            labelled, down = in_swarm.homes(client), in_swarm.phones_down(client) & hosts.keys()
        # The stack may be stopped, and each phone that is down would cost a timeout.
        asked = {name: host for name, host in hosts.items() if name not in down}
        scan = inventory.scan_hosts(asked)
        nodes = {**scan.nodes, **{name: Node(name=name, role="worker") for name in down}}
        scan = replace(scan, nodes=nodes, silent=[*scan.silent, *sorted(down)])
        scan = replace(scan, stored=_claims(labelled, scan))
        scan = inventory.with_needed_ages(scan, asked, [decide(name, scan) for name in volumes])
        places, closed = _places(scan, volumes)
        if not closed:
            copies = (copy for copy in scan.all_copies if copy.volume in volumes)
            return replace(
                places,
                homes={**places.homes, **folders.homes(asked, bound)},
                scheduled=scheduled_among(hosts, copies),
            )
    raise UpdateError(f"{closed}; `{hint('status')}` has the reason")


def scheduled_among(hosts: Mapping[str, Host], copies: Iterable[Copy]) -> dict[str, ScheduledCopy]:
    """Returns those of the set-aside copies whose files are in a scheduled backup, by name. Raises
    PhoneError."""
    empty = {(copy.name, copy.phone) for copy in copies if copy.name and copy.is_empty}
    return {
        kept.name: kept.scheduled
        for phone in {phone for _, phone in empty}
        for kept in _kept_on(hosts[phone])
        if kept.scheduled and (kept.name, phone) in empty
    }


def _claims(labelled: Mapping[str, Sequence[str]], scan: VolumeScan) -> StoredHomes:
    """Returns the nodes' labels in the place of Pulumi's state, from which `up` has set them."""
    generations: dict[str, Generation] = {}
    for volume, phones in labelled.items():
        copies = scan.holders(volume)
        at_home = [copies[phone].generation for phone in phones if phone in copies]
        generations[volume] = max(at_home, default=scan.generation(volume))
    return StoredHomes(homes=labelled, generations=generations)


def _places(scan: VolumeScan, volumes: Collection[str]) -> tuple[DataLocations, str]:
    """Returns which phones store the volumes, and an error text if a volume has failover and the
    btrfs disk image that holds it is not mounted."""
    serving: dict[str, str] = {}
    in_stores: list[str] = []
    closed = ""
    for volume in volumes:
        verdict = decide(volume, scan)
        if verdict.outcome is DataState.NEW:
            continue
        if verdict.outcome is DataState.WAITS:
            raise UpdateError(
                f"{volume} is on {verdict.homes[0]}. {scan.why_silent(*verdict.homes)}"
            )
        best = verdict.best
        if verdict.outcome is not DataState.SERVES or not best or len(verdict.homes) > 1:
            raise UpdateError(
                f"{volume} does not have one primary phone; `{hint('volumes')}` lists its copies"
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


def find(
    hosts: Mapping[str, Host],
    manager: Callable[[], AbstractContextManager[Engine]],
    coverage: Coverage,
) -> DataLocations:
    """Finds the stack's volumes and folders that get a backup. Raises PhoneError or UpdateError."""
    bound: list[str] = []
    if coverage.folders:
        with manager() as client:
            bound = folders.register(client, hosts, coverage)
    return locate(hosts, manager, [*coverage.volumes, *bound])


def plan_backup(
    hosts: Mapping[str, Host],
    manager: Callable[[], AbstractContextManager[Engine]],
    coverage: Coverage,
) -> tuple[list[str], list[str]]:
    """Returns the names of what :func:`find` finds, and those among them that need a scheduled
    backup for lack of room. Raises PhoneError or UpdateError if the stack cannot be safely stopped,
    or its data cannot be copied."""
    if coverage.lacking:
        raise UpdateError("; ".join(map(" ".join, coverage.lacking.items())))
    places = find(hosts, manager, coverage)
    if not places.homes:
        return [], []
    check_stop(hosts, manager, coverage.stack, places.homes)
    return sorted(places.homes), _fit(hosts, coverage.stack, places, "the pre-update backup")


def check_stop(
    hosts: Mapping[str, Host],
    manager: Callable[[], AbstractContextManager[Engine]],
    stack: str,
    homes: Mapping[str, str],
) -> None:
    """Raises PhoneError if stopping the stack and the other users of its volumes would delete data
    that has no volume, or would leave a container running on them. ``homes`` has their phones."""
    if not homes:
        return
    with manager() as client:
        stopping = services.members(client, stack, homes)
        stacks = {stack_of(service["Spec"]) for service in stopping.values()}
        refuse_unnamed(client, hosts, stopping, stacks)
    on_phones.refuse_unmanaged(hosts, {volume: [home] for volume, home in homes.items()})


def refuse_unnamed(
    manager: Engine, hosts: Mapping[str, Host], names: Collection[str], stacks: Collection[str]
) -> None:
    """Raises PhoneError if one of these services has data in no named volume."""
    try:
        anonymous_volumes.refuse_stop(manager, hosts, names, stacks)
    except PhoneError as error:
        raise PhoneError(
            f"{error}\nDeploy that with the images that run now, and change them afterwards"
        ) from None


def _fit(hosts: Mapping[str, Host], stack: str, places: DataLocations, what: str) -> list[str]:
    """Returns the volumes that need a scheduled backup, so that the disks can hold a copy of the
    other data, and a rollback. Raises UpdateError if that is not enough."""
    needed, free, movable = Counter[str](), dict[str, int](), Counter[str]()
    stored, free_in_store = 0, 0
    for volume, home in places.homes.items():
        free[home] = _free_disk(hosts[home])
        size = int(_run(hosts[home], "needs", volume)) * _KB
        needed[home] += size
        if volume in places.in_stores:
            room = replacing.room(hosts[home], volume)
            # The rollback copies the new version's data out of the store, and the old data into it.
            needed[home] += room.used
            stored, free_in_store = stored + room.used, room.beside
        elif not folders.is_folder(volume):
            movable[volume] = size
    scheduled, obstacles = list[str](), dict[str, str]()
    for volume, size in movable.most_common():
        if needed[home := places.homes[volume]] + _SPARE <= free[home]:
            continue
        if reason := elsewhere.obstacle(hosts[home], volume):
            obstacles.setdefault(home, f". {volume} cannot be backed up elsewhere: {reason}")
        else:
            scheduled.append(volume)
            needed[home] -= size
    for home, size in needed.items():
        if size + _SPARE > free[home]:
            raise UpdateError(
                f"{home} has only {format_size(free[home])} free, but {what} of "
                f"{stack} needs {format_size(size + _SPARE)}; `{hint('volumes')}` lists old "
                f"copies that you may delete{obstacles.get(home, '')}"
            )
    if stored > free_in_store:
        raise UpdateError(
            f"stacks.{stack}.failoverSize: the store has only {format_size(free_in_store)} "
            f"free, but the rollback needs {format_size(stored)}; write a larger size, and run "
            f"`{hint('up')}`"
        )
    return sorted(scheduled)


def check_room_for_rollback(
    hosts: Mapping[str, Host], stack: str, update: Update, places: DataLocations
) -> None:
    """Raises UpdateError unless the newer files of the bind mounts fit, and NoRoomError unless the
    old data fits where hard links cannot bring it. Also checks the scheduled backups."""
    scheduled = {
        volume: places.scheduled[name]
        for volume in update.volumes
        if (name := copy_name(volume, update.began)) in places.scheduled
    }
    for volume, backup in scheduled.items():
        elsewhere.check(hosts[places.homes[volume]], volume, backup)
    bound = {name: home for name, home in places.homes.items() if folders.is_folder(name)}
    _fit(hosts, stack, DataLocations(homes=bound), "the copy of the newer files")
    replacing.check_room(
        [
            VolumeReplacement(
                volume=volume,
                stack=stack,
                host=hosts[places.homes[volume]],
                size=replacing.room(hosts[phone], copy_name(volume, update.began)).used,
            )
            for volume, phone in (sources(update, places) or {}).items()
            if volume not in scheduled
            if volume in places.in_stores or phone != places.homes[volume]
        ]
    )


def cancel_rollback(hosts: Mapping[str, Host], update: Update, places: DataLocations) -> bool:
    """Removes what an unfinished rollback has prepared, unless it may have replaced a volume's
    files. Returns whether it could. A rollback copies these files before it replaces them."""
    if places.in_stores and places.unreachable:
        return False
    has_failed = purpose_of_new_data(update) is Purpose.FAILED_UPDATE
    if has_failed and any(map(folders.is_folder, update.volumes)):
        # Such a folder is also replaced if its copy does not fit.
        return False
    copies = [
        (volume, name, hosts[phone])
        for volume in update.volumes
        for name in [copy_name(volume, update.undone)]
        for phone in places.holders.get(name, ())
    ]
    if any(folders.is_folder(volume) or name in places.scheduled for volume, name, _ in copies):
        return False
    for volume, name, host in copies:
        home = hosts[places.homes[volume]]
        # This also waits for a replacement that a killed run has begun on the phone.
        replacing.abandon(home, volume, lambda _: None)
        if on_phones.checksum(host, name) != on_phones.checksum(home, volume):
            return False
    for _, name, host in copies:
        drop(host, name)
    # A copy that was only begun has no holder.
    for volume, home in places.homes.items():
        drop(hosts[home], copy_name(volume, update.undone))
    return True


def prepare(host: Host, volume: str, name: str, stack: str, purpose: Purpose) -> None:
    """Begins :func:`keep` while the volume's services run."""
    _run(host, "prepare", volume, name, stack, purpose.value)


def keep(host: Host, volume: str, name: str, stack: str, purpose: Purpose) -> None:
    """Copies the volume into the backup volume ``name``. The phone makes no scheduled backup of a
    volume from its pre-update backup until :func:`end_trial`."""
    _run(host, "keep", volume, name, stack, purpose.value)


def keep_paused(host: Host, names: Mapping[str, str], stack: str) -> None:
    """Works like :func:`keep` for the pre-update backups ``names`` of volumes that are in use."""
    _run(host, "keep_paused", stack, *(word for pair in names.items() for word in pair))


def end_trial(host: Host, volumes: Collection[str]) -> None:
    """Lets the phone back these volumes up again, and at once if a rollback has replaced them."""
    _run(host, "end", *volumes)


def free_disk(host: Host, volumes: Collection[str]) -> None:
    """Makes room if a new version has filled the disk. Swarm's agent would miss the order to stop
    its tasks, and never ask for it again."""
    _run(host, "free", *volumes)


def lacks_room(host: Host, name: str) -> bool:
    """Returns whether the phone's disk lacks the room that an update leaves for the services, or
    the copy ``name`` was given up for lack of room."""
    return _free_disk(host) < _SPARE or _run(host, "lacks", name).strip() == "yes"


def _free_disk(host: Host) -> int:
    return int(_run(host, "room")) * _KB


def kept_copies(hosts: Mapping[str, Host]) -> list[KeptCopy]:
    """Returns the copies that updates have made, on the phones that answer."""
    return [copy for copies in query_reachable(_kept_on, hosts).values() for copy in copies]


def _kept_on(host: Host) -> list[KeptCopy]:
    lines = on_phones.run(host, SCRIPT, "kept").splitlines()
    return [
        KeptCopy(
            name=name,
            phone=host.name,
            purpose=purpose,
            stack=stack,
            scheduled=ScheduledCopy(maker=backup[0], time=backup[1]) if backup else None,
        )
        for name, purpose, stack, *backup in map(str.split, lines)
    ]


def kept_as(host: Host, name: str) -> str:
    """Returns a message that says how to get at the files of an update's copy."""
    with suppress(PhoneError):
        for copy in _kept_on(host):
            if copy.name == name and copy.scheduled:
                return elsewhere.describe(name, host.name, copy.scheduled)
    return stores.kept_as(name, host.name)


def rolled_back(volume: str, stack: str, home: Host, mark: str) -> VolumeReplacement:
    """Returns the replacement of a volume in the rollback with the Unix time ``mark``."""
    return VolumeReplacement(
        volume=volume,
        stack=stack,
        host=home,
        generation=on_phones.next_generation(),
        kept_as=copy_name(volume, int(mark)),
    )


def put_back(
    name: str, source: Host, target: VolumeReplacement, echo: Callable[[str], None]
) -> bool:
    """Replaces the target's files with those of the backup volume ``name``. The caller checks the
    disk space, and stops the services. Returns False if the volume shares the backup's files,
    because a failed migration has filled the disk."""
    printed: list[str] = []

    def stage() -> None:
        if source.name == target.host.name:
            printed.extend(_run(source, "back", name, target.volume, target.kept_as).split())
        else:
            replacing.stage_from(source, name, target)

    # No output here: the update lists the set-aside copies when it ends.
    replacing.replace([target], stage, lambda _: None)
    return _is_intact(source, printed, echo)


def put_folder_back(
    host: Host, name: str, folder: str, mark: str, echo: Callable[[str], None]
) -> bool:
    """Works like :func:`put_back` for a bind mount, in the rollback with the Unix time ``mark``.
    The folder may be a mount point, so its files are replaced one by one."""
    printed = _run(host, "overwrite", name, folder, copy_name(folder, int(mark)))
    return _is_intact(host, printed.split(), echo)


def _is_intact(host: Host, printed: Collection[str], echo: Callable[[str], None]) -> bool:
    for deleted in (word for word in printed if word != _LINKED):
        echo(f"{host.name} had no room to keep the copy {deleted}")
    return _LINKED not in printed


def mark(home: Host, volume: str, mark: str) -> None:
    """Leaves the rollback's time with the volume, for :func:`await_standby`."""
    _run(home, "mark", volume, mark)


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
            raise UpdateError(f"{home} no longer serves {stack}")
        if record.has_standby:
            alone.restart()
            if record.standby in now.reports:
                standby_marks = _run(hosts[record.standby], "marks", stack, *marks).split()
                if standby_marks == [*marks.values()]:
                    return
        elif alone.expired:
            return
    raise UpdateError(f"the standby of {stack} takes no snapshot; `{hint('status')}` says why")


def drop(host: Host, name: str) -> None:
    """Deletes an update's backup volume, even one that the phone is still writing."""
    _run(host, "drop", name)


def _run(host: Host, *arguments: str) -> str:
    return on_phones.run(host, SCRIPT, *arguments, seconds=on_phones.FILES_SECONDS)
