"""All that the program needs of the world. A method that waits is a coroutine, and other work of
the program runs only meanwhile. Each raises :class:`FailoverError` if it fails."""

from collections.abc import Collection, Coroutine, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Protocol

from .record import Record
from .state import HardState, SoftState

# In the place of a snapshot's name: the subvolume in which the services write.
LIVE = "live"
# A phone whose disk hangs must not keep the snapshots from the other phones.
STALL_SECONDS = 300


class FailoverError(Exception):
    """The text is for the user. It is empty if the other phone is only not ready yet."""


class UnreachableError(FailoverError):
    """The connection to a phone failed or broke."""


class Scheduler(Protocol):
    """Time, and work that runs side by side."""

    def now(self) -> float:
        """The seconds since the phone's boot, with those in which it was suspended."""
        ...

    async def pause(self, seconds: float) -> None:
        """Waits so long, or until :meth:`wake`."""

    def wake(self) -> None:
        """Ends the present pause, or else the next one."""

    def spawn(self, work: Coroutine[Any, Any, None]) -> None: ...

    def mutex(self) -> AbstractAsyncContextManager[None]:
        """A new one."""
        ...


class Memory(Protocol):
    """Keeps the state machine's state."""

    def load(self) -> tuple[HardState, SoftState]: ...

    async def save(self, hard: HardState) -> None:
        """It then outlives a power cut."""

    def note(self, soft: SoftState) -> None: ...

    def generation(self) -> int:
        """The generation with which this phone is to take over; 0 for that of its snapshot."""
        ...

    async def save_generation(self, generation: int) -> None: ...


class Peers(Protocol):
    """The programs for this stack on all phones, this one's too."""

    async def call(self, phone: str, request: str) -> str:
        """The answer to one of the ``requests``."""
        ...

    async def send(self, phone: str, snapshot: str, parent: str) -> None:
        """Returns when the phone has accepted the snapshot. With a ``parent`` that both phones
        have, only the changes travel. It fails after :data:`STALL_SECONDS` without progress."""


class Swarm(Protocol):
    """Docker's swarm, as a manager sees it. An answer may be old."""

    async def record(self) -> Record: ...

    async def propose(self, record: Record) -> None:
        """Only one proposal wins each epoch. It may win although this call fails."""

    async def nodes(self) -> Mapping[str, str]:
        """By phone, a state such as ``ready/active``."""
        ...

    async def label(self, phone: str) -> None:
        """Makes the phone the only one on which Swarm starts the stack's services."""

    async def images(self) -> Sequence[str]: ...


class Store(Protocol):
    """The stack's data on this phone: :data:`LIVE` on the home, and read-only snapshots of it.

    A pin is a name for a snapshot that must stay.
    """

    async def mount(self) -> bool:
        """Returns whether the phone has a store that can be written."""
        ...

    async def make(self) -> None:
        """Makes the store, or lets it grow to its size."""

    async def remove(self) -> None: ...

    def has_live(self) -> bool: ...

    async def create_live(self) -> None:
        """An empty one."""

    async def restore_live(self, snapshot: str, generation: int) -> None:
        """Makes it from a snapshot, with at least this generation. It outlives a power cut."""

    async def delete(self, name: str) -> None:
        """Deletes a snapshot, or :data:`LIVE`."""

    def new_name(self) -> str:
        """A name for a snapshot that no phone has ever used."""
        ...

    async def take_snapshot(self, snapshot: str) -> None: ...

    async def receive(self, snapshot: str, stream: int) -> None:
        """Reads a snapshot from a file descriptor. A failure may leave a part of it."""

    def abort_receive(self) -> None: ...

    def snapshots(self) -> Collection[str]:
        """Also the partial ones, but not those that a backup reads just now."""
        ...

    async def is_complete(self, snapshot: str) -> bool: ...

    async def has_parent(self, snapshot: str) -> bool:
        """Whether a received snapshot came as changes to a different one."""
        ...

    async def is_unchanged_since(self, snapshot: str) -> bool:
        """Whether the snapshot was taken of the present :data:`LIVE`, and has all its writes."""
        ...

    def generations(self, name: str) -> Mapping[str, int]:
        """By volume, for a snapshot or :data:`LIVE`."""
        ...

    def pins(self) -> Mapping[str, str]: ...

    def pin_age(self, pin: str) -> float:
        """The seconds since it was set."""
        ...

    async def pin(self, pin: str, snapshot: str) -> None:
        """Pin and snapshot then outlive a power cut."""

    async def unpin(self, pin: str) -> None: ...

    def usage(self) -> Mapping[str, int | str]:
        """For the report: the percent ``used``, and the bytes ``written`` in a day."""
        ...

    def progress(self) -> int:
        """A number that changes while the store's work goes on."""
        ...


class Volumes(Protocol):
    """Docker's volumes of the stack on this phone. Docker starts no container with a *sealed*
    volume, until the phone *opens* it: the volume then shows its files in the live store."""

    def is_open(self, volume: str) -> bool: ...

    def exists(self, volume: str) -> bool:
        """Whether Docker has files of it."""
        ...

    async def containers(self) -> Sequence[str]:
        """Those that run on the volumes."""
        ...

    async def seal(self, volume: str) -> None:
        """Moves a plain volume into the live store. If that has the volume already, it sets the
        plain one aside. After a kill at any moment, it goes on."""

    async def seal_missing(self) -> None:
        """Seals the volumes that Docker does not have, and would make empty for a task."""

    async def open(self, volume: str) -> None: ...

    async def close(self) -> None:
        """Closes all volumes, and stops their containers."""

    async def unseal(self, volume: str) -> None:
        """Moves a volume out of the live store, with the next generation."""

    async def set_aside(self, name: str, volume: str) -> None:
        """Copies the volume from a snapshot or :data:`LIVE` to a volume ``NAME.moved-<time>``."""

    async def drop_removed(self, kept: Collection[str]) -> None:
        """Forgets the volumes whose files `docker volume rm` has deleted, except those ``kept``."""

    async def remove_sealed(self) -> None:
        """Removes the volumes that have no files on this phone."""

    async def check_room_in_store(self) -> None: ...

    async def check_room_on_disk(self) -> None: ...

    async def pull(self, images: Sequence[str]) -> None: ...


class Fence(Protocol):
    """Lets the kernel end a lease, because a frozen program would stop its containers too late."""

    async def check(self) -> None:
        """Fails if the kernel cannot do that."""

    async def move(self, containers: Sequence[str], end: float) -> None:
        """From the time ``end`` on, the kernel drops all that these containers send."""


@dataclass(frozen=True, kw_only=True)
class World:
    """The interfaces for one stack on one phone."""

    scheduler: Scheduler
    memory: Memory
    peers: Peers
    swarm: Swarm
    store: Store
    volumes: Volumes
    fence: Fence
