"""The trial of a new version in `up`, `update`, and its undo. The real steps run, with the
real journal and the real code that stops the service and copies the data."""

from dataclasses import replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import journals
from components.base.errors import CloudletError
from components.images.versions.update_record import Stage
from components.remote.ssh import PhoneError
from components.storage.failover.program.interfaces import FailoverError
from components.storage.updates import journal, services, steps
from components.storage.updates.installation import Installation
from components.storage.updates.journal import Journal
from components.storage.updates.swarm_lab import Site, SwarmLab

from .disk import STACK, VOLUME
from .rules import RuleError
from .service import image_of, version_of

OLD_WRITES_RETURN = "the rollback sets aside only writes of a later version"
UPDATE_ENDS = "one more `up` ends an update"
UNWELL = "it does not run well"
WATCH_SECONDS = 30
_TASKS = "needs room prepare keep kept lacks back mark marks drop free end"
_PUT_BACK = SwarmLab.put_back


def _number(versions):
    """Returns 0 if no service has run."""
    return next((version_of(it.reference()) for it in versions.values()), 0)


class Updates:
    def __init__(self, owner):
        self._owner, self._lab, self._computer = owner, owner.lab, owner.computer
        self._versions = owner.versions
        self._broken = set()
        self._mark_times, self._purposes = {}, {}
        # By copy, the writes of the version that has failed on it.
        self._failed = {}
        for name in _TASKS.split():
            setattr(self._computer, f"_volume_update_{name}", getattr(self, f"_{name}"))
        for name in ("watch", "await_no_tasks", "put_back"):
            setattr(self._computer, name, getattr(self, f"_{name}"))

    @property
    def pending(self):
        return bool(self._lab.swarm.configs)

    @property
    def site(self):
        hosts, manager = self._owner.hosts, self._versions.manager
        return Site(hosts=hosts, manager=manager, echo=self._computer.echo, now=self.now)

    def now(self):
        return int(self._lab.time())

    # The rollout of components/stacks/rollouts/rollout.py, in its Trial.

    def try_out(self, plan, roll_out):
        installation = Installation(plan=plan, site=self.site)
        try:
            installation.begin()
            with self._versions.manager() as manager:
                made = journal.read_all(manager)[STACK].update
            roll_out()
            installation.finish()
        except CloudletError as error:
            raise PhoneError(f"{error}\n{installation.roll_back()}") from None
        self._versions.edit(last=steps.installed(made))

    # The commands, as cloudlet/operations/updates begins them.

    def update(self):
        if not (self._owner.is_settled and self._lab.swarm.serving()):
            raise OperationError("the owner waits with that")
        versions = self._versions
        before, new = versions.files, versions.release()
        if self._lab.random() < 0.4:
            self._broken.add(new)
        self._owner.is_settled = False
        versions.edit(locked=new)
        try:
            self._owner.up()
        except CloudletError as error:
            if self.pending or self._lab.swarm.version == new:
                raise
            self._computer.echo(str(error))
            versions.files = before
        versions.commit()

    def undo(self):
        if not (self.pending or self._versions.files.last):
            self.update()
        lab = self._open_undo()
        last, before = replace(lab.journal.update, is_undo=True), self._versions.files
        is_started = last.stage in (Stage.TRYING, Stage.DONE)
        if is_started and steps.sources(last, lab.locate([VOLUME])) is None:
            raise OperationError("the old data is gone")
        self._owner.is_settled = False
        lab.record(undoing := steps.undoing(last, self.now()))
        self._versions.edit(locked=_number(last.old) or before.locked, last=None)
        if not steps.roll_back(undoing, lab).is_done:
            self._versions.files = before
        self._versions.commit()

    def _open_undo(self):
        last = self._versions.files.last
        with self._versions.manager() as manager:
            if pending := journal.take_over(manager, STACK):
                return SwarmLab(site=self.site, journal=pending)
            if not (last and last.old):
                raise OperationError("there is no update to undo")
            present = services.observe(manager, STACK, [VOLUME])
        old = image_of(_number(last.old))
        present = {name: journals._with_image(it, old) for name, it in present.items()}
        written = Journal(
            stack=STACK, update=last, services=present, needs=dict.fromkeys(present, ())
        )
        return SwarmLab(site=self.site, journal=written)

    # In the place of the waits for tasks.

    def _is_well(self):
        return bool(self._lab.swarm.serving()) and self._lab.swarm.version not in self._broken

    def _watch(self, *_):
        self._computer.sleep(WATCH_SECONDS)
        self._versions.manager()
        return "" if self._is_well() else UNWELL

    def _await_no_tasks(self, *_):
        self._computer.wait_until(lambda: not self._lab.swarm.serving(), 60)

    def _put_back(self, lab, name, source, *rest):
        rules, old = self._lab.rules, _number(lab.journal.update.old)
        if (copy := self._computer.reach(self._owner.hosts[source]).volumes.aside.get(name)) and (
            rules.served & ~copy.writes & self._versions.writes[old] and not rules.has_chosen
        ):
            raise RuleError(OLD_WRITES_RETURN, f"the copy lacks writes of version {old}")
        with rules.replacing():
            return _PUT_BACK(lab, name, source, *rest)

    # volume_update.sh

    def _idle_files(self, phone):
        phone.need_docker()
        if not phone.volumes.visible or phone.container:
            raise FailoverError(f"this phone does not serve {VOLUME}, or a container uses it")
        return phone.volumes.visible

    def _needs(self, *_):
        return "4"

    def _room(self, phone):
        return self._computer._volume_replace_room(phone, VOLUME).split()[2]

    def _prepare(self, phone, *_):
        """No command sees a copy that is only begun."""
        phone.need_docker()

    def _back(self, phone, name, *_):
        self._idle_files(phone)
        phone.unpacked = phone.volumes.named(name).copy()

    def _end(self, *_):
        """No phone here makes scheduled backups."""

    def _keep(self, phone, _volume, name, stack, purpose, *_):
        earlier = phone.volumes.aside.get(name)
        phone.volumes.aside[name] = self._idle_files(phone).copy(generation=0)
        self._purposes[phone, name] = f"{purpose} {stack}"
        if purpose == steps.Purpose.FAILED_UPDATE:
            self._failed[phone, name] = self._versions.writes[self._lab.swarm.version]
        phone.on_removed(earlier)

    def _kept(self, phone):
        names = (name for name in phone.volumes.aside if (phone, name) in self._purposes)
        return "".join(f"{name} {self._purposes[phone, name]}\n" for name in names)

    def _lacks(self, phone, _name):
        """No imitated disk is full."""
        phone.need_docker()
        return ""

    def _mark(self, phone, _volume, mark):
        """The time of the folder travels with a snapshot, as the mark does."""
        self._idle_files(phone).written = self.now()
        phone.volumes.count_change()
        self._mark_times[self.now()] = mark

    def _marks(self, phone, *_):
        latest = phone.store.latest
        return self._mark_times.get(latest.files.written, "") if latest and latest.files else ""

    def _free(self, phone, *_):
        """No imitated disk is full."""

    def _drop(self, phone, name):
        phone.need_docker()
        if (phone, name) in self._failed and name < max(it for _, it in self._failed):
            self._lab.rules.on_failed_version_dropped(self._failed[phone, name])
        phone.on_removed(phone.volumes.aside.pop(name, None))
