"""`update` and its rollback. The real steps run, and the real code that copies the data."""

from dataclasses import replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import data, steps
from cloudlet.operations.volumes.mounted import MountedVolume
from components.failover.interfaces import FailoverError
from components.images.image_lock import Locked
from components.images.update_record import Stage, Update
from components.remote.ssh import PhoneError
from components.volumes.scan_model import HomeError

from .disk import SERVICE, STACK, VOLUME
from .rules import RuleError

OLD_WRITES_RETURN = "the rollback sets aside only writes of a later version"
UPDATE_ENDS = "one more run ends an update"
WATCH_SECONDS = 30


def _versions(number):
    return {SERVICE: Locked(image=str(number), digest="", platforms=())}


def _number(versions):
    return int(versions[SERVICE].image)


class Updates:
    """``steps.Lab``."""

    def __init__(self, owner):
        self._owner, self._lab, self._computer = owner, owner.lab, owner.computer
        self._versions = owner.versions
        self._broken = set()
        self._mark_times = {}
        for name in ("keep", "mark", "marks", "drop"):
            setattr(self._computer, f"_volume_update_{name}", getattr(self, f"_{name}"))

    @property
    def pending(self):
        return self._versions.files.pending

    @property
    def last(self):
        return self._versions.files.last

    # The commands, as cloudlet/operations/updates/update.py begins them.

    def update(self):
        self._run(self.pending or self._prepare())

    def _prepare(self):
        if not (self._owner.is_settled and self._lab.swarm.serving()):
            raise OperationError("the owner waits with that")
        self.locate([VOLUME])
        old, new = self._lab.swarm.version, self._versions.release()
        if self._lab.random() < 0.4:
            self._broken.add(new)
        return Update(
            stage=Stage.COPYING,
            began=self.now(),
            old=_versions(old),
            new=_versions(new),
            volumes=[VOLUME],
        )

    def undo(self):
        last = self.pending or self.last
        if not last:
            self.update()
            last = self.last
        if not last:
            raise OperationError("there is no update to undo")
        if last.stage in (Stage.TRYING, Stage.DONE):
            if steps.sources(last, self.locate([VOLUME])) is None:
                raise OperationError("the old data is gone")
            last = replace(
                last, new=_versions(self._lab.swarm.version or self._versions.files.version)
            )
        self._run(steps.undoing(last, self.now()))

    def _run(self, update):
        self._owner.is_settled = False
        steps.run(update, self)

    # steps.Lab

    def now(self):
        return int(self._lab.time())

    def echo(self, line):
        self._computer.echo(line)

    def record(self, update):
        last = None if self.last and self.last.began == update.began else self.last
        self._versions.edit(pending=update, last=last, locked=_number(update.versions))
        self._computer.change()

    def close(self, update):
        last = update if update.stage is Stage.DONE else self.last
        self._versions.edit(pending=None, last=last, locked=_number(update.versions))
        self._versions.commit()
        self._computer.change()

    def locate(self, volumes):
        places = data.locate(self._owner.running_lab(), volumes)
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
        self._versions.start(self._lab.swarm.version, is_held=True)
        self._computer.change()
        self._computer.wait_until(lambda: not self._lab.swarm.serving(), 60)

    def release(self, _update):
        """No other stack mounts the volume."""

    def keep(self, volume, name, phone, *, is_replaced):
        data.keep(self._owner.hosts[phone], volume, name, STACK, link=is_replaced)

    def put_back(self, name, source, volume, home, mark):
        hosts, used = self._owner.hosts, MountedVolume(name=volume, stack=STACK, services=())
        rules, old = self._lab.rules, _number(self.pending.old)
        if (copy := self._computer.reach(hosts[source]).volumes.aside.get(name)) and (
            rules.served & ~copy.writes & self._versions.writes[old] and not rules.has_chosen
        ):
            raise RuleError(OLD_WRITES_RETURN, f"the copy lacks writes of version {old}")
        with rules.replacing():
            return data.put_back(name, hosts[source], used, hosts[home], mark)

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
        self._versions.admit_unless_refused()
        self._manager()
        self._versions.start(_number(update.old))
        self._computer.change()

    def mismatch(self, update):
        self._manager()
        is_wanted = self._lab.swarm.version == _number(update.versions)
        return "" if is_wanted else "a different version runs"

    def watch(self, _update):
        self._computer.sleep(WATCH_SECONDS)
        self._manager()
        is_well = self._lab.swarm.serving() and self._lab.swarm.version not in self._broken
        return "" if is_well else "it does not run well"

    # volume_update.sh

    def _idle_files(self, phone):
        phone.need_docker()
        if not phone.volumes.visible or phone.container:
            raise FailoverError(f"this phone does not serve {VOLUME}, or a container uses it")
        return phone.volumes.visible

    def _keep(self, phone, _volume, name, *_):
        earlier = phone.volumes.aside.get(name)
        phone.volumes.aside[name] = self._idle_files(phone).copy(generation=0)
        phone.on_removed(earlier)

    def _mark(self, phone, _volume, mark):
        """The time of the folder travels with a snapshot, as the mark does."""
        self._idle_files(phone).written = self.now()
        phone.volumes.count_change()
        self._mark_times[self.now()] = mark

    def _marks(self, phone, *_):
        latest = phone.store.latest
        return self._mark_times.get(latest.files.written, "") if latest and latest.files else ""

    def _drop(self, phone, name):
        phone.need_docker()
        phone.on_removed(phone.volumes.aside.pop(name, None))
