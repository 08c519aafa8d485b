"""Restores volumes from a backup, onto blank phones or into a running lab."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from cloudlet.operations.backup import archive
from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from components.compose import Placement, storage
from components.placement.constraints import Node, candidates
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import Host, connect
from components.remote.swarm_api import any_manager, force_update, update_spec, wait_until
from components.services.waiting import progress_of
from components.volumes import advice, choosing, inventory, on_phones, stores
from components.volumes.decision import Outcome, decide
from components.volumes.locating import Copy, Kind, VolumeScan

from . import doubts, homes, mounted, volume_files
from .mounted import VolumeInventory
from .move import Move, choice_of

# A database on a slow phone first reads what was restored.
START_SECONDS = 300.0


@dataclass(frozen=True, kw_only=True)
class RestorePlan:
    """``places`` has the phone for each volume that comes back; ``left`` says why others do not.
    ``sealed`` has volume, stack and phone where the restored swarm would start with an empty
    volume."""

    places: tuple[tuple[BackupVolume, str], ...] = ()
    left: tuple[str, ...] = ()
    sealed: tuple[tuple[str, str, str], ...] = ()

    def lines(self) -> list[str]:
        """The plan as lines for the confirmation."""
        return [
            *(
                f"- {volume.name} on {phone} ({mounted.format_size(volume.size)})"
                for volume, phone in self.places
            ),
            *(f"- {reason}" for reason in self.left),
        ]


def scan_phones(
    lab: DeployedLab, backup: Backup, shown: Mapping[str, str], blank: Collection[str]
) -> VolumeScan:
    """What the phones have, beside the backup and its homes.

    ``shown`` has the host key of each phone that answers. The phones ``blank`` are not asked,
    because sshd counts failed logins. After `down`, Docker is stopped, but the volumes are there.
    """
    stored = homes.stored_outputs(backup.state)
    if not backup.volumes and not stored.get("homes"):
        return VolumeScan(nodes={}, inventories={})
    hosts = {name: lab.hosts[name].with_host_key(shown[name]) for name in shown.keys() - {*blank}}
    known = inventory.stored_homes(stored, {})
    # The state does not know that the phones have changed the home of a protected stack.
    saved = {
        volume.name: [volume.phone]
        for volume in backup.volumes
        if len(known.homes.get(volume.name, ())) == 1
    }
    known = replace(known, homes={**known.homes, **saved})
    scan = inventory.scan_hosts(hosts, known, needs_docker=False)
    made = int(backup.made.timestamp())
    scan = replace(
        inventory.with_blank_phones(scan, blank),
        nodes=_nodes(lab),
        silent=[*scan.silent, *(name for name in lab.hosts if name not in shown)],
        replaced=[name for name, key in shown.items() if lab.hosts[name].host_key not in ("", key)],
        archived=[
            Copy(volume=volume.name, phone=volume.phone, kind=Kind.BACKUP, written=made)
            for volume in backup.volumes
        ],
    )
    volumes = dict.fromkeys(volume.name for volume in backup.volumes)
    # Blank phones cannot read the scheduled copies, and that must not keep the backup away.
    return replace(doubts.complete(lab, scan, hosts, volumes), unreadable={})


def plan(lab: DeployedLab, backup: Backup, wanted: str, scan: VolumeScan) -> RestorePlan:
    """Where the volumes go when the swarm comes back, at first with ``backup.phone`` alone. A
    volume comes back only if the backup has its newest copy."""
    known = {volume.name: volume.stack for volume in backup.volumes}
    names = mounted.select_volumes(wanted, known) if known else set[str]()
    places: list[tuple[BackupVolume, str]] = []
    left: list[str] = []
    for volume in backup.volumes:
        if volume.name not in names:
            continue
        if reason := _why_not_restored(volume, scan):
            left.append(reason)
        elif phone := target_phone(lab, volume, backup.phone, scan.inventories):
            places.append((volume, phone))
        else:
            left.append(f"{volume.name} is not restored, because no phone that may have it answers")
    if places and lab.configured.backup:
        left.append(
            f"scheduled copies that no phone can read now may be newer; after `{hint('up')}`, "
            f"`{hint('restore', list=True)}` lists them"
        )
    filled = {(volume.name, phone) for volume, phone in places}
    sealed = [each for each in _labelled_without_data(backup, scan) if each[::2] not in filled]
    return RestorePlan(places=tuple(places), left=tuple(left), sealed=tuple(sealed))


def _why_not_restored(volume: BackupVolume, scan: VolumeScan) -> str:
    if volume.everywhere:
        is_held = volume.phone in scan.holders(volume.name)
        return f"{volume.name} stays as it is on {volume.phone}" if is_held else ""
    verdict = decide(volume.name, scan)
    best = verdict.best
    if verdict.outcome is Outcome.RESTORE and best and best.kind is Kind.BACKUP:
        return ""
    holders = sorted(scan.holders(volume.name))
    if verdict.outcome is Outcome.SERVES or (holders and not verdict.lost_on and not verdict.homes):
        return f"{volume.name} stays as it is on {', '.join(verdict.homes or holders)}"
    if best and best.kind is not Kind.BACKUP:
        return (
            f"{volume.name} is not restored, because {advice.describe(best)}, is newer; "
            f"`{hint('up')}` goes on with that one"
        )
    if volume.name not in scan.stored.homes:
        # An older lab has no homes, so its volume comes back on a phone that answers.
        return ""
    return f"{volume.name} is not restored, because no phone that may have it answers"


def _labelled_without_data(backup: Backup, scan: VolumeScan) -> Iterator[tuple[str, str, str]]:
    """Volume, stack and phone of each label in the backup's swarm whose phone lacks the volume.
    The other replaced phones, and those without a running Docker, are no members."""
    for group in doubts.groups_of(homes.stored_outputs(backup.state)):
        for volume in group.volumes:
            for phone in scan.stored.homes.get(volume, ()):
                found = scan.inventories.get(phone)
                is_member = found and not found.fault and phone not in scan.replaced
                if (is_member or phone == backup.phone) and phone not in scan.holders(volume):
                    yield volume, group.stack, phone


def _nodes(lab: DeployedLab) -> dict[str, Node]:
    return {
        name: Node(name=name, role=it.role, labels=it.labels, availability=it.availability)
        for name, it in lab.configured.phones.items()
    }


def target_phone(
    lab: DeployedLab, volume: BackupVolume, first: str, answering: Collection[str]
) -> str:
    """The phone on which Swarm will start the volume's service; empty if it does not answer.

    ``first`` is the phone that is alone in the swarm at first, and so gets all that may run there.
    """
    # The restored swarm has the volume's label on the phone that had the volume.
    has_home = storage.home_constraint(volume.name) in volume.constraints
    if volume.everywhere or (has_home and volume.phone in lab.hosts):
        return volume.phone if volume.phone in answering else ""
    nodes = [*_nodes(lab).values()]
    fitting = candidates(
        Placement(constraints=storage.strip_home_constraints(volume.constraints)), nodes
    )
    names = [node.name for node in (nodes if fitting is None else fitting)]
    there = [name for name in names if name in answering]
    return next((name for name in (first, volume.phone) if name in there), (*there, "")[0])


def restore_to_phones(
    hosts: Mapping[str, Host],
    file: Path,
    secret: str,
    wanted: RestorePlan,
    echo: Callable[[str], None],
) -> None:
    """Gives the phones their files, and sets older ones aside; Docker runs there already."""
    for volume, stack, phone in wanted.sealed:
        on_phones.run(hosts[phone], on_phones.HOME, "seal", volume, stack)
    _fill(hosts, file, secret, wanted.places, echo)


def _fill(
    hosts: Mapping[str, Host],
    file: Path,
    secret: str,
    places: Collection[tuple[BackupVolume, str]],
    echo: Callable[[str], None],
) -> None:
    generation = on_phones.next_generation()
    for volume, phone in places:
        if old := on_phones.retire(hosts[phone], volume.name, volume.stack):
            echo(stores.kept_as(old, phone))
    for volume, phone in _unpack_each(hosts, file, secret, places):
        if not volume.everywhere:
            # The files count only with their generation, so it comes first.
            claim = ("claim", volume.name, str(generation), "unpacked")
            on_phones.run(hosts[phone], on_phones.HOME, *claim)
        with connect(hosts[phone]) as session:
            volume_files.swap(session, volume.name)
            volume_files.clean(session, volume.name)
        echo(f"restored {volume.name} on {phone}: {mounted.format_size(volume.size)}")


def homeless(
    lab: DeployedLab, names: Collection[str], echo: Callable[[str], None]
) -> tuple[list[Move], set[str]]:
    """For a restore into a running lab: a move to a new home for each group of these volumes that
    has none, and the other volumes. Raises OperationError if a home cannot take the files now."""
    found = homes.find_deployed_homes(lab)
    moves: list[Move] = []
    for group in (group for group in found.groups if group.volumes.keys() & {*names}):
        verdicts = choosing.verdicts_of(group, found.scan)
        for volume, verdict in verdicts.items():
            if verdict.outcome is Outcome.WAITS:
                raise OperationError(
                    f"{volume} is on {verdict.homes[0]}. {found.scan.why_silent(*verdict.homes)}. "
                    f"If it is lost for good, take it out of the lab's file, and run `{hint('up')}`"
                )
            if verdict.homes and verdict.best and verdict.best.stack and not verdict.best.is_open:
                raise OperationError(
                    f"{verdict.homes[0]} does not serve {volume} just now; `{hint('status')}` has "
                    "the reason"
                )
        if all(verdict.homes for verdict in verdicts.values()):
            continue
        present = {volume: verdict.homes for volume, verdict in verdicts.items()}
        for target in choosing.best_phone(group, present, found.scan, Counter())[:1]:
            moves.append(Move(lab=lab, found=found, group=group, target=target, echo=echo))  # noqa: PERF401
    return moves, {*names} - {volume for move in moves for volume in move.group.volumes}


def settle(move: Move, names: Collection[str], fill: Callable[[], None]) -> None:
    """Lets ``fill`` put the volumes ``names`` on the move's target, and starts the services."""
    move.run(_others(move, names), fill)


def lines_for_others(move: Move, names: Collection[str]) -> list[str]:
    """What the group's volumes get that are not among ``names``."""
    kept = _others(move, names)
    return [
        f"- {volume}: {advice.describe(kept[volume]) if volume in kept else 'starts EMPTY'}"
        for volume in sorted(move.group.volumes.keys() - {*names})
    ]


def _others(move: Move, names: Collection[str]) -> dict[str, Copy]:
    chosen = choice_of(move.group, "", move.target, move.found.scan)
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
) -> None:
    """Replaces volumes of a lab that runs, after a question. Services restart with the old files.

    Raises:
        OperationError: a phone does not answer, or a service does not start with these files.
    """
    names = mounted.select_volumes(wanted, {volume.name: volume.stack for volume in backup.volumes})
    moves, at_home = homeless(lab, names, echo)
    found = mounted.find(lab)
    places = [
        (volume, phone)
        for volume in backup.volumes
        if volume.name in at_home
        for phone in _current_phones(lab, volume, found)
    ]

    def places_of(move: Move) -> list[tuple[BackupVolume, str]]:
        own = names & move.group.volumes.keys()
        return [(volume, move.target) for volume in backup.volumes if volume.name in own]

    everything = RestorePlan(places=(*places, *(it for move in moves for it in places_of(move))))
    if not everything.places:
        raise OperationError(f"{file} has no volume to restore")
    others = [line for move in moves for line in lines_for_others(move, names)]
    confirm(
        f"This replaces the data in these volumes by their data of {backup.day}. Newer data is "
        "lost:\n" + "\n".join([*everything.lines(), *others]),
        yes=yes,
    )
    for move in moves:
        settle(move, names, partial(_fill, move.found.hosts, file, secret, places_of(move), echo))
    unpacked = list(_unpack_each(lab.hosts, file, secret, places))
    for volume, phone in unpacked:
        with connect(lab.hosts[phone]) as session:
            volume_files.swap(session, volume.name)
    restart_services_of(lab, found, at_home, echo)
    for volume, phone in unpacked:
        with connect(lab.hosts[phone]) as session:
            volume_files.clean(session, volume.name)
        echo(f"restored {volume.name} on {phone}: {mounted.format_size(volume.size)}")


def _current_phones(lab: DeployedLab, volume: BackupVolume, found: VolumeInventory) -> list[str]:
    """Where a running lab has the volume, or would make it."""
    holders = [held.phone for held in found.held if held.volume.name == volume.name]
    if volume.everywhere:
        return [phone for phone in holders if phone == volume.phone]
    if holders:
        return holders
    answering = lab.hosts.keys() - found.silent.keys()
    if (used := found.used.get(volume.name)) and used.home:
        return [phone for phone in used.home if phone in answering]
    return [phone] if (phone := target_phone(lab, volume, volume.phone, answering)) else []


def _unpack_each(
    hosts: Mapping[str, Host], file: Path, secret: str, places: Iterable[tuple[BackupVolume, str]]
) -> Iterable[tuple[BackupVolume, str]]:
    """Each place, as soon as the volume's files are on its phone, beside the present ones."""
    waiting: list[tuple[BackupVolume, str]] = list(places)
    while waiting:
        # The file is read once for all volumes, and once more for those that go to more phones.
        now: dict[BackupVolume, str] = dict(reversed(waiting))
        for volume, pieces in archive.contents(file, secret, now):
            with connect(hosts[now[volume]]) as session:
                volume_files.unpack(session, volume, pieces)
            yield volume, now[volume]
        waiting = [place for place in waiting if place not in now.items()]


def restart_services_of(
    lab: DeployedLab, found: VolumeInventory, names: set[str], echo: Callable[[str], None]
) -> None:
    """Restarts the services that use these volumes, so that they see the restored files."""
    services = sorted(
        {it for name in names & found.used.keys() for it in found.used[name].services}
    )
    if not services:
        return
    with any_manager(lab.managers, lab.swarm_id) as manager:
        # A one-time service, such as a migration, must not change the restored data again.
        services = [it for it in services if not _has_ended(manager, it)]
        if not services:
            return
        # Listed after the swap, because a task may have started since the restore began.
        old = _live_tasks(manager, services).keys()
        for service in services:
            echo(f"restarting {service}")
            update_spec(manager, f"/services/{service}", force_update)

        def started() -> bool:
            tasks = _live_tasks(manager, services)
            running = Counter(
                task["ServiceID"] for task in tasks.values() if task["Status"]["State"] == "running"
            )
            return old.isdisjoint(tasks) and all(
                running[service["ID"]] >= service["ServiceStatus"]["DesiredTasks"]
                for service in manager.get("/services", status=True, filters={"name": services})
                if service["Spec"]["Name"] in services
            )

        if not wait_until(started, START_SECONDS, every=1):
            raise OperationError(
                f"the volumes are restored, but {', '.join(services)} did not start within "
                f"{START_SECONDS:.0f} s; `{hint('logs', service=services[0])}` says why"
            )


def _has_ended(manager: Engine, service: str) -> bool:
    progress = progress_of(manager, service)
    return progress.job or progress.given_up or 0 < progress.running == progress.ended


def _live_tasks(manager: Engine, services: Sequence[str]) -> dict[str, Any]:
    """Tasks that may have a volume open, by id. Swarm lists those of a dead phone for a day."""
    ready = {node["ID"] for node in manager.get("/nodes") if node["Status"]["State"] == "ready"}
    return {
        task["ID"]: task
        for task in manager.get("/tasks", filters={"service": services})
        if task["Status"]["State"] in ("ready", "starting", "running") and task["NodeID"] in ready
    }
