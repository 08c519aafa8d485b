"""The imitated store and volume, for ``contract``."""

from unittest.mock import Mock

from components.storage.failover.program.interfaces import FailoverError

from . import contract
from .disk import Files
from .lab import Lab


def perform(operations, last, *, loses_unsynced):
    lab = Lab("abc", seed=0)
    lab.rules = Mock()
    work = contract.perform(ImitatedRig(lab, loses_unsynced), operations, last)
    task = lab.loop.forever(work)
    lab.loop.run(10**5, task)
    lab.close()
    return task.result


def _numbers(files):
    return [bit for bit in range(files.writes.bit_length()) if files.writes >> bit & 1]


class ImitatedRig:
    error = FailoverError

    def __init__(self, lab, loses_unsynced):
        home, standby, _ = lab.phones.values()
        self.store, self.volumes, self.standby = home.store, home.volumes, standby.store
        self._loses_unsynced = loses_unsynced
        standby.hang_seconds = 0

    async def write(self, number):
        """As a task would: Docker makes a missing volume, and refuses a sealed one."""
        volumes = self.volumes
        if not volumes.visible and not volumes.is_sealed:
            volumes.plain = Files()
        if not volumes.visible:
            raise FailoverError
        volumes.visible.writes |= 1 << number
        if volumes.is_mounted:
            self.store.live.changes += 1

    async def send(self, snapshot, parent, *, is_cut=False):
        stream = self.store.stream(snapshot, parent, is_broken=lambda: is_cut)
        await self.standby.receive(snapshot, stream)

    async def sync(self):
        for store in (self.store, self.standby):
            store.cut_power(loses_unsynced=False)

    async def cut_power(self):
        for store in (self.store, self.standby):
            store.cut_power(loses_unsynced=self._loses_unsynced)

    def is_sealed(self):
        return self.volumes.is_sealed and not self.volumes.is_mounted

    def writes_in(self, store, name):
        files = store.subvolumes[name].files
        return files and _numbers(files)

    def volume(self):
        files = self.volumes.visible
        return files and [files.generation, _numbers(files)]

    def set_aside(self):
        return [_numbers(files) for files in self.volumes.aside.values()]
