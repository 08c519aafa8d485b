"""Reads and checks the local data that `up` copies into a volume once.

A service's spec is the same whether the local folder exists or not. So Pulumi shows no diff on a
computer without the folder, or after the user deletes it.
"""

import posixpath
import shlex
from collections.abc import Iterator, Mapping

from components.compose.model import Service
from components.compose.node import YamlNode
from components.compose.sections import IMPORT
from components.compose.storage import volumes_to_pin
from components.compose.translation.disk import Disk, shown
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import Keys, items, node_like, text

from .data_folders import ROLE, DataFolder, FolderRole
from .filler import numeric_user
from .unfetched import check_content

COPIED_ONCE = "imported data, which `up` copies only once, and which the phone then owns"


def name_imports(draft: Draft, disk: Disk) -> None:
    """Reads ``x-cloudlet-import``, with which a named volume imports a local folder."""
    for key, node in draft.objects["volumes"].items():
        keys = node.entries()
        if (place := keys.pop(IMPORT, None)) is None:
            continue
        draft.objects["volumes"][key] = node_like(node, keys)
        _add_import(draft, disk, key, place)


def _add_import(draft: Draft, disk: Disk, key: str, place: YamlNode) -> None:
    path = place.text()
    if not path or path.startswith("~"):
        place.problem("write a path from the compose file's folder, or an absolute one")
        return
    try:
        has_files = _has_files(disk, path, place)
        check_content(disk, path, place)
    except OSError as error:
        place.problem(unreadable(path, error))
        return
    users = [service for service in draft.services.values() if _mounts_volume(service, key)]
    if not users:
        return
    folder = DataFolder(
        volume=_volume_name(draft, key),
        path=shown(path),
        source=disk.absolute(path) if has_files else "",
        user=numeric_user(users),
        is_required=True,
        role=FolderRole.IMPORT,
    )
    draft.data_folders[folder] = place
    draft.note(COPIED_ONCE, f"{folder.path} into {folder.volume}")
    if not has_files:
        place.warn(
            f"{folder.path} has no files on this computer, and `up` does not start the volume "
            "empty; correct the path, or remove this key if the import is done"
        )


def _has_files(disk: Disk, path: str, place: YamlNode) -> bool:
    entry = disk.look(path)
    if entry is None:
        return False
    if entry.kind != "folder":
        place.problem(f"{path} is a file; unpack it, and write the folder's path")
        return False
    return any(disk.walk(path, lambda _: False))


def _mounts_volume(service: Keys, key: str) -> bool:
    mounts = (mount.entries() for mount in items(service, "volumes") if mount.is_mapping)
    return any(text(mount, "source") == key for mount in mounts)


def _volume_name(draft: Draft, key: str) -> str:
    keys = draft.objects["volumes"][key].entries()
    if name := text(keys, "name"):
        return name
    return key if "external" in keys else f"{draft.stack}_{key}"


def check_imports(
    folders: Mapping[DataFolder, YamlNode], services: Mapping[str, Service], *, is_allowed: bool
) -> None:
    """Reports an error for each local folder that `up` must copy into a volume, if imports are
    not allowed or a service does not keep that volume on one phone."""
    for folder, place in folders.items():
        if not folder.needs_transfer:
            continue
        start = f"{folder.path} has data or is too large for a config, but"
        if folder.is_required or (folder.source and folder.is_chosen):
            start = f"{folder.path} cannot be imported, because"
        is_data = folder.role is FolderRole.IMPORT and folder.has_default_role
        if not is_allowed:
            place.report.problem(
                place.path,
                f"{start} only a stack in a lab's file imports data; move the files away to start "
                "with an empty volume",
            )
        elif name := next(_without_home(folder.volume, services), ""):
            place.report.problem(
                place.path,
                f"{start} {name} does not keep {folder.volume} on one phone; give the service one "
                "task and a plain volume, or copy the files into an image with build:"
                + (f". If it is small, write {ROLE}: mirror at its mount" if is_data else ""),
            )


def _without_home(volume: str, services: Mapping[str, Service]) -> Iterator[str]:
    for name, service in services.items():
        is_user = any(mount.source == volume for mount in service.mounts)
        if is_user and volume not in volumes_to_pin(service):
            yield name


def unreadable(path: str, error: OSError) -> str:
    """Returns the error message for an unreadable folder, such as one that a database owns."""
    start = f"{shown(path)} cannot be read ({error.strerror}"
    if not isinstance(error, PermissionError):
        return f"{start}); move it away to start with an empty volume"
    return (
        f"{start}: {posixpath.basename(str(error.filename or path))}); in the compose file's "
        f"folder, `sudo setfacl -R -m u:$USER:rX {shlex.quote(shown(path))}` allows your user to "
        "read it, and keeps the owners. Or move it away to start with an empty volume"
    )
