"""Docker Swarm: Raft's record, the states of the nodes, and the one task of the service."""

from components.storage.failover.program.interfaces import FailoverError
from components.storage.failover.program.record import Record

from .disk import Files
from .loop import sleep
from .service import version_of

# The managers call a silent node down after so long.
DOWN_SECONDS = 15
# How often Swarm looks at its tasks, and the service writes.
STEP_SECONDS = 10
# For so long, a manager that has lost the others may believe that it still leads.
STALE_SECONDS = 25


class Swarm:
    """``id`` is empty while there is no swarm. ``service`` is the spec in Docker's API, or None.
    ``configs`` has the journal of an unfinished update, by its name.
    ``is_idle``: the service gets no requests. ``holds_proposals``: Raft commits none just now."""

    def __init__(self, lab, names):
        self.managers = tuple(names[:3] if len(names) >= 3 else names[:1])
        self._lab, self._loop = lab, lab.loop
        self.election_end = 0
        self.is_idle = self.holds_proposals = False
        self._quorum = None
        self.end()
        self._task = self._loop.forever(self._run())

    def end(self):
        self.id, self.service, self.configs = "", None, {}
        self.records = [Record()]
        self.labelled, self.availability, self.ready = set(), {}, {}
        self._last_quorum = {}
        self._late = []

    @property
    def record(self):
        return self.records[-1]

    @property
    def version(self):
        """0 without a service."""
        service = self.service
        return version_of(service["TaskTemplate"]["ContainerSpec"]["Image"]) if service else 0

    def join(self, phone):
        phone.swarm_id = self.id
        self.availability[phone.name] = "active"
        self.ready[phone.name] = self._loop.now
        self.labelled.discard(phone.name)
        self.on_fault()

    def is_member(self, phone):
        return bool(self.id) and phone.swarm_id == self.id and phone.runs and phone.docker_runs

    def on_fault(self):
        """Phones or links have changed."""
        self._quorum = None
        self.stir()

    def stir(self):
        self._loop.wake(self._task, 1.5)

    def quorum(self):
        """The managers that reach a leader."""
        if self._loop.now < self.election_end:
            return ()
        if self._quorum is None:
            lab = self._lab
            up = [lab.phones[name] for name in self.managers if self.is_member(lab.phones[name])]
            self._quorum = [
                one
                for one in up
                if 2 * sum(lab.is_linked(one, it) for it in up) > len(self.managers)
            ]
        return self._quorum

    def survives_loss_of(self, name):
        """Otherwise only `recover` helps, which is not imitated."""
        others = [self._lab.phones[it] for it in self.managers if it != name]
        return bool(self.id and others) and all(it.swarm_id == self.id for it in others)

    def state(self, name):
        return "ready" if self._loop.now - self.ready[name] <= DOWN_SECONDS else "down"

    def states(self):
        return {name: f"{self.state(name)}/{self.availability[name]}" for name in self.ready}

    def commit(self, record, proposer):
        """Returns whether the record is the newest now."""
        if record.epoch <= self.record.epoch:
            return False
        self.records.append(record)
        self._lab.rules.on_record(self.records[-2], record, proposer)
        return True

    def commit_later(self, record, proposer):
        """A leader has the proposal in its log, and loses its majority."""
        self._late.append((record, proposer))

    def stale_record(self, manager):
        """What a manager without a majority answers from its memory; None if it knows better."""
        since, record = self._last_quorum.get(manager.name, (-STALE_SECONDS, None))
        return record if self._loop.now - since < STALE_SECONDS else None

    async def _run(self):
        while True:
            if quorum := self.quorum():
                self._manage(quorum)
            else:
                # A new leader gives each node time to call.
                now = self._loop.now
                self.ready = {
                    name: now if now - heard <= DOWN_SECONDS else heard
                    for name, heard in self.ready.items()
                }
            for phone in self._lab.phones.values():
                if phone.container:
                    self.write(phone)
            await sleep(STEP_SECONDS)

    def _manage(self, quorum):
        lab, now = self._lab, self._loop.now
        while self._late and not self.holds_proposals:
            if self.commit(*self._late.pop(0)):
                lab.rules.on_late_record(self.record)
        for manager in quorum:
            self._last_quorum[manager.name] = now, self.records[-1]
        is_wanted = self.service and self.service["Mode"]["Replicated"]["Replicas"]
        for name, heard in self.ready.items():
            phone = lab.phones[name]
            container = phone.container
            if not (phone in quorum or self._reaches(phone, quorum)):
                if container and now - heard > DOWN_SECONDS:
                    container.is_orphan = True
                continue
            self.ready[name] = now
            may_stay = is_wanted and name in self.labelled and self.availability[name] != "drain"
            if container and (container.is_orphan or not may_stay or self._is_outdated(container)):
                phone.stop_container()
            if may_stay and not phone.container and self.availability[name] == "active":
                self._start(phone)

    def _is_outdated(self, container):
        return container.version != self.version or container.service != self.service["Name"]

    def _reaches(self, phone, quorum):
        is_linked = self._lab.is_linked
        return self.is_member(phone) and any(is_linked(phone, manager) for manager in quorum)

    def _start(self, phone):
        volumes = phone.volumes
        if not volumes.visible and not volumes.is_sealed:
            # Docker makes a missing volume.
            volumes.plain = Files()
        if volumes.visible:
            phone.start_container(volumes.visible)
            phone.container.version, phone.container.service = self.version, self.service["Name"]
            self._lab.rules.on_start(phone)

    def write(self, phone):
        """A client that always reaches the phone makes a request."""
        container = phone.container
        if not container or phone.is_frozen:
            return
        if container.fence_end is None or self._loop.now < container.fence_end:
            self._lab.rules.on_answer(phone, writes=not self.is_idle)

    def serving(self):
        """The phone whose task answers; None if there is none."""
        for phone in self._lab.phones.values():
            container = phone.container
            if container and phone.runs and self._loop.now < (container.fence_end or 1e99):
                return phone
        return None


class ManagerApi:
    """``interfaces.SwarmApi`` on one phone."""

    def __init__(self, phone):
        self._phone, self._lab, self._swarm = phone, phone.lab, phone.lab.swarm

    async def _fail(self):
        if self._swarm.is_member(self._phone) and self._phone.name in self._swarm.managers:
            await sleep(10)
            raise FailoverError("the swarm has no leader")
        raise FailoverError("this is no manager")

    def _stale_record(self):
        return self._swarm.is_member(self._phone) and self._swarm.stale_record(self._phone)

    async def record(self):
        if self._phone in self._swarm.quorum():
            record = self._swarm.record
        else:
            record = self._stale_record() or await self._fail()
        await sleep(0.05)
        return record

    async def nodes(self):
        if self._phone not in self._swarm.quorum() and not self._stale_record():
            await self._fail()
        return self._swarm.states()

    async def propose(self, record):
        await self._phone.step()
        # Each proposal names its own phone: as the home, or as the standby after a hand-over.
        is_hand_over = record.has_standby and record.standby == self._swarm.record.home
        proposer = record.standby if is_hand_over else record.home
        if self._phone not in self._swarm.quorum():
            if self._stale_record() and self._lab.random() < 0.5:
                self._swarm.commit_later(record, proposer)
            await self._fail()
        if self._swarm.holds_proposals:
            self._swarm.commit_later(record, proposer)
            await self._fail()
        if not self._swarm.commit(record, proposer):
            raise FailoverError("the config exists")
        await self._phone.step()

    async def label(self, phone):
        if self._phone not in self._swarm.quorum():
            await self._fail()
        if self._swarm.labelled != {phone}:
            self._swarm.labelled = {phone}
            self._swarm.stir()

    async def images(self):
        return []
