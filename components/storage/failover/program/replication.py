"""Replicates btrfs snapshots from a stack's primary phone to its standby phone."""

from collections import defaultdict
from collections.abc import Generator
from contextlib import AbstractAsyncContextManager, contextmanager, suppress

from .interfaces import FailoverError, PeerUnreachableError
from .node import StackContext
from .protocol import Role
from .record import NOBODY, Record

# The pin of the last snapshot that came from the primary.
LATEST = "latest"
# Followed by a phone's name: the pin of the last snapshot sent to that phone.
SENT = "sent."
# The snapshot with which this phone became the primary. The old primary has it, too.
INHERITED = f"{SENT}_old"
# Followed by the sender's name: an extra pin on a snapshot that arrived before this phone was the
# standby. It may be newer than the snapshot with which a different phone takes over.
SEEDED = "seeded."
# A former standby that returns within this time needs only the changes. Until then, the pin keeps
# old data in the store.
SENT_PIN_SECONDS = 3600


class Replication:
    """The sending and the receiving side of snapshot transfers."""

    def __init__(self, node: StackContext) -> None:
        self._node = node
        self._machine = node.machine
        self._store = node.world.store
        self._peers = node.world.peers
        # The snapshots of running transfers, which have no pin yet.
        self._in_flight: list[str] = []
        self.is_making_store = False
        self._sending = defaultdict[str, AbstractAsyncContextManager[None]](
            node.world.scheduler.mutex
        )
        self._receiving = node.world.scheduler.mutex()
        self._pruning = node.world.scheduler.mutex()

    def latest(self) -> str:
        """Returns the last snapshot that this phone received from a primary; empty if none."""
        return self._store.pins().get(LATEST, "")

    async def prune(self) -> None:
        async with self._pruning:
            for snapshot in self._store.snapshots():
                if snapshot not in self._in_flight and snapshot not in self._store.pins().values():
                    await self._store.delete(snapshot)

    async def unpin_all(self, prefix: str) -> None:
        for pin in [pin for pin in self._store.pins() if pin.startswith(prefix)]:
            await self._store.unpin(pin)

    # On the primary.

    async def replicate(self) -> None:
        """Sends a snapshot to the standby, and unpins old snapshots kept for former standbys."""
        standby = self._machine.record.standby
        await self.send_to(standby)
        if seeded := self._machine.seeded:
            # Raft may still accept it as the standby, so it must not fall behind.
            with suppress(FailoverError):
                await self.send_to(seeded)
        for pin in list(self._store.pins()):
            is_former = pin.startswith(SENT) and pin != SENT + standby
            if is_former and self._store.pin_age(pin) > SENT_PIN_SECONDS:
                await self._store.unpin(pin)

    async def seed_standby(self) -> None:
        """Sets up a new standby: sends a snapshot to the first eligible phone that accepts it."""
        machine, failure = self._machine, None
        record = machine.record
        for phone in machine.candidates(self._node.now()):
            if machine.has_refused(phone, self._node.now()):
                reason = f"the last snapshot for {phone} failed; its store may be full"
                failure = FailoverError(reason)
                continue
            try:
                # The first transfer may be long, so a short one follows.
                await self.send_to(phone)
                await self.send_to(phone)
            except FailoverError as error:
                failure = error
            else:
                if machine.record == record:
                    machine.seeded = phone
                    self._node.world.scheduler.wake()
                return
        if record.standby == NOBODY and not str(failure or ""):
            raise FailoverError("no other phone that fits is ready")
        if failure and (record.standby == NOBODY or machine.soft.wanted):
            raise failure

    async def send_to(self, phone: str) -> None:
        """Sends a snapshot to ``phone``. Transfers to one phone run in order, one at a time."""
        async with self._sending[phone]:
            await self._transfer(phone)

    async def _transfer(self, phone: str) -> None:
        began = self._node.now()
        parent = await self._peers.call(phone, f"latest {self._machine.record.text}")
        snapshot = self._store.new_name()
        try:
            with self._under_way(parent), self._under_way(snapshot):
                async with self._pruning:
                    is_shared = bool(parent) and await self._store.is_complete(parent)
                if not (is_shared and await self._store.is_unchanged_since(parent)):
                    await self._send(phone, snapshot, parent if is_shared else "")
                elif self._store.pins().get(SENT + phone) != parent:
                    # The snapshot had arrived, but its acknowledgement was lost.
                    await self._store.pin(SENT + phone, parent)
        except FailoverError:
            await self.prune()
            raise
        self._machine.on_synced(phone, began)
        await self.prune()

    async def _send(self, phone: str, snapshot: str, parent: str) -> None:
        await self._store.take_snapshot(snapshot)
        try:
            await self._peers.send(phone, snapshot, parent)
        except FailoverError as error:
            # Only a broken connection is worth a quick retry. A full store would refuse again.
            if not isinstance(error, PeerUnreachableError):
                self._machine.on_refused(phone, self._node.now())
            raise
        await self._store.pin(SENT + phone, snapshot)

    @contextmanager
    def _under_way(self, snapshot: str) -> Generator[None]:
        self._in_flight.append(snapshot)
        try:
            yield
        finally:
            self._in_flight.remove(snapshot)

    # On the standby, or on a candidate.

    async def answer_latest(self, caller: str, record: Record) -> str:
        """Prepares the stack's btrfs disk image for a new snapshot, and returns the name of the
        last snapshot that this phone received. Fails if this phone could not run the stack, so
        that the primary picks another standby."""
        await self._node.learn(record)
        has_store = await self._store.mount()
        self._check_sender(caller)
        if self._machine.role is Role.STANDBY:
            await self.unpin_all(SEEDED)
        else:
            await self._node.world.fence.check()
        self.is_making_store = True
        try:
            await self._store.make()
        except FailoverError:
            # A store that cannot grow still takes snapshots.
            if not has_store:
                raise
        finally:
            self.is_making_store = False
        # This phone may get the volumes' label before it has opened them. Without its Docker, it
        # still takes snapshots.
        with suppress(FailoverError):
            await self._node.world.volumes.seal_missing()
        return self.latest()

    async def answer_receive(self, caller: str, snapshot: str, stream: int) -> None:
        """Receives a snapshot, which replaces the previous one only once it is complete."""
        self._check_sender(caller)
        # sshd notices only after hours that the connection of an earlier transfer broke.
        self._store.abort_receive()
        async with self._receiving:
            await self.prune()
            try:
                with self._under_way(snapshot):
                    await self._store.receive(snapshot, stream)
                    await self._keep_unless_ancestor(snapshot)
                    await self._accept(caller, snapshot)
            except FailoverError:
                await self.prune()
                raise
            await self.prune()

    async def _accept(self, caller: str, snapshot: str) -> None:
        # Under the mutex, so that the snapshot does not change once this phone takes over.
        async with self._node.mutex:
            self._check_sender(caller)
            is_standby = self._machine.role is Role.STANDBY
            await self._store.pin(LATEST, snapshot)
            await self.unpin_all(SEEDED)
            if not is_standby:
                await self._store.pin(SEEDED + caller, snapshot)
            await self._node.world.memory.save_generation(0)

    def _check_sender(self, caller: str) -> None:
        machine = self._machine
        if machine.record.home != caller or machine.has_resigned or self._store.has_live():
            raise FailoverError

    async def _keep_unless_ancestor(self, snapshot: str) -> None:
        """Copies the data of the previously received snapshot into new Docker volumes, so that it
        is not lost. Does nothing if ``snapshot`` descends from that snapshot."""
        earlier = self.latest()
        # With a parent, the primary had the earlier snapshot, and has sent only the changes.
        if not earlier or await self._store.has_parent(snapshot):
            return
        seeds = [pin for pin, it in self._store.pins().items() if it == earlier]
        # Also if it came from a phone with the caller's name, which may have been replaced since.
        may_be_ahead = any(pin.startswith(SEEDED) for pin in seeds)
        generations = self._store.generations(snapshot)
        for volume, generation in self._store.generations(earlier).items():
            if may_be_ahead or generations.get(volume, 0) != generation:
                await self._node.world.volumes.set_aside(earlier, volume)
