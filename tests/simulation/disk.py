"""A phone's disk: the store, Docker's volume, and the failover program's files.

``contract`` compares the store and the volume with real btrfs and Docker.
"""

from dataclasses import dataclass, replace

from components.storage.failover.program.interfaces import LIVE, FailoverError
from components.storage.failover.program.replication import LATEST
from components.storage.failover.program.state import HardState, SoftState

from .loop import sleep

STACK, VOLUME, SERVICE = "app", "app_data", "app_db"
# btrfs commits by itself after so long.
COMMIT_SECONDS = 15


@dataclass(eq=False, slots=True)
class Files:
    """A volume's data. Each bit of ``writes`` is a write. The last was at the time ``written``.
    ``images`` is the text of the record beside the data."""

    writes: int = 0
    written: int = 0
    generation: int = 0
    images: str = ""

    def copy(self, generation=None):
        generation = self.generation if generation is None else generation
        return Files(self.writes, self.written, generation, self.images)


@dataclass(eq=False, slots=True)
class Subvolume:
    """``files`` is None if it lacks the volume. A snapshot was taken of the subvolume ``source``,
    when that had so many ``changes``. A received one ``counts`` only from its first pin."""

    files: Files | None = None
    changes: int = 0
    source: object = None
    is_complete: bool = True
    has_parent: bool = False
    counts: bool = True


@dataclass(slots=True)
class Stream:
    """A snapshot on its way. It arrives after ``seconds``, unless ``is_broken()`` by then."""

    files: Files | None
    parent: str
    seconds: float
    is_broken: object


class Store:
    """``interfaces.Store``. A change is visible before the call returns, as in a thread."""

    def __init__(self, phone):
        self._phone = phone
        self.exists = self.is_full = False
        self.subvolumes = {}
        self._pins, self._pinned_at = {}, {}
        # What a power cut would bring back: the time, the mapping, the key and its value.
        self._unsynced = []
        self._receiver = None

    def cut_power(self, *, loses_unsynced):
        for time, mapping, key, value in reversed(self._unsynced):
            if loses_unsynced and self._phone.loop.now - time < COMMIT_SECONDS:
                mapping.setdefault(key, value)
        self._commit()

    def _commit(self):
        self._unsynced = []

    def _remove(self, mapping, key):
        if key in mapping:
            self._unsynced.append((self._phone.loop.now, mapping, key, mapping.pop(key)))

    @property
    def live(self):
        return self.subvolumes.get(LIVE)

    @property
    def latest(self):
        return self.subvolumes.get(self._pins.get(LATEST))

    def _need(self, name):
        if name not in self.subvolumes:
            raise FailoverError(f"there is no subvolume {name}")
        return self.subvolumes[name]

    def _add(self, name, subvolume):
        if name in self.subvolumes or not self.exists:
            raise FailoverError(f"the subvolume {name} cannot be made")
        self.subvolumes[name] = subvolume
        self._commit()

    async def mount(self):
        return self.exists

    async def make(self):
        if not self.exists:
            await self._phone.step(copies=True)
            self.exists = True

    def erase(self):
        removed = [it.files for it in self.subvolumes.values() if it.counts]
        self.exists, self.subvolumes, self._pins = False, {}, {}
        self._commit()
        self._phone.on_removed(*removed)

    async def remove(self):
        self.erase()
        await self._phone.step()

    def has_live(self):
        return LIVE in self.subvolumes

    async def create_live(self):
        self._add(LIVE, Subvolume())
        await self._phone.step()

    async def restore_live(self, snapshot, generation):
        await self._phone.step()
        files = self._need(snapshot).files
        self._add(LIVE, Subvolume(files and files.copy(max(generation, files.generation))))
        await self._phone.step()

    async def delete(self, name):
        subvolume = self._need(name)
        self._remove(self.subvolumes, name)
        if name == LIVE:
            self._commit()
        if subvolume.counts:
            self._phone.on_removed(subvolume.files)
        await self._phone.step()

    def new_name(self):
        return self._phone.new_name()

    async def take_snapshot(self, snapshot):
        live = self._need(LIVE)
        self._add(snapshot, Subvolume(live.files and live.files.copy(), live.changes, live))
        await self._phone.step()

    def stream(self, snapshot, parent, seconds=0, is_broken=bool):
        if not all(self._need(name).is_complete for name in (snapshot, parent) if name):
            raise FailoverError("a subvolume is not read-only")
        files = self.subvolumes[snapshot].files
        return Stream(files and files.copy(), parent, seconds, is_broken)

    async def receive(self, snapshot, stream):
        if stream.parent and not self._need(stream.parent).is_complete:
            raise FailoverError("the parent is not complete")
        arriving = Subvolume(is_complete=False, has_parent=bool(stream.parent), counts=False)
        self._add(snapshot, arriving)
        self._receiver = receiver = self._phone.loop.current
        await sleep(stream.seconds)
        if self._receiver is receiver and stream.is_broken():
            # sshd notices a broken connection only after hours.
            await sleep(self._phone.hang_seconds)
        if self._receiver is not receiver or stream.is_broken() or self.is_full:
            raise FailoverError("the snapshot did not arrive completely")
        self._receiver = None
        arriving.files, arriving.is_complete = stream.files, True
        self._commit()
        await self._phone.step()

    def abort_receive(self):
        if self._receiver:
            self._phone.loop.wake(self._receiver)
            self._receiver = None

    def snapshots(self):
        return [name for name in self.subvolumes if name != LIVE]

    async def is_complete(self, snapshot):
        return snapshot in self.subvolumes and self.subvolumes[snapshot].is_complete

    async def has_parent(self, snapshot):
        return self._need(snapshot).has_parent

    async def is_unchanged_since(self, snapshot):
        self._commit()
        live, taken = self._need(LIVE), self._need(snapshot)
        return taken.source is live and taken.changes == live.changes

    def generations(self, name):
        files = name in self.subvolumes and self.subvolumes[name].files
        return {VOLUME: files.generation} if files else {}

    def pins(self):
        return self._pins

    def pin_age(self, pin):
        return self._phone.loop.now - self._pinned_at[pin]

    async def pin(self, pin, snapshot):
        if not self.exists:
            raise FailoverError("there is no store")
        earlier = self.latest
        self._pins[pin], self._pinned_at[pin] = snapshot, self._phone.loop.now
        if pin == LATEST:
            self._need(snapshot).counts = True
            self._phone.on_latest(earlier and earlier.files)
        await self._phone.step()

    async def unpin(self, pin):
        earlier = self.latest
        self._remove(self._pins, pin)
        if pin == LATEST and earlier:
            self._phone.on_removed(earlier.files)
        await self._phone.step()

    def usage(self):
        return {"used": 10, "written": 0} if self.exists else {}

    def progress(self):
        return self._phone.steps


class Volumes:
    """``interfaces.StackVolumes``, with the volume's folders: ``plain`` is ``_data``, ``waiting``
    is on its way into the store, and ``new`` on its way to ``plain``. ``aside`` is by name."""

    def __init__(self, phone, store):
        self._phone, self._store = phone, store
        self.plain = self.waiting = self.new = None
        self.is_sealed = self.is_mounted = False
        self.aside = {}

    @property
    def visible(self):
        """The files that a new container would get; None if there are none, or it cannot start."""
        return self._store.live.files if self.is_mounted else self.plain

    def named(self, name):
        """The files of the volume, or of a set-aside copy."""
        self._phone.need_docker()
        if files := self.visible if name == VOLUME else self.aside.get(name):
            return files
        raise FailoverError(f"the volume {name} is not here")

    def count_change(self):
        """A command has written into the volume, so the standby needs a new snapshot."""
        if self.is_mounted:
            self._store.live.changes += 1

    def is_open(self, volume):
        return self.is_mounted

    def exists(self, volume):
        return self.visible is not None

    async def containers(self):
        self._phone.need_docker()
        return [self._phone.container] if self._phone.container else []

    async def _stop_containers(self):
        await sleep(2)
        self._phone.need_docker()
        self._phone.stop_container()

    async def seal(self, volume):
        self._phone.need_docker()
        live = self._store._need(LIVE)
        if live.files:
            dropped, self.new = self.new, None
            self._phone.on_removed(dropped)
        else:
            self.finish_swap()
        if self.plain:
            self.plain, self.waiting = None, self.plain
        self.is_sealed = True
        if self.waiting or not live.files:
            await self._stop_containers()
            await self._phone.step(copies=True)
        if not live.files:
            live.files = self.waiting.copy() if self.waiting else Files()
            live.changes += 1
            await self._phone.step()
        elif self.waiting:
            self.keep_aside(self.waiting)
        dropped, self.waiting = self.waiting, None
        self._phone.on_removed(dropped)

    async def seal_missing(self):
        if not (self.visible or self.is_sealed):
            self._phone.need_docker()
            self.is_sealed = True

    def finish_swap(self):
        if self.new and not self.plain:
            self.plain, self.new, self.is_sealed = self.new, None, False

    async def open(self, volume):
        if not self._store._need(LIVE).files:
            raise FailoverError(f"the store lacks {volume}")
        self.is_mounted = True
        self._phone.on_startable()
        await self._phone.step()

    async def close(self):
        self.is_mounted = False
        if self._store.generations(LIVE):
            await self._stop_containers()

    async def unseal(self, volume):
        live = self._store._need(LIVE)
        if live.files:
            await self.seal(volume)
            await self._phone.step(copies=True)
            self.new = live.files.copy(live.files.generation + 1)
            await self._phone.step()
            live.files = None
            live.changes += 1
            await self._phone.step()
        elif self.waiting:
            self.new, self.waiting = self.waiting, None
        self.finish_swap()
        self._phone.on_startable()

    def keep_aside(self, files):
        """Returns the name of the copy; nothing if there are no files."""
        if not files or not files.writes:
            return ""
        self._phone.need_docker()
        name = f"{VOLUME}.moved-{self._phone.new_name()}"
        self.aside[name] = files.copy(generation=0)
        return name

    async def set_aside(self, name, volume):
        await self._phone.step(copies=True)
        self.keep_aside(self._store._need(name).files)
        await self._phone.step()

    async def drop_removed(self, kept):
        """Nobody runs `docker volume rm` here."""

    async def remove_sealed(self):
        if self.is_sealed and not self.waiting:
            self._phone.need_docker()
            dropped, self.new, self.is_sealed = self.new, None, False
            self._phone.on_removed(dropped)

    async def check_room_in_store(self):
        """The disks here are large."""

    async def check_room_on_disk(self):
        """The disks here are large."""

    async def pull(self, images):
        """No task here waits for its image."""


class Memory:
    """``interfaces.Memory``."""

    def __init__(self, phone):
        self._phone = phone
        self.hard, self.soft, self.next_generation = HardState(), SoftState(), 0

    def load(self):
        return self.hard, replace(self.soft, synced=dict(self.soft.synced))

    async def save(self, hard):
        if hard.record.home != self.hard.record.home:
            self.soft.lease_start = SoftState().lease_start
        await self._phone.step()
        self.hard = hard
        await self._phone.step()

    def note(self, soft):
        vars(self.soft).update(vars(soft), synced=soft.synced.copy())

    def generation(self):
        return self.next_generation

    async def save_generation(self, generation):
        if generation != self.next_generation:
            self.next_generation = generation
            await self._phone.step()
