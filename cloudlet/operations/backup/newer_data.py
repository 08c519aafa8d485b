"""Detects volumes whose data was written by newer image versions than those in a backup.

A restored swarm starts the backup's images at once, before `up` could detect the downgrade.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import from_backup
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.ssh import Host
from components.storage.downgrades import downgrade_holds, image_records
from components.storage.downgrades.image_history import contrast
from components.storage.downgrades.version_model import DeployedService, Downgrade
from components.storage.volumes import in_swarm
from components.storage.volumes.scan_model import VolumeScan

from .archive import Backup
from .restore_plan import RestorePlan, pinned_volumes


def check(
    backup: Backup, file: Path, plan: RestorePlan, scan: VolumeScan, hosts: Mapping[str, Host]
) -> list[Downgrade]:
    """Returns the backup's services whose image is older than the one that wrote their volume.

    Raises:
        OperationError: such a volume is on the manager where the swarm will be restored, so its
            service would start before cloudlet could stop it.
    """
    downgrades: list[Downgrade] = []
    restored = {(volume.name, phone) for volume, phone in plan.places}
    for volume, stack, phone in pinned_volumes(backup, scan):
        if phone not in scan.holders(volume) or (volume, phone) in restored:
            continue
        deployed = [
            DeployedService(
                service=name, stack=stack, image=version.reference(), mounts={volume: ""}
            )
            for name, version in from_backup.versions_in(backup, stack).items()
        ]
        kept = image_records.read(hosts[phone]).get(volume)
        if not kept or kept.is_empty:
            continue
        older = image_records.older_than(volume, kept.record, deployed, {phone: hosts[phone]})
        if phone == backup.phone and (
            blocking := [downgrade for downgrade in older if downgrade.is_unexpected]
        ):
            back = hint("restore", file=str(file), volumes=stack, images=True)
            raise OperationError(
                "\n".join(map(_describe, blocking))
                + f"\n{phone} still has that data, so nothing was restored."
                f"\n- To start the lab with its present data: `{hint('refresh up')}`"
                f"\n- To roll back to the backup's version and data after that: `{back}`"
            )
        downgrades += older
    return downgrades


def warnings(older: Sequence[Downgrade]) -> list[str]:
    """Returns a restore warning for each service whose image is too old for its volume's data."""
    return [
        f"warning: {_describe(downgrade)}. The restore stops the service as soon as the swarm "
        "answers, but it may run until then"
        for downgrade in older
    ]


def hold(manager: Host, older: Sequence[Downgrade], echo: Callable[[str], None]) -> None:
    """Scales to zero the restored swarm's services whose images are too old for their data."""
    if older:
        with engine(manager) as client:
            existing = {service["Spec"]["Name"] for service in client.get("/services")}
            downgrade_holds.hold(
                client, [downgrade for downgrade in older if downgrade.service in existing], echo
            )


def unlabel(manager: Host, volumes: Collection[str]) -> None:
    """Removes the node labels of volumes that get newer data at `up`. Their services then wait
    until `up` has compared their images with that data."""
    if volumes:
        with engine(manager) as client:
            in_swarm.label(client, dict.fromkeys(volumes, ()))


def _describe(finding: Downgrade) -> str:
    newer, older = contrast(finding.later[-1].image, finding.image)
    return (
        f"{finding.service}: the backup would start {older} on {finding.volume}, which {newer} "
        "may have migrated since"
    )
