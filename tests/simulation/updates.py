"""`update` and its way back. The real steps run, and the real code that finds and copies the data.

A version is a number, and each of its writes is a migration that no earlier version can read.
"""

from dataclasses import replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import data, steps
from cloudlet.operations.volumes.mounted import MountedVolume
from components.failover.interfaces import FailoverError
from components.images.image_lock import Locked
from components.images.update_record import Stage, Update
from components.remote.ssh import PhoneError
from components.volumes.locating import HomeError

from .computer import service_spec
from .disk import SERVICE, STACK, VOLUME
from .rules import RuleError

OLD_ON_MIGRATED = "an old version never starts on migrated data"
OLD_WRITES_RETURN = "the way back sets aside only writes of a later version"
UPDATE_ENDS = "one more run ends an update"
WATCH_SECONDS = 30


def _versions(number):
    return {SERVICE: Locked(image=str(number), digest="", platforms=())}


def _number(versions):
    return int(versions[SERVICE].image)


class Updates:
    """``steps.Lab``. ``pending``, ``last`` and ``locked`` stand in the lock file, and ``deployed``
    is the version of the swarm's service."""

    def __init__(self, owner):
        self._owner, self._lab, self._computer = owner, owner.lab, owner.computer
        self.pending = self.last = None
        self.locked = self.deployed = self._newest = 1
        self._broken = set()
        # By version, its writes.
        self._writes = {}
        self._mark_times = {}
        self._source = None
        self._set_aside = []
        self._lab.rules.versions = self
        for name in ("keep", "mark", "marks", "drop"):
            setattr(self._computer, f"_volume_update_{name}", getattr(self, f"_{name}"))
        self._computer._volume_replace_stage = self._stage

    # The commands, as cloudlet/operations/updates/update.py begins them.

    def update(self):
        if not self.pending:
            if not (self._owner.is_settled and self._lab.swarm.serving()):
                raise OperationError("the owner waits with that")
            self.look([VOLUME])
            self._newest += 1
            if self._lab.random() < 0.5:
                self._broken.add(self._newest)
        first = Update(
            stage=Stage.COPYING,
            began=self.now(),
            old=_versions(self.locked),
            new=_versions(self._newest),
            volumes=[VOLUME],
        )
        self._run(self.pending or first)

    def undo(self):
        last = self.pending or self.last
        if not last:
            self.update()
            last = self.last
        if not last:
            raise OperationError("there is no update to undo")
        if last.stage in (Stage.TRYING, Stage.DONE):
            if steps.sources(last, self.look([VOLUME])) is None:
                raise OperationError("the old data is gone")
            last = replace(last, new=_versions(self.locked))
        self._run(steps.undoing(last, self.now()))

    def _run(self, update):
        self._owner.is_settled = False
        steps.run(update, self)

    def deploy(self):
        """The rollout of an `up`."""
        swarm = self._lab.swarm
        is_held = bool(self.pending and self.pending.holds_services)
        if not swarm.service or self.pending or self.deployed != self.locked:
            self._start(self.locked, 0 if is_held else 1)
            if not is_held:
                self._computer.wait_converged()

    def _start(self, version, replicas):
        swarm = self._lab.swarm
        self.deployed, swarm.service = version, service_spec(replicas)
        swarm.stir()

    # What the rules tell.

    def on_start(self, phone):
        container = phone.container
        container.version = self.deployed
        later = [it for it in self._writes if it > self.deployed]
        if not any(self._writes[it] & container.files.writes for it in later):
            return
        # A documented limit: the owner has chosen a copy of a version that was taken back.
        if not self._lab.rules.has_chosen:
            raise RuleError(OLD_ON_MIGRATED, f"version {self.deployed} starts on {phone.name}")

    def on_write(self, container, write):
        self._writes[container.version] = self._writes.get(container.version, 0) | write

    def given_up(self):
        """A documented limit: only one phone keeps the writes that an update has set aside. If the
        owner has destroyed that phone, a standby may still replace its snapshot."""
        writes = 0
        for phone, own in self._set_aside:
            if self._lab.phones[phone.name] is not phone:
                writes |= own
        return writes

    # steps.Lab

    def now(self):
        return int(self._lab.time())

    def echo(self, line):
        self._computer.echo(line)

    def record(self, update):
        self.last = None if self.last and self.last.began == update.began else self.last
        self.pending, self.locked = update, _number(update.versions)
        self._computer.change()

    def close(self, update):
        self.last = update if update.stage is Stage.DONE else self.last
        self.pending, self.locked = None, _number(update.versions)
        self._computer.change()

    def look(self, volumes):
        places = data.look(self._owner.running_lab(), volumes)
        if not places.homes:
            raise OperationError(f"no phone has {VOLUME}")
        return places

    def _manager(self):
        swarm = self._lab.swarm
        if not swarm.service:
            raise OperationError("the lab is not running")
        self._computer.any_manager(self._owner.hosts.values(), swarm.id)

    def stop(self, _update):
        self._manager()
        self._start(self.deployed, 0)
        self._computer.change()
        self._computer.wait_until(lambda: not self._lab.swarm.serving(), 60)

    def keep(self, volume, name, phone, *, is_replaced):
        data.keep(self._owner.hosts[phone], volume, name, STACK, link=is_replaced)

    def put_back(self, name, source, volume, home, mark):
        hosts, used = self._owner.hosts, MountedVolume(name=volume, stack=STACK, services=())
        # The files reach a different phone as in a move, which the lives have already.
        self._source = self._computer.reach(hosts[source])
        self._computer._volume_replace_commit = self._commit
        try:
            data.put_back(name, hosts[home], used, hosts[home], mark)
        finally:
            del self._computer._volume_replace_commit

    def await_standby(self, volumes, home, mark):
        data.await_standby(self._owner.hosts, STACK, home, dict.fromkeys(volumes, mark), self.echo)

    def drop(self, name, phone):
        data.drop(self._owner.hosts[phone], name)

    def up(self):
        try:
            self._owner.up()
        except (PhoneError, HomeError) as error:
            self.echo(str(error))
            return False
        return True

    def resume(self, update):
        self._manager()
        self._start(_number(update.old), 1)
        self._computer.change()

    def watch(self, _update):
        self._computer.sleep(WATCH_SECONDS)
        self._manager()
        is_well = self._lab.swarm.serving() and self.deployed not in self._broken
        return "" if is_well else "it does not run well"

    # volume_update.sh and volume_replace.sh

    def _idle_files(self, phone):
        phone.need_docker()
        if not phone.volumes.visible or phone.container:
            raise FailoverError(f"this phone does not serve {VOLUME}, or a container uses it")
        return phone.volumes.visible

    def _keep(self, phone, _volume, name, *_):
        earlier = phone.volumes.aside.get(name)
        phone.volumes.aside[name] = self._idle_files(phone).copy(generation=0)
        phone.on_removed(earlier)

    def _stage(self, phone, name, *_):
        self._idle_files(phone)
        if name not in self._source.volumes.aside:
            raise FailoverError(f"the volume {name} is not here")
        phone.unpacked = self._source.volumes.aside[name].copy()

    def _commit(self, phone, _volume, _stack, generation, _name):
        files, rules = self._idle_files(phone), self._lab.rules
        old, before = _number(self.pending.old), files.copy()
        dropped = rules.served & ~phone.unpacked.writes
        if dropped & self._writes.get(old, 0) and not rules.has_chosen:
            raise RuleError(OLD_WRITES_RETURN, f"the copy lacks writes of version {old}")
        rules.served &= ~dropped
        self._change(phone, phone.unpacked.writes, phone.unpacked.written)
        phone.on_removed(before)
        self._set_aside.append((phone, before.writes & ~phone.unpacked.writes))
        if not phone.volumes.is_mounted:
            files.generation = max(int(generation), files.generation + 2)

    def _change(self, phone, writes, written):
        phone.volumes.visible.writes, phone.volumes.visible.written = writes, written
        if phone.volumes.is_mounted:
            phone.store.live.changes += 1

    def _mark(self, phone, _volume, mark):
        """The time of the folder travels with a snapshot, as the mark does."""
        self._change(phone, self._idle_files(phone).writes, self.now())
        self._mark_times[self.now()] = mark

    def _marks(self, phone, *_):
        latest = phone.store.latest
        return self._mark_times.get(latest.files.written, "") if latest and latest.files else ""

    def _drop(self, phone, name):
        phone.need_docker()
        phone.on_removed(phone.volumes.aside.pop(name, None))
