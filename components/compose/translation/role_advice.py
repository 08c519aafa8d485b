"""Words what an owner must know about a folder's role. Does no I/O."""

from components.compose.data_folders import DataFolder, FolderRole


def made_read_only(folder: DataFolder) -> str:
    """Returns the two ways to settle a release that has a mount without ``:ro``."""
    return (
        f"{folder.path} is read-only although a mount lacks :ro, because it was deployed as a "
        "release. If the services only read it, add :ro to each of its mounts, and nothing "
        "restarts. If one writes there, add :rw to its mount, and the folder becomes a mirror"
    )


def without_backup(folder: DataFolder) -> str:
    """Returns the advice for a release with files that git lacks."""
    return (
        f"{folder.path} has files that neither git nor a scheduled backup has, such as "
        f"{folder.outside_git[0]} ({len(folder.outside_git)} in all). Commit them, or mount the "
        f"folder as a mirror, which backups cover: {folder.mount_line(FolderRole.MIRROR)}"
    )
