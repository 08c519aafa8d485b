"""Decides which volumes of a backup come back with a lost lab, and on which phones."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace

from cloudlet.operations.backup.archive import Backup, BackupVolume
from cloudlet.operations.labs import DeployedLab
from components.compose import Placement, storage
from components.failover.lineage import Timestamp
from components.placement.constraints import Node, candidates
from components.project.hints import hint
from components.project.sizes import format_size
from components.volumes import advice, inventory
from components.volumes.decision import Outcome, decide
from components.volumes.locating import Copy, Kind, VolumeScan

from . import doubts, homes, mounted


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
                f"- {volume.name} on {phone} ({format_size(volume.size)})"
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
            Copy(volume=volume.name, phone=volume.phone, kind=Kind.BACKUP, written=Timestamp(made))
            for volume in backup.volumes
        ],
    )
    volumes = dict.fromkeys(volume.name for volume in backup.volumes)
    # Blank phones cannot read the scheduled copies. That must not stop the restore of a backup.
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
