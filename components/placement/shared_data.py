"""Finds the local files that two tasks of one service would both write. Does no I/O."""

from components.compose import Service, StackSpec, storage
from components.compose.folders.data_folders import DataFolder, FolderRole


def sources(service: Service, spec: StackSpec) -> list[str]:
    """Returns the volumes and bind mounts of such files."""
    code = {folder.volume for folder in spec.data_folders if may_be_only_read(folder, spec)}
    return [
        source
        for source in storage.writable_sources(service)
        if source not in code and not storage.is_name_of_one_task(source)
    ]


def may_be_only_read(folder: DataFolder, spec: StackSpec) -> bool:
    """Returns whether a mirror could be a release, and nothing shows that a service writes it."""
    if folder.role is not FolderRole.MIRROR or not folder.may_be_release or folder.is_chosen:
        return False
    mounts = (mount for service in spec.services.values() for mount in service.mounts)
    # Whoever writes :ro at one mount has left it out at the others on purpose.
    is_marked = any(mount.read_only for mount in mounts if mount.source == folder.volume)
    # Applications keep caches and uploads in their project's folder.
    is_project = folder.path == "."
    return not (folder.is_written and (is_marked or is_project or folder.shared_files))
