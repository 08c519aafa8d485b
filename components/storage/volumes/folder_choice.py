"""Finds the phones that have the data of a service's bind mounts. Does no I/O.

A bind mount is a folder of the phone, which the user provides. cloudlet neither creates nor copies
it, so the service must go where the folder is.
"""

from components.compose.identifiers import LEAVES_VOLUME_LABEL, PHONE_LABEL
from components.placement.groups import VolumeGroup

from .scan_model import HomeError, VolumeScan


def phones_for(group: VolumeGroup, scan: VolumeScan) -> list[str]:
    """Returns the phones that the group's services should not leave: where they run now, or else
    where their folders have files, or else where these exist. Empty if nothing ties them.

    Raises:
        HomeError: if several phones may have written data.
    """
    allowed = [name for name, node in scan.nodes.items() if not group.unmet_constraint(node)]
    running = [
        phone
        for phone in allowed
        if phone in scan.inventories and scan.inventories[phone].services & group.services.keys()
    ]
    if not (group.folders and scan.folders) or len(allowed) <= 1:
        return running
    having = [
        phone for phone in allowed if scan.folders.get(phone, {}).keys() >= group.folders.keys()
    ]
    if staying := [phone for phone in running if phone in having]:
        return staying
    written = written_folders(group)
    filled = [
        phone
        for phone in having
        if any(scan.folders[phone][path] for path in written or group.folders)
    ]
    unread = [phone for phone in allowed if phone not in scan.folders]
    if written and len(filled) > 1:
        raise _undecided(group, f"{', '.join(filled)} each have files in")
    if written and unread and not filled:
        raise _undecided(group, f"{', '.join(unread)} cannot be asked for files in")
    return filled or having


def written_folders(group: VolumeGroup) -> list[str]:
    """Returns the paths of the phone to which the group's services may write."""
    return sorted(path for path, is_written in group.folders.items() if is_written)


def constraint_advice(phone: str) -> str:
    """Returns the words that tell the user how to choose a service's phone."""
    return f"write node.labels.{PHONE_LABEL} == {phone} under deploy.placement.constraints"


def _undecided(group: VolumeGroup, reason: str) -> HomeError:
    return HomeError(
        f"{group.users}: {reason} {', '.join(written_folders(group))}. To choose the phone with "
        f"the data, {constraint_advice('<that phone>')}; or add :ro to a mount that "
        f'is only read; or, if all phones share that folder, write {LEAVES_VOLUME_LABEL}: "yes" '
        "under deploy.labels"
    )
