"""Manages a stack's writable data when this phone becomes, or stops being, the primary."""

from .interfaces import LIVE, FailoverError
from .node import StackContext
from .protocol import Role
from .record import Record
from .replication import INHERITED, LATEST, SEEDED, SENT, Replication


class LiveData:
    """Sets up a stack's writable btrfs subvolume when this phone becomes the primary, and removes
    it when the role ends. Each method can be killed at any point, and resumes when retried."""

    def __init__(self, node: StackContext, replication: Replication) -> None:
        self._node = node
        self._machine = node.machine
        self._store = node.world.store
        self._volumes = node.world.volumes
        self._replication = replication

    async def adopt(self, record: Record) -> None:
        """Makes this phone a stack's first primary, with the data of its plain Docker volumes. In
        no other case does a phone with an empty btrfs disk image become the primary."""
        async with self._node.mutex:
            if not self._store.has_live():
                for volume in self._node.settings.volumes:
                    if not self._volumes.exists(volume):
                        raise FailoverError(f"the volume {volume} is not here")
                await self._replication.unpin_all("")
                await self._store.create_live()
            await self._node.save(self._machine.learn(record))

    async def open(self) -> None:
        """Mounts the stack's volumes, so that Docker can start its services. If this phone has just
        become the primary, it first creates the writable btrfs subvolume from the last snapshot
        that it received."""
        self._store.abort_receive()
        latest = self._replication.latest()
        if not self._store.has_live():
            await self._store.restore_live(latest, self._node.world.memory.generation())
        await self._node.world.memory.save_generation(0)
        if latest:
            await self._store.pin(INHERITED, latest)
            await self._replication.unpin_all(SEEDED)
            await self._store.unpin(LATEST)
        await self._volumes.drop_removed(kept=self._node.settings.volumes)
        for volume in self._all_volumes():
            if not self._volumes.is_open(volume):
                await self._volumes.seal(volume)
                # The copy into the store may have outlasted the lease.
                if not self._machine.may_open(self._node.now()):
                    return
                await self._volumes.open(volume)

    async def hand_over(self) -> None:
        machine, record = self._machine, self._machine.record
        machine.is_handing_over = True
        try:
            await self._volumes.close()
            await self._replication.send_to(record.standby)
            async with self._node.mutex:
                if machine.record == record:
                    await self._node.save(machine.resign())
                    self._node.world.scheduler.wake()
        finally:
            machine.is_handing_over = False
            machine.soft.wanted = ""

    async def step_down(self) -> None:
        """Deletes a former primary's live data. Writes that the new primary lacks are kept in
        volumes named ``NAME.moved-<time>``."""
        if await self._is_home():
            return
        await self._volumes.close()
        pins = self._store.pins()
        sent = pins.get(SENT + self._machine.record.home) or pins.get(INHERITED)
        if not (sent and await self._store.is_unchanged_since(sent)):
            for volume in self._store.generations(LIVE):
                await self._volumes.set_aside(LIVE, volume)
        async with self._node.mutex:
            if self._machine.role is Role.HOME:
                return
            if sent:
                await self._store.pin(LATEST, sent)
            await self._store.delete(LIVE)
            await self._replication.unpin_all(SENT)
        await self._replication.prune()

    async def _is_home(self) -> bool:
        """Whether this phone is the primary. It first waits for any running :meth:`adopt`, which
        creates the writable btrfs subvolume before it records this phone as the primary."""
        async with self._node.mutex:
            return self._machine.role is Role.HOME

    async def switch_off(self) -> None:
        """Disables failover: moves the data from the stack's btrfs disk image to plain volumes."""
        await self._volumes.close()
        await self._volumes.drop_removed(kept=())
        for volume in self._all_volumes():
            await self._volumes.unseal(volume)
        await self._store.delete(LIVE)

    def _all_volumes(self) -> list[str]:
        """Lists the stack's configured volumes, and former ones whose data is still in btrfs."""
        return [*dict.fromkeys([*self._node.settings.volumes, *self._store.generations(LIVE)])]
