"""Decides which volumes to restore, and on which phones, when a backup recreates a lost lab."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import conflicts, homes, mounted
from cloudlet.program.inputs import backup_args
from cloudlet.program.stack_files import nodes_of
from components.base.sizes import format_size
from components.compose import Placement, storage
from components.compose.identifiers import NAMESPACE_LABEL
from components.placement.constraints import candidates
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError
from components.storage.backups import scheduled_backups
from components.storage.failover.program.lineage import Timestamp
from components.storage.volumes import advice, inventory
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.scan_model import Copy, Kind, VolumeScan

from . import backup_dates


@dataclass(frozen=True, kw_only=True)
class RestorePlan:
    """Which volumes of a backup to restore. ``places`` pairs each with its target phone; ``left``
    has notes, such as why a volume is skipped. ``sealed`` lists, as (volume, stack, phone), those
    that Docker must be kept from mounting, because the restored swarm would otherwise start a
    service on them while they are still empty."""

    places: tuple[tuple[BackupVolume, str], ...] = ()
    left: tuple[str, ...] = ()
    sealed: tuple[tuple[str, str, str], ...] = ()

    def lines(self) -> list[str]:
        return [
            *(
                f"- {volume.name} on {phone} ({format_size(volume.size)})"
                for volume, phone in self.places
            ),
            *(f"- {reason}" for reason in self.left),
        ]


def scan_phones(
    lab: DeployedLab, backup: Backup, shown: Mapping[str, str], blank: Collection[str]
) -> VolumeScan:
    """Scans the phones for volumes, and adds the backup's volumes with the phones they came from.

    ``shown`` has each reachable phone's SSH host key. Skips the phones in ``blank``: they reject
    our SSH key, and sshd penalizes failed logins. Works without Docker, which `down` stops.
    """
    stored = homes.stored_outputs(backup.state)
    if not backup.volumes and not stored.get("homes"):
        return VolumeScan(nodes={}, inventories={})
    hosts = {name: lab.hosts[name].with_host_key(shown[name]) for name in shown.keys() - {*blank}}
    known = inventory.stored_homes(stored, {})
    # Pulumi's state may be stale after a failover, so the backup's phone takes precedence.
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
        nodes={node.name: node for node in nodes_of(lab.configured)},
        silent=[*scan.silent, *(name for name in lab.hosts if name not in shown)],
        replaced=[name for name, key in shown.items() if lab.hosts[name].host_key not in ("", key)],
        archived=[
            Copy(volume=volume.name, phone=volume.phone, kind=Kind.BACKUP, written=Timestamp(made))
            for volume in backup.volumes
        ],
    )
    volumes = dict.fromkeys(volume.name for volume in backup.volumes)
    # Blank phones cannot read the scheduled backups. The volumes' origins keep that question open.
    return replace(conflicts.complete(lab, scan, hosts, volumes), unreadable={})


def with_external_backups(
    lab: DeployedLab,
    scan: VolumeScan,
    reader: Host,
    volumes: Iterable[str],
    echo: Callable[[str], None],
) -> VolumeScan:
    """Gives the phone ``reader`` the backup settings, and adds the newest backups outside the lab
    to the scan. Only warns if it cannot read them: the backup file may be all that is left."""
    archived = [*scan.archived]
    try:
        scheduled_backups.install(reader, backup_args(lab.configured, {})[reader.name])
        # `up` restores only the volumes that have a primary phone.
        for name in filter(scan.stored.homes.get, volumes):
            copy = inventory.newest_scheduled(
                {reader.name: reader},
                reader.name,
                name,
                only_away=True,
                passwords=lab.backup_passwords,
            )
            archived += filter(None, [copy])
    except PhoneError as error:
        echo(f"warning: {error}. If a newer backup turns up there, `{hint('status')}` says so")
    return replace(scan, archived=archived)


def with_defining_stacks(backup: Backup) -> Backup:
    """Corrects the stack of each shared volume. Older releases saved any stack that mounts it."""
    groups = conflicts.groups_of(homes.stored_outputs(backup.state))
    labels = {
        name: volume_labels for group in groups for name, volume_labels in group.volumes.items()
    }
    volumes = (
        replace(volume, stack=labels.get(volume.name, {}).get(NAMESPACE_LABEL, volume.stack))
        for volume in backup.volumes
    )
    return replace(backup, volumes=tuple(volumes))


def plan(lab: DeployedLab, backup: Backup, wanted: str, scan: VolumeScan) -> RestorePlan:
    """Chooses a phone for each of the backup's volumes. The restored swarm starts with only the
    manager ``backup.phone``. A volume is restored only if the backup has its newest data.
    Raises OperationError if a wrong clock hides which data that is."""
    known = {volume.name: volume.stack for volume in backup.volumes}
    names = mounted.select_volumes(wanted, known) if known else set[str]()
    single = {volume.name for volume in backup.volumes if not volume.everywhere}
    dates = backup_dates.deciding([name for name in names if name in single], scan)
    backup_dates.refuse_future(dates, names)
    places: list[tuple[BackupVolume, str]] = []
    left: list[str] = []
    for volume in backup.volumes:
        if volume.name not in names:
            continue
        both = dates.get(volume.name)
        if reason := _why_not_restored(volume, scan):
            left.append(f"{reason} ({both.describe()})" if both else reason)
        elif phone := target_phone(lab, volume, backup.phone, scan.inventories):
            places.append((volume, phone))
            if both:
                left.append(f"{volume.name} gets the file's data ({both.describe()})")
        else:
            left.append(f"{volume.name} is not restored, because no phone that may have it answers")
    if places and lab.configured.backup and lab.configured.backup.addresses:
        left.append(f"a volume with a newer scheduled backup gets that instead, at `{hint('up')}`")
    filled = {(volume.name, phone) for volume, phone in places}
    sealed = [place for place in _labelled_without_data(backup, scan) if place[::2] not in filled]
    return RestorePlan(places=tuple(places), left=tuple(left), sealed=tuple(sealed))


def _why_not_restored(volume: BackupVolume, scan: VolumeScan) -> str:
    if volume.everywhere:
        is_held = volume.phone in scan.holders(volume.name)
        return f"{volume.name} stays as it is on {volume.phone}" if is_held else ""
    verdict = decide(volume.name, scan)
    best = verdict.best
    if verdict.outcome is DataState.RESTORE and best and best.kind is Kind.BACKUP:
        return ""
    holders = sorted(scan.holders(volume.name))
    if verdict.outcome is DataState.SERVES or (
        holders and not verdict.lost_on and not verdict.homes
    ):
        return f"{volume.name} stays as it is on {', '.join(verdict.homes or holders)}"
    if best and best.kind is not Kind.BACKUP:
        then = "prints the next steps" if verdict.needs_user else "uses that one"
        return (
            f"{volume.name} is not restored, because {advice.describe(best)}, is newer; "
            f"`{hint('up')}` {then}"
        )
    if volume.name not in scan.stored.homes:
        # An older lab has no primary phones, so its volume is restored on any reachable phone.
        return ""
    return f"{volume.name} is not restored, because no phone that may have it answers"


def _labelled_without_data(backup: Backup, scan: VolumeScan) -> Iterator[tuple[str, str, str]]:
    """Yields (volume, stack, phone) wherever the backup assigns a volume to a phone that lacks it.
    Replaced phones and phones without Docker are skipped, because they are not in the swarm."""
    for volume, stack, phone in pinned_volumes(backup, scan):
        phone_inventory = scan.inventories.get(phone)
        is_member = phone_inventory and not phone_inventory.fault and phone not in scan.replaced
        if (is_member or phone == backup.phone) and phone not in scan.holders(volume):
            yield volume, stack, phone


def pinned_volumes(backup: Backup, scan: VolumeScan) -> Iterator[tuple[str, str, str]]:
    """Yields (volume, stack, phone) wherever the backed-up lab assigned a volume to a phone."""
    for group in conflicts.groups_of(homes.stored_outputs(backup.state)):
        for volume in group.volumes:
            for phone in scan.stored.homes.get(volume, ()):
                yield volume, group.stack, phone


def target_phone(
    lab: DeployedLab, volume: BackupVolume, first: str, answering: Collection[str]
) -> str:
    """Returns the phone that will run the volume's service, or "" if that phone is unreachable.

    The restored swarm starts with only the phone ``first``, which gets every service it may run.
    """
    # The restored swarm has the volume's label on the phone that had the volume.
    has_home = storage.home_constraint(volume.name) in volume.constraints
    if volume.everywhere or (has_home and volume.phone in lab.hosts):
        return volume.phone if volume.phone in answering else ""
    nodes = nodes_of(lab.configured)
    fitting = candidates(
        Placement(constraints=storage.strip_home_constraints(volume.constraints)), nodes
    )
    names = [node.name for node in (nodes if fitting is None else fitting)]
    there = [name for name in names if name in answering]
    return next((name for name in (first, volume.phone) if name in there), (*there, "")[0])
