"""The I/O interfaces of the failover program. Methods that wait are coroutines, and other tasks run
only while they wait. Each method raises :class:`FailoverError` on failure."""

from collections.abc import Collection, Coroutine, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Protocol

from .record import Record
from .state import HardState, SoftState

# The name of the writable subvolume that the services use. It is accepted as a snapshot name.
LIVE = "live"
# A phone whose disk hangs must not block the snapshots for other phones.
STALL_SECONDS = 300


class FailoverError(Exception):
    """A failure with a message for the user. It has no message if a peer is not ready yet."""


class PeerUnreachableError(FailoverError):
    """The connection to a phone failed or broke."""


class Scheduler(Protocol):
    """The clock and concurrency primitives, which the simulation replaces."""

    def now(self) -> float:
        """Returns the seconds since the phone's boot, including time spent suspended."""
        ...

    async def pause(self, seconds: float) -> None:
        """Sleeps for ``seconds``, or until :meth:`wake` is called."""

    def wake(self) -> None:
        """Ends the current :meth:`pause` early, or the next one if none is in progress."""

    def spawn(self, work: Coroutine[Any, Any, None]) -> None: ...

    def mutex(self) -> AbstractAsyncContextManager[None]: ...


class Memory(Protocol):
    """Stores what this phone knows about a stack's failover, such as which phone is the primary."""

    def load(self) -> tuple[HardState, SoftState]: ...

    async def save(self, hard: HardState) -> None:
        """Writes ``hard`` to disk, so that it survives a power cut."""

    def note(self, soft: SoftState) -> None: ...

    def generation(self) -> int:
        """Returns the minimum version number that the volumes' data gets when this phone next
        becomes the primary, or 0 if no command has set one."""
        ...

    async def save_generation(self, generation: int) -> None: ...


class Peers(Protocol):
    """RPC to the failover program for this stack on any phone, including this one."""

    async def call(self, phone: str, request: str) -> str:
        """Sends a request (see the module ``requests``) to a phone, and returns the reply."""
        ...

    async def send(self, phone: str, snapshot: str, parent: str) -> None:
        """Sends a btrfs snapshot, and waits until ``phone`` accepts it. With a ``parent`` snapshot
        that both phones have, the transfer is incremental. It fails after :data:`STALL_SECONDS`
        without progress."""


class SwarmApi(Protocol):
    """The Swarm API of a manager. Its replies may be stale."""

    async def record(self) -> Record: ...

    async def propose(self, record: Record) -> None:
        """Tries to create a Swarm config that names the stack's primary and standby phones. Swarm
        accepts one per version (``record.epoch``), and may accept it even if the call fails."""

    async def nodes(self) -> Mapping[str, str]:
        """Returns each phone's node state and availability, such as ``ready/active``."""
        ...

    async def label(self, phone: str) -> None:
        """Makes the phone the only one on which Swarm starts the stack's services."""

    async def images(self) -> Sequence[str]: ...


class Store(Protocol):
    """The btrfs disk image that holds the stack's volumes on this phone. It contains snapshots and,
    on the phone that runs the stack, the writable subvolume :data:`LIVE` that the services use.
    A pin is a named reference that protects a snapshot from pruning."""

    async def mount(self) -> bool:
        """Mounts the stack's btrfs disk image if it exists, and returns whether it is writable."""
        ...

    async def make(self) -> None:
        """Creates the stack's btrfs file system, or grows it to its configured size."""

    async def remove(self) -> None: ...

    def has_live(self) -> bool: ...

    async def create_live(self) -> None:
        """Creates the stack's writable btrfs subvolume (:data:`LIVE`), without data."""

    async def restore_live(self, snapshot: str, generation: int) -> None:
        """Creates the btrfs subvolume that the services use from a snapshot, and syncs it to disk.
        Each volume's data version (:meth:`generations`) is raised to at least ``generation``."""

    async def delete(self, name: str) -> None:
        """Deletes a snapshot, or the writable subvolume :data:`LIVE`."""

    def new_name(self) -> str:
        """Returns a globally unique snapshot name."""
        ...

    async def take_snapshot(self, snapshot: str) -> None: ...

    async def receive(self, snapshot: str, stream: int) -> None:
        """Reads a snapshot from a file descriptor. A failure may leave a partial snapshot."""

    def abort_receive(self) -> None: ...

    def snapshots(self) -> Collection[str]:
        """Lists the snapshots, including partial ones, except those that a backup is reading."""
        ...

    async def is_complete(self, snapshot: str) -> bool: ...

    async def has_parent(self, snapshot: str) -> bool:
        """Whether a snapshot was received as an incremental transfer."""
        ...

    async def is_unchanged_since(self, snapshot: str) -> bool:
        """Whether the snapshot is of the current writable subvolume, and has all its writes."""
        ...

    def generations(self, name: str) -> Mapping[str, int]:
        """Returns the data version of each Docker volume in the btrfs subvolume ``name``. This
        counter increases when a volume moves to another phone or its contents are replaced."""
        ...

    def pins(self) -> Mapping[str, str]: ...

    def pin_age(self, pin: str) -> float: ...

    async def pin(self, pin: str, snapshot: str) -> None:
        """Protects a snapshot from pruning with the reference ``pin``. Both survive a power cut."""

    async def unpin(self, pin: str) -> None: ...

    def usage(self) -> Mapping[str, int | str]:
        """Returns the btrfs disk image's ``used`` percentage, and the bytes ``written`` per day."""
        ...

    def progress(self) -> int: ...


class StackVolumes(Protocol):
    """The stack's Docker volumes on this phone. A volume is *sealed* if its ``_data`` folder is a
    broken symlink, so that Docker cannot start a container with it. To *open* the volume is to
    mount its files from the stack's btrfs disk image over this placeholder."""

    def is_open(self, volume: str) -> bool: ...

    def exists(self, volume: str) -> bool: ...

    async def containers(self) -> Sequence[str]:
        """Returns the ids of the running containers that use the stack's volumes."""
        ...

    async def seal(self, volume: str) -> None:
        """Moves a plain Docker volume's files into the writable btrfs subvolume, and leaves a
        placeholder. If the subvolume already has this volume, the files go to a new Docker volume
        ``VOLUME.moved-<time>`` instead. After a crash, the next call finishes the move."""

    async def seal_missing(self) -> None:
        """Creates a placeholder for each volume that this phone lacks, so that a container fails to
        start instead of getting an empty volume."""

    async def open(self, volume: str) -> None: ...

    async def close(self) -> None:
        """Unmounts all of the stack's volumes, and stops the containers that use them."""

    async def unseal(self, volume: str) -> None:
        """Moves a volume's files from the writable btrfs subvolume back to a plain Docker volume,
        and increments the version number of its data."""

    async def set_aside(self, name: str, volume: str) -> None:
        """Copies ``volume`` from the btrfs subvolume ``name`` into a new Docker volume named
        ``VOLUME.moved-<time>``."""

    async def drop_removed(self, kept: Collection[str]) -> None:
        """Removes the folders that `docker volume rm` has left behind in the writable btrfs
        subvolume, except those of the volumes in ``kept``."""

    async def remove_sealed(self) -> None:
        """Removes the stack's placeholder Docker volumes, which have no files on this phone."""

    async def check_room_in_store(self) -> None: ...

    async def check_room_on_disk(self) -> None: ...

    async def pull(self, images: Sequence[str]) -> None: ...


class Fence(Protocol):
    """A firewall rule that cuts containers off the network when this phone's lease (its permission
    to run the stack) expires. The kernel enforces it even if the failover daemon hangs or dies."""

    async def check(self) -> None:
        """Raises FailoverError if the kernel does not support firewall rules that expire."""

    async def move(self, containers: Sequence[str], end: float) -> None:
        """Sets the deadline after which the kernel drops all outgoing packets of these containers.
        ``end`` is in seconds since the phone's boot."""


@dataclass(frozen=True, kw_only=True)
class World:
    """All I/O interfaces that the failover agent of one stack uses on one phone."""

    scheduler: Scheduler
    memory: Memory
    peers: Peers
    swarm: SwarmApi
    store: Store
    volumes: StackVolumes
    fence: Fence
