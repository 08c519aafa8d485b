"""The imitated world: phones, their links, their swarm, and chance."""

import random

from .loop import Loop
from .phone import Phone
from .rules import Rules
from .swarm import Swarm

# The time of day at which each life begins.
START = 1_800_000_000
# Stands in ``cuts`` for the owner's computer.
COMPUTER = "computer"


class Lab:
    """``cuts`` counts the faults that keep packets from going from one phone to another."""

    def __init__(self, names, seed):
        self.loop = Loop()
        self.chance = random.Random(seed)
        self.random = self.chance.random
        self.cuts = {}
        # The phones that the owner has switched off for the present command, as it asked.
        self.kept_off = []
        # When the last fault with a course of its own ends.
        self.unsteady_until = 0
        self._names = 0
        self._fuse, self._fault = 0, None
        self.rules = Rules(self)
        self.swarm = Swarm(self, names)
        self.phones = {name: Phone(name, self) for name in names}

    def time(self):
        return START + self.loop.now

    def new_name(self):
        self._names += 1
        return str(self._names)

    def is_linked(self, one, other):
        """TCP needs both directions."""
        cuts = self.cuts
        return not (cuts and (cuts.get((one.name, other.name)) or cuts.get((other.name, one.name))))

    def connects(self, one, other):
        return one.runs and other.runs and self.is_linked(one, other)

    def arm(self, fault, changes):
        """The fault strikes right after so many more changes of disks, the swarm or the state."""
        self.strike()
        self._fuse, self._fault = changes, fault

    def count_change(self):
        if self._fault:
            self._fuse -= 1
            if self._fuse <= 0:
                self.loop.interrupt = self.strike

    def strike(self):
        """At once, if a fault is armed."""
        fault, self._fault = self._fault, None
        if fault:
            fault()

    def close(self):
        for phone in self.phones.values():
            phone.stop_program()
        self.loop.close()
