"""Words the warnings about edits of a mirrored folder that did not reach its volume. No I/O."""

import re
from collections.abc import Iterator, Mapping, Sequence

from components.compose.folders.data_folders import DataFolder
from components.compose.report import one_line
from components.project.hints import hint
from components.storage.files.entries import first_names, shown

from .mirror_plan import Obstacle

Obstacles = Mapping[str, Obstacle]
_SQLITE_JOURNAL = re.compile(r"-(wal|shm|journal)$")


def by_obstacle(obstacles: Obstacles) -> dict[Obstacle, list[str]]:
    """Groups the paths by their reason."""
    groups: dict[Obstacle, list[str]] = {}
    for path, obstacle in sorted(obstacles.items()):
        groups.setdefault(obstacle, []).append(path)
    return groups


def local_file(folder: DataFolder, path: str) -> str:
    """Returns where this computer has a path of the folder's volume."""
    return folder.place if folder.is_file else f"{folder.place}/{path}"


def of_edits(folder: DataFolder, obstacles: Obstacles, phone: str) -> Iterator[str]:
    """Yields a warning for each obstacle. ``phone`` is set if each phone has its own volume."""
    for obstacle, paths in by_obstacle(obstacles).items():
        yield one_line(
            f"{folder.volume}: kept {first_names(paths)}, because {obstacle}. So your edit of "
            f"{shown(folder.path)} has not arrived. {_remedy(folder, obstacle, paths, phone)}"
        )


def of_deletions(folder: DataFolder, obstacles: Obstacles) -> Iterator[str]:
    """Yields warnings about the files that the user has deleted, and that stay in the volume."""
    for obstacle, paths in by_obstacle(obstacles).items():
        yield (
            f"{folder.volume}: kept {first_names(paths)}, because {obstacle}. So your deletion in "
            f"{shown(folder.path)} has not arrived. If the service does not need such a file, "
            f"remove it in the shell of `{hint('exec', service='<service>')}`"
        )


def _remedy(folder: DataFolder, obstacle: Obstacle, paths: Sequence[str], phone: str) -> str:
    # A copy of the whole folder would also replace the other files that the service has changed.
    name = paths[0] if len(paths) == 1 else "<file>"
    if obstacle is Obstacle.DATABASE:
        # `cp` sends a SQLite file together with its journals.
        databases = {_SQLITE_JOURNAL.sub("", path) for path in paths}
        name = databases.pop() if len(databases) == 1 else "<database>"
    here, there = local_file(folder, name), f"{folder.volume}:/{name}"
    send = hint("cp", from_=here, to=there, phone=phone)
    if obstacle is Obstacle.DATABASE:
        return f"If yours should replace all rows on the phone, run `{send}`"
    if obstacle is Obstacle.CHANGED:
        return (
            f"`{send}` sends your version; then restart the service. To keep the service's "
            f"version, fetch it with `{hint('cp', from_=there, to=here, phone=phone)}`"
        )
    return (
        f"Remove that path in the shell of `{hint('exec', service='<service>')}`; then `{send}` "
        "sends yours"
    )
