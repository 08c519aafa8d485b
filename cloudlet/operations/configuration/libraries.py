"""Finds the volumes that the user must fill with files, such as a music library. Does no I/O."""

from components.compose import Mount, StackSpec
from components.project.hints import copy_hint, hint

# Where images expect a collection that the user brings. Deeper folders with such names, as
# /app/media, mostly have the application's own uploads.
_TARGETS = frozenset(
    {
        "/audiobooks",
        "/books",
        "/comics",
        "/manga",
        "/media",
        "/movies",
        "/music",
        "/photoprism/originals",
        "/photos",
        "/pictures",
        "/podcasts",
        "/tv",
        "/videos",
    }
)


def how_to_fill(spec: StackSpec) -> list[str]:
    """Returns a hint to use `cp` for each volume that is read-only, or is a media library."""
    lines: list[str] = []
    for volume, mounts in sorted(_mounts_by_volume(spec).items()):
        if _gets_files_elsewhere(volume, mounts, spec):
            continue
        command = copy_hint("<folder>", f"{volume}:/")
        # A folder that became a volume may have a warning of its own.
        if any(command in warning for warning in spec.warnings):
            continue
        advice = f"after `{hint('up')}`, `{command}` copies your files into it"
        libraries = [mount.target for mount in mounts if mount.target.rstrip("/") in _TARGETS]
        if all(mount.read_only for mount in mounts):
            lines.append(
                f"warning: stacks.{spec.name}: no service of the stack writes into the volume "
                f"{volume}; {advice}"
            )
        elif libraries:
            lines.append(f"stacks.{spec.name}: {libraries[-1]} is the volume {volume}; {advice}")
    return lines


def _mounts_by_volume(spec: StackSpec) -> dict[str, list[Mount]]:
    mounts: dict[str, list[Mount]] = {}
    for service in spec.services.values():
        for mount in service.mounts:
            if mount.type == "volume" and mount.source:
                mounts.setdefault(mount.source, []).append(mount)
    return mounts


def _gets_files_elsewhere(volume: str, mounts: list[Mount], spec: StackSpec) -> bool:
    """Returns whether the volume is on a file server, or `up` imports a folder into it."""
    if any(mount.volume_driver_options for mount in mounts):
        return True
    folders = [folder for folder in spec.data_folders if folder.volume == volume]
    return any(folder.source or folder.is_required for folder in folders)
