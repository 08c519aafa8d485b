"""Moves a stack's Docker volumes into and out of the btrfs disk image that failover replicates.

A volume is *sealed* if its ``_data`` is a broken symlink, so that Docker starts no container with
it. It is *open* while its folder in the writable btrfs subvolume is mounted over Docker's folder of
the volume. After a boot, nothing is mounted.
"""

import fcntl
import os
import shutil
import sys
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from ..interfaces import LIVE, FailoverError
from ..state import StackSettings
from . import PLACE, attributes, docker
from .blocking import Commands, ProcessError, entries, in_thread, read_line, replace_text
from .btrfs import GENERATION, MB, BtrfsStore, free_bytes

# The entries of a volume's folder. scripts/include/volumes.sh uses the same names.
DATA = "_data"
# The files that the volume had before it was sealed, until the store has them.
PLAIN = "cloudlet.plain"
# Complete staged files that are about to replace the volume's data.
NEW = "cloudlet.new"
# The files that an interrupted `cp` must still put into NEW.
NEW_CHANGES = "cloudlet.new.changes"
PART = "cloudlet.part.copy"
WAITS = "cloudlet.waits"
# The record of the images that ran on the data. It moves with the data.
IMAGES = "cloudlet.images"
_RECORDS = (IMAGES, "cloudlet.origin", "cloudlet.restored")
# The files that a mirror has replaced or removed.
REPLACED = "cloudlet.set-aside"
# The image record for the files in NEW. It is empty if they have none.
NEW_IMAGES = "cloudlet.new.images"
# A marker with the store's path. It exists only in the store, and so only in open volumes.
PROTECTED = "cloudlet.protected"
_SEAL = "sealed by cloudlet's failover"
# A task that found its volume a moment ago may still be starting.
START_SECONDS = 2
# scripts/tasks.sh reads no more failures than this.
_NOTED_TASKS = 200
_TASK_LABEL = "com.docker.swarm.task.id"


class DockerVolumes:
    """Implements :class:`interfaces.StackVolumes`. ``root`` is Docker's folder of volumes."""

    def __init__(self, settings: StackSettings, root: Path, store: BtrfsStore) -> None:
        self._settings = settings
        self._root = root
        self._store = store
        self._live = store.folder(LIVE)
        self._run = store.commands.run

    def is_open(self, volume: str) -> bool:
        return os.path.exists(self._root / volume / PROTECTED)  # noqa: PTH110  never raises

    def exists(self, volume: str) -> bool:
        return (self._root / volume / DATA).is_dir()

    @in_thread
    def containers(self) -> list[str]:
        return list(_users(self._settings.volumes))

    @in_thread
    def open(self, volume: str) -> None:
        self._run("mount", "--bind", self._live / volume, self._root / volume)

    @in_thread
    def close(self) -> None:
        stored = entries(self._live)
        for volume in {*self._settings.volumes, *stored}:
            if self.is_open(volume):
                self._run("umount", "-l", self._root / volume)
        self._stop_users(stored)

    def _stop_users(self, volumes: Sequence[str]) -> None:
        if volumes:
            time.sleep(START_SECONDS)
            tasks: list[str] = []
            while running := _users(volumes):
                self._run("docker", "stop", *running)
                tasks += filter(None, running.values())
            if tasks:
                self._note_stopped(tasks)

    def _note_stopped(self, tasks: Sequence[str]) -> None:
        """Docker logs these tasks as failed, so `status` would take them for a crash loop."""
        file = Path(PLACE, "stacks", self._settings.stack, "stopped")
        # Neither a damaged file nor a full disk may block a takeover.
        with suppress(UnicodeError):
            tasks = [*read_line(file).split(), *tasks]
        with suppress(OSError):
            replace_text(file, " ".join(tasks[-_NOTED_TASKS:]), durable=False)

    def _seal(self, volume: str) -> None:
        own, stored = self._root / volume, self._live / volume
        self._create(volume)
        if stored.is_dir():
            self._remove(own / NEW, own / NEW_IMAGES)
        else:
            _finish_swap(own)
        if (own / DATA).is_dir():
            if not stored.is_dir() and not self._has_room(own / DATA, self._store.path):
                raise FailoverError(f"the store has no room for {volume}")
            (own / DATA).rename(own / PLAIN)
        if not (own / DATA).is_symlink():
            (own / DATA).symlink_to(_SEAL)
        if not stored.is_dir():
            self._copy_into_store(volume)
        elif (own / PLAIN).is_dir():
            self._stop_users([volume])
            self._set_aside(own / PLAIN, volume)
        self._remove(*(own / it for it in (PLAIN, GENERATION, REPLACED, *_RECORDS)))
        # A snapshot may come from the middle of a restore.
        _finish_swap(stored)

    seal = in_thread(_seal)

    @in_thread
    def seal_missing(self) -> None:
        for volume in self._settings.volumes:
            if not (self._root / volume).exists():
                self._create(volume)
                (self._root / volume / DATA).rmdir()
                (self._root / volume / DATA).symlink_to(_SEAL)

    def _copy_into_store(self, volume: str) -> None:
        own, new = self._root / volume, self._live / ".new"
        self._remove(new)
        new.mkdir()
        (own / PLAIN).mkdir(exist_ok=True)
        self._stop_users([volume])
        self._copy(own / PLAIN, new / DATA)
        (new / PROTECTED).write_text(f"{self._store.path}\n")
        if generation := read_line(own / GENERATION):
            (new / GENERATION).write_text(f"{generation}\n")
        self._carry_records(own, new)
        self._rename_durably(new, self._live / volume)

    @in_thread
    def unseal(self, volume: str) -> None:
        own, stored = self._root / volume, self._live / volume
        if stored.is_dir():
            self._seal(volume)
            self._copy(stored / DATA, own / NEW)
            self._carry_records(stored, own)
            replace_text(own / GENERATION, str(self._store.generations(LIVE)[volume] + 1))
            self._remove(self._live / ".old")
            self._rename_durably(stored, self._live / ".old")
        elif (own / PLAIN).is_dir():
            (own / PLAIN).rename(own / NEW)
        _finish_swap(own)

    @in_thread
    def set_aside(self, name: str, volume: str) -> None:
        self._set_aside(self._store.folder(name) / volume / DATA, volume)

    def _set_aside(self, files: Path, volume: str) -> None:
        if not files.is_dir() or not any(files.iterdir()):
            return
        # The volume appears only when its files are complete.
        copy = self._store.image.with_suffix(".aside")
        self._remove(copy)
        copy.mkdir()
        self._copy(files, copy / DATA)
        while (aside := self._root / _name_for_old_data(volume)).exists():
            time.sleep(1)
        self._create(aside.name)
        self._carry_records(files.parent, aside)
        self._rename_durably(copy / DATA, aside / DATA)
        copy.rmdir()

    @in_thread
    def drop_removed(self, kept: Collection[str]) -> None:
        for volume in entries(self._live):
            stored = self._live / volume
            if volume in kept or (stored / DATA).is_dir() or (stored / NEW).is_dir():
                continue
            if os.path.ismount(self._root / volume):
                self._run("umount", "-l", self._root / volume)
            with suppress(FailoverError):
                docker.request("DELETE", f"/volumes/{volume}")
            self._remove(stored)

    @in_thread
    def remove_sealed(self) -> None:
        for volume in self._settings.volumes:
            own = self._root / volume
            if not (own / DATA).is_symlink() or (own / PLAIN).is_dir():
                continue
            # Docker removes no volume of a stopped task. Swarm may remove the same task just now.
            for task in docker.request(
                "GET", "/containers/json?all=1", filters={"volume": [volume]}
            ):
                # Nothing else would remove a task's anonymous volumes. The owner's stay.
                query = "?v=1" if _TASK_LABEL in (task["Labels"] or ()) else ""
                with suppress(FailoverError):
                    docker.request("DELETE", f"/containers/{task['Id']}{query}")
            docker.request("DELETE", f"/volumes/{volume}")

    @in_thread
    def check_room_in_store(self) -> None:
        folders = [self._root / it / DATA for it in self._settings.volumes if self.exists(it)]
        folders += [it.with_name(REPLACED) for it in folders if it.with_name(REPLACED).is_dir()]
        # Twice, because a snapshot keeps old data.
        needed = 2 * sum(map(self._size, folders)) // MB
        if needed > self._settings.megabytes:
            raise FailoverError(
                f"the volumes of {self._settings.stack} need a larger store; write failoverSize: "
                f"{needed // 1024 + 1}g beside failover"
            )

    @in_thread
    def check_room_on_disk(self) -> None:
        if self._live.is_dir() and not self._has_room(self._live, self._root):
            raise FailoverError(
                f"the disk has no room for the volumes of {self._settings.stack} beside their "
                "store; free disk"
            )

    @in_thread
    def pull(self, images: Sequence[str]) -> None:
        for image in images:
            try:
                docker.request("GET", f"/images/{image}/json")
            except FailoverError:
                # A private image is pulled later, with the credentials of its task.
                with suppress(ProcessError):
                    Commands().run("docker", "pull", "-q", image)

    def _create(self, volume: str) -> None:
        labels = {docker.STACK_LABEL: self._settings.stack}
        docker.request("POST", "/volumes/create", {"Name": volume, "Labels": labels})

    def _size(self, folder: Path) -> int:
        # du fails if a running service deletes a file meanwhile, but still prints the sum.
        printed = self._run("sh", "-c", 'du -sk "$0" || true', folder)
        return int(printed.split()[0]) * 1024 if printed else 0

    def _has_room(self, folder: Path, place: Path) -> bool:
        return self._size(folder) < free_bytes(place)

    def _copy(self, source: Path, target: Path) -> None:
        """Copies a folder atomically: ``target`` is either complete or missing."""
        part = target.with_name(PART)
        self._remove(part)
        if not self._has_room(source, target.parent):
            raise FailoverError(f"{target.parent} has no room for {source}")
        self._run("cp", "-a", source, part)
        self._run(sys.executable, "-I", attributes.__file__, source, part)
        self._rename_durably(part, target)

    def _carry_records(self, source: Path, target: Path) -> None:
        for name in _RECORDS:
            if record := read_line(source / name):
                replace_text(target / name, record)
        if (source / REPLACED).is_dir():
            # These files stay only while there is room.
            with suppress(FailoverError):
                self._copy(source / REPLACED, target / REPLACED)

    def _rename_durably(self, source: Path, target: Path) -> None:
        """Renames a folder between two syncs, so that a power cut cannot leave its files empty."""
        self._run("sync", "-f", source)
        source.rename(target)
        self._run("sync", "-f", target)

    def _remove(self, *paths: Path) -> None:
        if any(map(os.path.lexists, paths)):
            self._run("rm", "-rf", *paths)


def _users(volumes: Sequence[str]) -> dict[str, str]:
    """Maps the containers that run with the volumes to their task's ID, or an empty string."""
    running = docker.request("GET", "/containers/json", filters={"volume": volumes})
    labels: dict[str, dict[str, str]] = {it["Id"]: it["Labels"] or {} for it in running}
    return {container: own.get(_TASK_LABEL, "") for container, own in labels.items()}


def _finish_swap(volume: Path) -> None:
    """Completes a replacement of the volume's data folder that was killed halfway."""
    if not _is_in_swap(volume):
        return
    # A script that is still in the swap holds this lock; see with_swap_lock in volumes.sh.
    folder = os.open(volume, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        if _is_in_swap(volume):
            _end_swap(volume)
    finally:
        os.close(folder)


def _is_in_swap(volume: Path) -> bool:
    return not (volume / DATA).is_dir() and (volume / NEW).is_dir()


def _end_swap(volume: Path) -> None:
    if (volume / NEW_CHANGES).is_dir():
        _apply_changes(volume.resolve())
    if (volume / NEW_IMAGES).exists():
        (volume / NEW_IMAGES).rename(volume / IMAGES)
    (volume / DATA).unlink(missing_ok=True)
    (volume / NEW).rename(volume / DATA)
    (volume / WAITS).unlink(missing_ok=True)


def _apply_changes(volume: Path) -> None:
    for top, folders, files in os.walk(volume / NEW_CHANGES):
        target = volume / NEW / Path(top).relative_to(volume / NEW_CHANGES)
        # A container may have put a link in the place of a folder.
        if target.is_dir() and target.resolve() == target:
            links = (folder for folder in folders if Path(top, folder).is_symlink())
            for name in (*files, *links):
                Path(top, name).replace(target / name)
    shutil.rmtree(volume / NEW_CHANGES)


def _name_for_old_data(volume: str) -> str:
    return f"{volume}.moved-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}"
