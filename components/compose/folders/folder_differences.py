"""Words how the volume that replaces a mounted folder differs from a bind mount."""

from collections.abc import Iterator, Mapping, Sequence

from components.compose.secret_places import has_secret_source
from components.compose.sections import IMPORT
from components.compose.system_paths import is_missing_below_run, looks_like_file
from components.compose.translation.disk import Disk, DiskEntry, is_local, shown
from components.project.hints import copy_hint

from .data_folders import KEEP_FILE
from .filler import owner
from .folder_facts import PathUse
from .folder_roles import FolderFacts

_PHONES_OWN_FOLDER = (
    "To mount the phone's own folder, such as a disk, write the long form with "
    "bind: {create_host_path: false}"
)


def of_absent_mirror(path: str, volume: str, disk: Disk) -> str:
    """Returns the warning for a deployed mirror of which this computer has no files."""
    fetch = copy_hint(f"{volume}:/", disk.absolute(path))
    warning = (
        f"{shown(path)} has no files on this computer, so its volume stays as it is; "
        f"`{fetch}` fetches them"
    )
    marker = f"{path}/{KEEP_FILE}"
    return f"{warning}. Then delete {shown(marker)}" if disk.look(marker) else warning


def of_idle_role(path: str, uses: Sequence[PathUse], facts: FolderFacts) -> str:
    """Returns a warning if a role is written for a new folder without files."""
    roles = [use.role for use in uses if use.role]
    if not roles or facts.has_files or facts.known.role:
        return ""
    return (
        f"{shown(path)} is missing or empty on this computer, so there is nothing to "
        f"{min(roles)}; correct the path, unless the phones already have its files"
    )


def of_missing_folder(
    path: str, volume: str, uses: Sequence[PathUse], *, has_mount_points: bool
) -> str:
    """Returns a warning if the services seem to expect files at a missing or absolute path."""
    if looks_like_file(path, uses[0].target):
        return (
            f"{shown(path)} is not a file beside the compose file, so the service gets an "
            "empty folder; put the file there"
        )
    is_only_read = all(use.read_only for use in uses)
    copy = copy_hint("<folder>", f"{volume}:/")
    fill = f"`{copy}` copies files into the volume once the stack runs"
    if is_local(path):
        if not is_only_read:
            return ""
        return (
            f"{shown(path)} is missing on this computer, and no service writes into it, so the "
            f"services see only what {volume} already has. If that is a new volume, correct the "
            f"path. {fill}"
        )
    if is_only_read and not has_mount_points:
        return f"{path} becomes a volume into which no service writes. {_PHONES_OWN_FOLDER}. {fill}"
    if is_missing_below_run(path):
        return ""
    named = f"mount a volume with `name: {volume}`"
    if any(has_secret_source(use.place) for use in uses):
        named = "before the first `up`, mount a named volume instead"
    return (
        f"{path} becomes the volume {volume}, which does not get the files at that path, from the "
        f"phone or from this computer. {_PHONES_OWN_FOLDER}. Otherwise, {named}, whose "
        f"{IMPORT} may name a folder to start with"
    )


def of_parents(path: str, through_parents: Sequence[PathUse]) -> Iterator[str]:
    """Yields a warning for each writable mount of a parent folder, which is another volume."""
    for use in through_parents:
        if not use.read_only:
            yield (
                f"{shown(path)} is a different volume than the folder above it, so no hard link "
                f"or rename can cross {use.target} in the service that mounts both. If it needs "
                "that, mount one named volume, with volume: {subpath: …} for the inner folder"
            )


def of_owners(path: str, files: Mapping[str, DiskEntry], uses: Sequence[PathUse]) -> str:
    """Returns a warning if another user's files get a new owner."""
    new_owner = owner([use.service for use in uses]).partition(":")[0]
    old_owners = [str(file.foreign_owner) for file in files.values() if file.foreign_owner]
    replaced = [old for old in old_owners if old != new_owner]
    if not replaced:
        return ""
    return (
        f"{shown(path)} has files of the user {min(replaced)}, but the phone gives them to "
        f"{new_owner}; to keep their owners, mount a named volume with {IMPORT}"
    )
