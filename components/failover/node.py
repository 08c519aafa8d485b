"""One stack on one phone: its state machine, joined to the disk that keeps the machine's state."""

from .interfaces import World
from .protocol import StateMachine
from .record import Record
from .state import HardState, Settings


class Node:
    """What all parts of the program share.

    Whoever changes the hard state holds the ``mutex`` from the decision until the disk
    has the change. ``errors`` has by job why its last run failed.
    """

    def __init__(self, settings: Settings, world: World) -> None:
        self.settings = settings
        self.world = world
        self.now = world.scheduler.now
        self.machine = StateMachine(settings, *world.memory.load(), self.now())
        self.mutex = world.scheduler.mutex()
        self.errors: dict[str, str] = {}

    async def save(self, hard: HardState) -> None:
        """The caller holds the mutex."""
        old = self.machine.hard
        if hard == old:
            return
        await self.world.memory.save(hard)
        self.machine.on_saved(hard, self.now())
        if hard.record.home != old.record.home:
            self.errors.clear()
            self.world.memory.note(self.machine.soft)

    async def learn(self, record: Record) -> None:
        """Takes a record that a peer, a manager or the user's computer knows."""
        if record.epoch > self.machine.record.epoch:
            async with self.mutex:
                await self.save(self.machine.learn(record))
