"""Words what an owner must know about a folder's role. Does no I/O."""

from collections.abc import Sequence

from components.compose.translation.disk import GitError

from .data_folders import DataFolder, FolderRole, WrittenMount


def made_read_only(folder: DataFolder) -> str:
    """Returns the two ways to settle a release that has a mount without ``:ro``."""
    return (
        f"{folder.path} is read-only although a mount lacks :ro, because it was deployed as a "
        "release. If the services only read it, add :ro to each of its mounts, and nothing "
        "restarts. If one writes there, add :rw to its mount, and the folder becomes a mirror"
    )


def outside_git(release: str, files: Sequence[str]) -> str:
    """Returns the advice for a release with files that git lacks."""
    return (
        f"{release} has files that neither git nor a scheduled backup has, such as {files[0]} "
        f"({len(files)} in all). Commit them, or give the folder the role mirror, which backups "
        "cover"
    )


def without_backup(folder: DataFolder) -> str:
    """Returns the advice of :func:`outside_git`, with the mount to write."""
    return f"{outside_git(folder.path, folder.outside_git)}: {folder.mount_line(FolderRole.MIRROR)}"


def unknown_role(path: str, mount: WrittenMount, error: GitError) -> str:
    """Returns the error for a new folder whose role depends on git's answer."""
    return (
        f"the role of {path} depends on which of its files are in git, but {error}. Repair that, "
        f"or write the role, as in {mount.with_role(path, FolderRole.MIRROR)}"
    )


def unknown_backup(release: str, reason: str) -> str:
    """Returns the advice for a release that cannot be compared with git."""
    return f"{release} may have files that neither git nor a scheduled backup has; {reason}"


def unknown_deletions(release: str, error: GitError) -> str:
    """Returns the warning for a release whose history cannot be read."""
    return f"{release} may keep files that a commit has deleted; {error}"
