"""Drives one stack's failover state machine: feeds it observations, and runs its actions."""

from collections.abc import Awaitable, Callable

from .interfaces import FailoverError, World
from .live_data import LiveData
from .node import StackContext
from .protocol import Action, Role
from .record import OFF, Record
from .replication import Replication
from .state import NEVER, Observation, StackSettings, View

# Actions of one job run one at a time. The report has the last error of each job.
DATA, TRANSFER, SEARCH, DOWNLOAD = "data", "transfer", "search", "download"
FENCE = "fence"
Work = Callable[[], Awaitable[None]]


class Agent:
    """The failover loop of one stack. ``jobs`` has the start time of each running background task.
    ``ticked`` is when the loop's latest iteration began, and ``log`` has its errors."""

    def __init__(self, settings: StackSettings, world: World) -> None:
        self.node = StackContext(settings, world)
        self.replication = Replication(self.node)
        self.live_data = LiveData(self.node, self.replication)
        self.jobs: dict[str, float] = {}
        self.ticked = NEVER
        self.log: list[str] = []
        self._settings = settings
        self._world = world
        self._machine = self.node.machine
        self._now = self.node.now
        # The manager that is asked first.
        self._manager = settings.phone
        self._containers: tuple[str, ...] = ()
        self._work: dict[Action, tuple[str, Work]] = {
            Action.OPEN_VOLUMES: (DATA, self._open),
            Action.CLOSE_VOLUMES: (DATA, world.volumes.close),
            Action.HAND_OVER: (DATA, self.live_data.hand_over),
            Action.STEP_DOWN: (DATA, self.live_data.step_down),
            Action.SWITCH_OFF: (DATA, self.live_data.switch_off),
            Action.REPLICATE: (TRANSFER, self.replication.replicate),
            Action.SEED_STANDBY: (SEARCH, self.replication.seed_standby),
            Action.PULL_IMAGES: (DOWNLOAD, self._pull_images),
        }

    async def run(self, after_tick: Work | None = None) -> None:
        while True:
            self.ticked = self._now()
            self.log = []
            try:
                await self.tick()
            except FailoverError as error:
                self.log.append(str(error))
            self._world.memory.note(self._machine.soft)
            if after_tick:
                await after_tick()
            rest = self.ticked + self._settings.timers.tick - self._now()
            await self._world.scheduler.pause(max(rest, 1))

    async def tick(self) -> None:
        machine = self._machine
        if machine.role is not Role.HOME:
            if machine.wants_takeover(self._now()):
                await self._consult_managers()
            else:
                machine.on_no_view()
        # The phone may have just taken over.
        if machine.role is Role.HOME and machine.record.standby != OFF:
            seen = await self._tick_as_home()
        else:
            seen = await self._observe()
        for action in machine.actions(seen, self._now()):
            self._start(action)

    async def _tick_as_home(self) -> Observation:
        machine = self._machine
        # Stop the services before any call that may hang.
        if not machine.may_serve(self._now()) and (self._is_open() or self._containers):
            self._start(Action.CLOSE_VOLUMES)
        seen = await self._observe(with_containers=True)
        if not seen.can_serve:
            # Without data or Docker, the primary lets its lease expire, so the standby takes over.
            await self._view()
            return seen
        if await self._renew() and not machine.needs_view(seen, self._now()):
            machine.on_no_view()
        else:
            # The managers may be slow, so extend the fence first. Otherwise the kernel would cut
            # the containers off when the previous lease expires.
            await self._fence()
            await self._consult_managers()
            await self._renew()
        await self._fence()
        return seen._replace(is_open=self._is_open())

    async def _observe(self, *, with_containers: bool = False) -> Observation:
        store, containers = self._world.store, None
        has_store = await store.mount()
        if with_containers:
            try:
                containers = self._containers = tuple(await self._world.volumes.containers())
            except FailoverError as error:
                self.log.append(str(error))
        return Observation(
            has_live=has_store and store.has_live(),
            has_snapshot=has_store and bool(self.replication.latest()),
            is_open=with_containers and self._is_open(),
            containers=containers,
        )

    def _is_open(self) -> bool:
        return all(map(self._world.volumes.is_open, self._settings.volumes))

    async def _renew(self) -> bool:
        machine, record, asked = self._machine, self._machine.record, self._now()
        if machine.role is not Role.HOME:
            return False
        if record.has_standby:
            if await self._call(record.standby, f"grant {record.text}") is None:
                return False
        elif not machine.may_renew_alone():
            return False
        machine.on_lease(record, asked)
        return True

    async def _fence(self) -> None:
        if not self._containers:
            return
        try:
            await self._world.fence.move(self._containers, self._machine.lease_end)
        except FailoverError as error:
            self.node.errors[FENCE] = str(error)
        else:
            self.node.errors.pop(FENCE, None)

    async def _consult_managers(self) -> None:
        machine = self._machine
        if not await self._view():
            return
        # Under the mutex, so that no lease is granted between the decision and the resignation.
        async with self.node.mutex:
            has_snapshot = bool(self.replication.latest())
            proposal = machine.proposal(self._now(), has_snapshot=has_snapshot)
            if proposal is None:
                return
            if machine.role is not Role.HOME:
                await self.node.save(machine.resign())
        # Read the result back, because a proposal may win although its request failed.
        await self._call(self._manager, f"propose {proposal.text}")
        await self._view()
        if machine.role is Role.STANDBY:
            # After a hand-over, notify the new primary, so that it need not wait for a timeout.
            await self._call(machine.record.home, f"learn {machine.record.text}")

    async def _view(self) -> bool:
        """Asks a Swarm manager for the stack's primary and standby phones and for the node states;
        returns whether one responded. If this phone is the primary and has mounted the stack's
        volumes, the manager also labels its node, so that Swarm starts the services here."""
        machine = self._machine
        state = "open" if machine.may_open(self._now()) and self._is_open() else "closed"
        for manager in dict.fromkeys([self._manager, *self._settings.managers]):
            if manager not in self._settings.managers:
                continue
            answer = await self._call(manager, f"view {state}")
            if answer is None:
                continue
            self._manager = manager
            view = parse_view(answer)
            await self.node.learn(view.record)
            machine.on_view(view, self._now())
            if machine.should_republish(view.record, self._now()):
                await self._call(manager, f"propose {machine.record.text}")
            return True
        self._manager = self._settings.phone
        machine.on_no_view()
        return False

    async def _call(self, phone: str, request: str) -> str | None:
        try:
            return await self._world.peers.call(phone, request)
        except FailoverError as error:
            self.log.append(str(error))
            return None

    def _start(self, action: Action) -> None:
        job, work = self._work[action]
        if job not in self.jobs:
            self.jobs[job] = self._now()
            self._world.scheduler.spawn(self._run_job(job, work))

    async def _run_job(self, job: str, work: Work) -> None:
        try:
            await work()
        except FailoverError as error:
            self.node.errors[job] = str(error)
        else:
            self.node.errors.pop(job, None)
        finally:
            del self.jobs[job]

    async def _open(self) -> None:
        await self.live_data.open()
        if self._is_open():
            # The next tick sets the volumes' node labels.
            self._world.scheduler.wake()

    async def _pull_images(self) -> None:
        for manager in self._settings.managers:
            if (images := await self._call(manager, "images")) is not None:
                await self._world.volumes.pull(images.split())
                return


def parse_view(answer: str) -> View:
    """Parses a manager's reply. Its first line names the stack's primary and standby phones, and
    the second has each node's state and availability, such as ``phone-1/ready/active``."""
    record, _, nodes = answer.partition("\n")
    states: dict[str, str] = {}
    for node in nodes.split():
        phone, _, state = node.partition("/")
        states[phone] = state
    return View(Record.parse(record), states)
