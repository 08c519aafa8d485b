"""Restores volumes from a backup, onto blank phones or into a running lab."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from cloudlet.operations.backup import archive
from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import Host, connect
from components.remote.swarm_api import any_manager, force_update, update_spec, wait_until
from components.services.waiting import progress_of
from components.volumes import advice, choosing, on_phones, stores
from components.volumes.decision import Outcome
from components.volumes.locating import Copy

from . import homes, mounted, volume_files
from .mounted import VolumeInventory
from .move import choice_of
from .restore_plan import RestorePlan, target_phone
from .transfer import Move

# A database on a slow phone first reads what was restored.
START_SECONDS = 300.0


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
            # Write the generation before the swap. Without it, the restored files would not count
            # as the newest copy.
            claim = ("claim", volume.name, str(generation), "unpacked")
            on_phones.run(hosts[phone], on_phones.HOME, *claim)
        with connect(hosts[phone]) as session:
            volume_files.swap(session, volume.name)
            volume_files.clean(session, volume.name)
        echo(f"restored {volume.name} on {phone}: {mounted.format_size(volume.size)}")


def homeless(
    lab: DeployedLab, names: Collection[str], echo: Callable[[str], None]
) -> tuple[list[Move], set[str]]:
    """Plans a restore into a running lab. Returns a move to a new home for each group of these
    volumes that has no home, and the other volumes. Raises OperationError if a home cannot take the
    files now."""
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
    notes: Sequence[str] = (),
) -> None:
    """Replaces volumes of a lab that runs, after a question that ends with ``notes``. Services
    restart with the old files.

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
        "lost:\n" + "\n".join([*everything.lines(), *others, *notes]),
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
