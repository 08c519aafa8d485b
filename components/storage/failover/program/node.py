"""Connects one stack's failover state machine to its persistent storage."""

from .interfaces import World
from .protocol import StateMachine
from .record import Record
from .state import HardState, StackSettings


class StackContext:
    """The state that all parts of one stack's failover agent share.

    Code that changes the lease protocol's persistent state must hold ``mutex`` from reading the old
    state until the new one is on disk. ``errors`` has each background job's last error.
    """

    def __init__(self, settings: StackSettings, world: World) -> None:
        self.settings = settings
        self.world = world
        self.now = world.scheduler.now
        self.machine = StateMachine(settings, *world.memory.load(), self.now())
        self.mutex = world.scheduler.mutex()
        self.errors: dict[str, str] = {}

    async def save(self, hard: HardState) -> None:
        """Writes ``hard`` to disk, then gives it to the state machine. Callers hold ``mutex``."""
        old = self.machine.hard
        if hard == old:
            return
        await self.world.memory.save(hard)
        self.machine.on_saved(hard, self.now())
        if hard.record.home != old.record.home:
            self.errors.clear()
            self.world.memory.note(self.machine.soft)

    async def learn(self, record: Record) -> None:
        if record.epoch > self.machine.record.epoch:
            async with self.mutex:
                await self.save(self.machine.learn(record))
