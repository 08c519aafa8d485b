"""Restores volumes from a backup, onto blank phones or into a running lab."""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from cloudlet.operations.backup import archive
from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.parallel import gather
from cloudlet.operations.prompts import confirm
from components.compose import Placement, storage
from components.placement.constraints import Node, candidates
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError, connect
from components.remote.swarm_api import any_manager, force_update, update_spec, wait_until
from components.services.waiting import progress_of
from components.volumes import on_phones

from . import inventory, volume_files
from .inventory import VolumeInventory

# A database on a slow phone first reads what was restored.
START_SECONDS = 300.0


@dataclass(frozen=True, kw_only=True)
class RestorePlan:
    """``places`` has the phone for each volume that comes back; ``left`` says why others do not."""

    places: tuple[tuple[BackupVolume, str], ...] = ()
    left: tuple[str, ...] = ()

    def lines(self) -> list[str]:
        """The plan as lines for the confirmation."""
        return [
            *(
                f"- {volume.name} on {phone} ({inventory.format_size(volume.size)})"
                for volume, phone in self.places
            ),
            *(f"- {reason}" for reason in self.left),
        ]


def plan(lab: DeployedLab, backup: Backup, wanted: str, answering: Collection[str]) -> RestorePlan:
    """Where the volumes go when the swarm comes back, at first with ``backup.phone`` alone.

    A volume that a phone still has is newer than the backup and stays.
    """
    known = {volume.name: volume.stack for volume in backup.volumes}
    names = inventory.select_volumes(wanted, known)
    there = _volumes_by_phone({name: lab.hosts[name] for name in answering})
    places: list[tuple[BackupVolume, str]] = []
    left: list[str] = []
    for volume in backup.volumes:
        if volume.name not in names:
            continue
        holders = [phone for phone, held in there.items() if volume.name in held]
        if volume.everywhere:
            holders = [phone for phone in holders if phone == volume.phone]
        if holders:
            left.append(f"{volume.name} stays as it is on {', '.join(holders)}")
        elif phone := target_phone(lab, volume, backup.phone, answering):
            places.append((volume, phone))
        else:
            left.append(f"{volume.name} is not restored, because no phone that may have it answers")
    return RestorePlan(places=tuple(places), left=tuple(left))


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
    nodes = [
        Node(name=name, role=phone.role, labels=phone.labels, availability=phone.availability)
        for name, phone in lab.configured.phones.items()
    ]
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
    places: Iterable[tuple[BackupVolume, str]],
    echo: Callable[[str], None],
) -> None:
    """Gives phones without these volumes their files; Docker runs there already."""
    generation = on_phones.next_generation()
    for volume, phone in _unpack_each(hosts, file, secret, places):
        with connect(hosts[phone]) as session:
            volume_files.swap(session, volume.name)
            volume_files.clean(session, volume.name)
        if not volume.everywhere:
            on_phones.claim(hosts[phone], volume.name, generation)
        echo(f"restored {volume.name} on {phone}: {inventory.format_size(volume.size)}")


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
    names = inventory.select_volumes(
        wanted, {volume.name: volume.stack for volume in backup.volumes}
    )
    found = inventory.find(lab)
    places = [
        (volume, phone)
        for volume in backup.volumes
        if volume.name in names
        for phone in _current_phones(lab, volume, found)
    ]
    if not places:
        raise OperationError(f"{file} has no volume to restore")
    confirm(
        f"This replaces the data in these volumes by their data of {backup.day}. Newer data is "
        "lost:\n" + "\n".join(RestorePlan(places=tuple(places)).lines()),
        yes=yes,
    )
    unpacked = list(_unpack_each(lab.hosts, file, secret, places))
    for volume, phone in unpacked:
        with connect(lab.hosts[phone]) as session:
            volume_files.swap(session, volume.name)
    restart_services_of(lab, found, names, echo)
    for volume, phone in unpacked:
        with connect(lab.hosts[phone]) as session:
            volume_files.clean(session, volume.name)
        echo(f"restored {volume.name} on {phone}: {inventory.format_size(volume.size)}")


def _volumes_by_phone(hosts: Mapping[str, Host]) -> dict[str, set[str]]:
    """The volumes on each phone; a phone without Docker or without our key has none of ours."""
    jobs = {name: partial(volume_files.list_volumes, host) for name, host in hosts.items()}
    answers = gather(jobs, inventory.SECONDS)
    return {name: held for name, held in answers.items() if not isinstance(held, PhoneError)}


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
