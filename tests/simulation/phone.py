"""A phone, with the real failover program on it, and the network between the phones."""

from dataclasses import dataclass
from types import coroutine

from components.storage.failover.program import requests
from components.storage.failover.program.agent import Agent
from components.storage.failover.program.interfaces import (
    STALL_SECONDS,
    FailoverError,
    PeerUnreachableError,
    World,
)
from components.storage.failover.program.state import SoftState

from .disk import Memory, Store, Volumes
from .loop import Process, Scheduler, sleep
from .swarm import ManagerApi

CONNECT_SECONDS, REQUEST_SECONDS = 5, 20
# ssh notices within so long that the other side of a transfer is gone.
ALIVE_SECONDS = 45
RESPAWN_SECONDS = 10


@dataclass(eq=False, slots=True)
class Container:
    """The service's task. It keeps the ``files`` that it started with. The kernel drops its packets
    after ``fence_end``. ``missed_fence``: its phone's program could not run before the first fence.
    ``is_orphan``: the managers have given it up."""

    files: object
    subvolume: object
    number: int
    missed_fence: bool
    fence_end: float | None = None
    is_orphan: bool = False
    version: int = 0
    service: str = ""


@dataclass(frozen=True, kw_only=True)
class Installation:
    """What `up` has left: the program's ``settings``, the ``secret`` of the phones' keys, and the
    ``host_keys`` that the phone accepts."""

    settings: object
    secret: str
    host_keys: dict


class Phone:
    """It is also the program's ``interfaces.Fence``. ``swarm_id`` is of the swarm that it is in."""

    hang_seconds = 7200

    def __init__(self, name, lab):
        self.name, self.lab, self.loop = name, lab, lab.loop
        self.host_key = f"ssh-ed25519 key{lab.new_name()}."
        self.store = Store(self)
        self.volumes = Volumes(self, self.store)
        self.memory = Memory(self)
        self.installation = self.agent = self.process = self.container = None
        # The files that a command has put beside the volume's, by whether that was in the store.
        self._staged = {}
        self.is_on = self.docker_runs = self.docker_is_enabled = True
        self.is_frozen = self.is_slow = False
        self.swarm_id, self.boot_time, self.steps = "", self.loop.now, 0
        self.new_name = lab.new_name

    @property
    def runs(self):
        return self.is_on and not self.is_frozen

    @property
    def unpacked(self):
        return self._staged.get(self.volumes.is_mounted)

    @unpacked.setter
    def unpacked(self, files):
        self._staged[self.volumes.is_mounted] = files

    # Power and programs.

    def cut_power(self):
        self.stop_program(PeerUnreachableError("the connection broke"))
        self.is_on = self.is_frozen = self.volumes.is_mounted = False
        self.container = None
        self.memory.soft = SoftState()
        self.store.cut_power(loses_unsynced=self.lab.random() < 0.5)

    def boot(self):
        if not self.is_on and self not in self.lab.kept_off:
            self.is_on, self.boot_time = True, self.loop.now - 30
            self.docker_runs = self.docker_is_enabled
            self.start_program()

    def freeze(self):
        self.is_frozen = self.is_on
        self._miss_fence()
        if self.process:
            self.process.is_frozen = True

    def thaw(self):
        self.is_frozen = False
        # The service is quicker than the program.
        self.lab.swarm.write(self)
        if self.process:
            self.loop.thaw(self.process)

    def start_program(self):
        if self.process or not self.is_on or not self.installation:
            return
        self.process = Process()
        self.process.is_frozen = self.is_frozen
        world = World(
            scheduler=Scheduler(self.loop, self.process, self.boot_time),
            memory=self.memory,
            peers=Peers(self),
            swarm=ManagerApi(self),
            store=self.store,
            volumes=self.volumes,
            fence=self,
        )
        self.agent = Agent(self.installation.settings, world)
        self.loop.spawn(self.process, self.agent.run())

    def stop_program(self, error=None):
        if self.process:
            self.loop.kill(self.process, error or FailoverError("the service does not run here"))
        self.process = self.agent = None
        self._miss_fence()

    def restart_program(self):
        self.stop_program()
        self.start_program()

    def _miss_fence(self):
        if self.container and self.container.fence_end is None:
            self.container.missed_fence = True

    # Docker.

    def need_docker(self):
        if not self.docker_runs:
            raise FailoverError("Docker does not answer")

    def stop_docker(self):
        self.docker_runs = False
        self.stop_container()

    def start_container(self, files):
        subvolume = self.store.live if self.volumes.is_mounted else None
        self.container = Container(files, subvolume, int(self.new_name()), not self.process)

    def stop_container(self):
        self.container = None

    async def check(self):
        """The kernel has what the fence needs."""

    async def move(self, containers, end):
        for container in containers:
            container.fence_end = self.boot_time + end

    # What the disk tells the rest of the lab.

    @coroutine
    def step(self, *, copies=False):
        """A change of the disk. Mostly it is quick, but flash stalls at times."""
        self.steps += 1
        self.lab.count_change()
        chance = self.lab.random()
        stall = 160 * chance if chance < 0.05 else 0.02
        seconds = 12 * chance if copies else stall
        yield seconds * 4 + 1 if self.is_slow else seconds

    def on_removed(self, *removed):
        for files in removed:
            if files and files.writes:
                self.lab.rules.on_removed(self, files)

    def on_latest(self, earlier):
        self.lab.rules.on_snapshot(self)
        self.on_removed(earlier)

    def on_startable(self):
        self.lab.swarm.stir()


class Peers:
    """``interfaces.Peers``. A request may be carried out although its answer never arrives."""

    def __init__(self, phone):
        self._phone, self._lab, self._loop = phone, phone.lab, phone.loop

    async def call(self, phone, request):
        words = request.split()
        if phone == self._phone.name:
            return await requests.answer_phone(self._phone.agent, phone, words, None)
        seconds = STALL_SECONDS if words[0] == "latest" else REQUEST_SECONDS
        return await self._ask(self._lab.phones[phone], words, None, seconds)

    async def send(self, phone, snapshot, parent):
        own, other, process = self._phone, self._lab.phones[phone], self._phone.process

        def is_broken():
            return own.process is not process or not self._lab.connects(own, other)

        seconds = self._lab.random() * (3 if parent else 25)
        stream = own.store.stream(snapshot, parent, seconds, is_broken)
        await self._ask(other, ["receive", snapshot], stream, STALL_SECONDS)

    async def _ask(self, other, words, stream, seconds):
        own, lab, loop = self._phone, self._lab, self._loop
        if not (other.is_on and lab.is_linked(own, other)):
            await sleep(CONNECT_SECONDS)
            raise PeerUnreachableError(f"{other.name}: no route")
        mine, theirs = own.installation, other.installation
        if (
            not theirs
            or theirs.secret != mine.secret
            or mine.host_keys[other.name] != other.host_key
        ):
            await sleep(0.1)
            raise PeerUnreachableError(f"{other.name}: permission denied")
        if not other.process:
            await sleep(0.1)
            raise FailoverError(f"{other.name}: the service does not run here")
        waiter = loop.current
        work = requests.answer_phone(other.agent, own.name, words, stream)
        task = loop.spawn(other.process, work, waiter, 4 * lab.random() if other.is_slow else 0.02)
        end = loop.now + seconds
        while not task.is_done and loop.now < end:
            await sleep(min(end - loop.now + 0.01, ALIVE_SECONDS))
            if not lab.connects(own, other):
                break
        task.waiter = None
        if stream and loop.now >= end:
            raise FailoverError(f"{other.name}: no answer in time")
        if not task.is_done or not lab.is_linked(own, other):
            raise PeerUnreachableError(f"{other.name}: the connection broke")
        if task.error:
            raise task.error
        return task.result
