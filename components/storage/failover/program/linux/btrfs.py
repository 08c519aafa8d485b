"""The failover store of a stack: a loop-mounted btrfs image with this layout:

live/VOLUME    only on the primary phone, which mounts it over Docker's folder of the volume
snapshots/ID   read-only snapshots of live
pins/PIN       a file that contains a snapshot's name, and so protects it from pruning

``scripts/include/store.sh`` relies on this layout to list and rescue data without this program.
"""

import fcntl
import os
import re
import subprocess
import threading
import time
from contextlib import suppress
from pathlib import Path

from ..interfaces import LIVE, FailoverError
from ..state import StackSettings
from .blocking import Commands, ProcessError, entries, in_thread, read_line, replace_text, sync
from .scheduler import uptime

MB = 2**20
GENERATION = "cloudlet.generation"
# The disk space that must stay free for Docker, SSH and the other stacks.
SPARE_MB = 256
# A discard would release the image's blocks, and the disk could then fill up. With compression, a
# database's commit writes one block instead of two. With half the usual commit interval, btrfs' log
# stays small, and each commit rewrites less of it.
OPTIONS = "noatime,nodiscard,compress=zstd:1,commit=15"
_SECTOR_BYTES, _SECTORS_WRITTEN = 512, 6
_HOUR, _DAY = 3600, 86400
_ZEROS_MB = 4


def free_bytes(folder: Path) -> int:
    """Returns the free space of the folder's file system, without the blocks reserved for root."""
    facts = os.statvfs(folder)
    return facts.f_bavail * facts.f_frsize


class BtrfsStore:
    """Implements :class:`interfaces.Store`. It mounts the btrfs image file ``image`` inside the
    stack's runtime folder ``run``. The attribute ``path`` is the mount point, and ``commands`` runs
    all slow operations on the data."""

    def __init__(self, settings: StackSettings, image: Path, run: Path) -> None:
        self.image = image
        self.path = run / "store"
        self.commands = Commands()
        self._settings = settings
        self._run = run
        self._receiver: subprocess.Popen[str] | None = None
        self._making = threading.Lock()
        self._has_options = self._is_grown = False
        self._zeroed = 0

    def folder(self, name: str) -> Path:
        return self.path / LIVE if name == LIVE else self.path / "snapshots" / name

    def _btrfs(self, *words: str | Path) -> str:
        return self.commands.run("btrfs", "-q", *words)

    def _mount_entry(self) -> list[str]:
        lines = Path("/proc/mounts").read_text(errors="replace").splitlines()
        return next((line for line in lines if f" {self.path} btrfs " in line), "").split()

    async def mount(self) -> bool:
        if not self.image.exists():
            return False
        entry = self._mount_entry() if self._has_options else []
        _, _, _, options, *_ = entry or await in_thread(self._mount)()
        return options.startswith("rw")

    def _mount(self) -> list[str]:
        # A script may mount the store just now, and two mounts destroy a file system.
        with (self._run / "mutex").open("w") as mutex:
            fcntl.flock(mutex, fcntl.LOCK_EX)
            if not self._mount_entry():
                self.path.mkdir(exist_ok=True)
                try:
                    options = f"loop,{OPTIONS}"
                    self.commands.run("mount", "-t", "btrfs", "-o", options, self.image, self.path)
                except ProcessError as error:
                    reason = f"the store {self.image} cannot be mounted: {error}"
                    raise FailoverError(reason) from None
                written = f"{uptime():.0f} {self._sectors_written()}"
                replace_text(self._run / "written", written, durable=False)
                for name in ("snapshots", "pins"):
                    (self.path / name).mkdir(exist_ok=True)
            elif not self._has_options:
                # A script has mounted it, or the program of an older release.
                with suppress(ProcessError):
                    self.commands.run("mount", "-o", f"remount,{OPTIONS}", self.path)
            self._has_options = True
        return self._mount_entry()

    @in_thread
    def make(self) -> None:
        with self._making:
            if not self.image.exists():
                self._create()
            device, *_ = self._mount()
            if self._is_grown:
                return
            self._trim(device)
            if self.image.stat().st_size < self._settings.megabytes * MB:
                try:
                    self._allocate(self.image)
                except FailoverError:
                    self._trim(device)
                    raise
                self.commands.run("losetup", "-c", device)
                self._btrfs("filesystem", "resize", "max", self.path)
            self._is_grown = True

    def _create(self) -> None:
        self.image.parent.mkdir(mode=0o700, exist_ok=True)
        new = self.image.with_name(f"{self.image.name}.new")
        try:
            new.write_bytes(b"")
            self._allocate(new)
            # With --mixed, a commit writes small blocks, and each only once.
            self.commands.run("mkfs.btrfs", "-qfK", "--mixed", new)
            sync(new)
            new.rename(self.image)
            sync(self.image.parent)
        finally:
            new.unlink(missing_ok=True)

    def _allocate(self, file: Path) -> None:
        """Grows the btrfs image to its configured size by writing zeros. After fallocate, the first
        write to each block would also update the metadata of the phone's file system."""
        size = self._settings.megabytes * MB
        missing = size - file.stat().st_size
        if missing + SPARE_MB * MB > free_bytes(file.parent):
            raise self._too_large()
        try:
            with file.open("ab", buffering=0) as stream:
                zeros = bytes(_ZEROS_MB * MB)
                while missing > 0:
                    missing -= stream.write(memoryview(zeros)[:missing])
                    # So that the zeros neither fill the memory, nor hold up a database for long.
                    os.fdatasync(stream.fileno())
                    self._zeroed += 1
        except OSError:
            raise self._too_large() from None

    def _too_large(self) -> FailoverError:
        return FailoverError(
            f"stacks.{self._settings.stack}.failoverSize: a store of {self._settings.megabytes} MB "
            f"does not fit, because the disk has {free_bytes(self.image.parent) // MB} MB free, "
            f"and {SPARE_MB} MB must stay free. Write a smaller failoverSize, or free disk"
        )

    def _trim(self, device: str) -> None:
        """Truncates the image file to its file system's size, which undoes a failed enlargement."""
        shown = self.commands.run("btrfs", "filesystem", "show", "--raw", self.path)
        used = re.search(r"devid +\d+ size (\d+)", shown)
        if used and self.image.stat().st_size > int(used[1]):
            os.truncate(self.image, int(used[1]))
            self.commands.run("losetup", "-c", device)

    @in_thread
    def remove(self) -> None:
        # A store that is just being made would appear afterwards.
        with self._making:
            if self._mount_entry():
                self.commands.run("umount", "-l", self.path)
            self.image.unlink(missing_ok=True)
            self._is_grown = False
        # The stores of other stacks may still be there.
        with suppress(OSError):
            self.image.parent.rmdir()

    def _sectors_written(self) -> int:
        device = Path(self._mount_entry()[0]).name
        return int(Path(f"/sys/block/{device}/stat").read_text().split()[_SECTORS_WRITTEN])

    def usage(self) -> dict[str, int | str]:
        if not self._mount_entry():
            return {}
        facts = os.statvfs(self.path)
        mounted, sectors = map(int, (read_line(self._run / "written") or "0 0").split())
        written = (self._sectors_written() - sectors) * _SECTOR_BYTES
        return {
            "used": int(100 - 100 * facts.f_bavail / facts.f_blocks),
            "written": int(written * _DAY / max(uptime() - mounted, _HOUR)),
        }

    def progress(self) -> int:
        return self.commands.progress() + self._zeroed

    def has_live(self) -> bool:
        return os.path.isdir(self.folder(LIVE))  # noqa: PTH112  False after an error of the disk

    @in_thread
    def create_live(self) -> None:
        self._btrfs("subvolume", "create", self.folder(LIVE))
        self._commit()

    @in_thread
    def restore_live(self, snapshot: str, generation: int) -> None:
        new = self.path / f"{LIVE}.new"
        if new.exists():
            self._btrfs("subvolume", "delete", new)
        self._btrfs("subvolume", "snapshot", self.folder(snapshot), new)
        for volume, own in self.generations(snapshot).items():
            if generation > own:
                (new / volume / GENERATION).write_text(f"{generation}\n")
        # The live data appears only when it has its generation.
        self._commit()
        new.rename(self.folder(LIVE))
        self._commit()

    @in_thread
    def delete(self, name: str) -> None:
        self._btrfs("subvolume", "delete", self.folder(name))
        if name == LIVE:
            self._commit()

    def _commit(self) -> None:
        self._btrfs("filesystem", "sync", self.path)

    def new_name(self) -> str:
        return Path("/proc/sys/kernel/random/uuid").read_text().strip()

    @in_thread
    def take_snapshot(self, snapshot: str) -> None:
        self._btrfs("subvolume", "snapshot", "-r", self.folder(LIVE), self.folder(snapshot))

    def start_send(self, snapshot: str, parent: str) -> subprocess.Popen[str]:
        changes = ("-p", self.folder(parent)) if parent else ()
        return self.commands.start("btrfs", "-q", "send", *changes, self.folder(snapshot))

    @in_thread
    def receive(self, snapshot: str, stream: int) -> None:
        words = ("btrfs", "-q", "receive", "--chroot", self.path / "snapshots")
        self._receiver = self.commands.start(*words, stdin=stream)
        self.commands.finish(self._receiver)
        if not self._is_complete(snapshot):
            raise FailoverError("the snapshot did not arrive completely")
        self._commit()

    def abort_receive(self) -> None:
        if self._receiver:
            self._receiver.kill()

    def snapshots(self) -> list[str]:
        # `volume.sh take` writes a marker before its snapshot, so the markers are read last.
        names = entries(self.path / "snapshots")
        return [name for name in names if not (self._run / f"in_flight.{name}").exists()]

    def _facts(self, name: str) -> dict[str, str]:
        shown = self.commands.run("btrfs", "subvolume", "show", self.folder(name))
        pairs = (line.partition(":") for line in shown.splitlines())
        return {key.strip(): value.strip() for key, _, value in pairs}

    def _is_complete(self, snapshot: str) -> bool:
        """Whether a snapshot was fully received, which btrfs shows by making it read-only."""
        return self.folder(snapshot).is_dir() and self._facts(snapshot)["Flags"] == "readonly"

    is_complete = in_thread(_is_complete)

    @in_thread
    def has_parent(self, snapshot: str) -> bool:
        return self._facts(snapshot)["Parent UUID"] != "-"

    @in_thread
    def is_unchanged_since(self, snapshot: str) -> bool:
        # A write counts only when btrfs has committed it.
        self._commit()
        live, taken = self._facts(LIVE), self._facts(snapshot)
        # On some kernels, a snapshot leaves the generation of its source as it is.
        is_unchanged = int(live["Generation"]) <= int(taken["Gen at creation"])
        return is_unchanged and taken["Parent UUID"] == live["UUID"]

    def generations(self, name: str) -> dict[str, int]:
        folder = self.folder(name)
        texts = {volume: read_line(folder / volume / GENERATION) for volume in entries(folder)}
        return {volume: int(text) if text.isdecimal() else 0 for volume, text in texts.items()}

    def pins(self) -> dict[str, str]:
        folder = self.path / "pins"
        names = (name for name in entries(folder) if not name.endswith(".new"))
        return {pin: snapshot for pin in names if (snapshot := read_line(folder / pin))}

    def pin_age(self, pin: str) -> float:
        with suppress(OSError):
            return time.time() - (self.path / "pins" / pin).stat().st_mtime
        return 0

    @in_thread
    def pin(self, pin: str, snapshot: str) -> None:
        replace_text(self.path / "pins" / pin, snapshot)

    @in_thread
    def unpin(self, pin: str) -> None:
        (self.path / "pins" / pin).unlink(missing_ok=True)
