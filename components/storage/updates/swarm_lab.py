"""Performs the steps of an update on the real swarm and phones."""

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace

from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError
from components.storage.downgrades import image_records
from components.storage.failover import stores
from components.storage.unfinished.decision import awaits_rollout

from . import data, elsewhere, folders, journal, services
from .journal import Journal
from .steps import DataLocations, Purpose, Rollback, ScheduledCopy, UpdateError, copy_name


@dataclass(frozen=True, kw_only=True)
class Site:
    """How to reach a swarm and its phones. ``echo`` prints a line, and ``show`` a status line.
    ``now`` returns the Unix time."""

    hosts: Mapping[str, Host]
    manager: Callable[[], AbstractContextManager[Engine]]
    echo: Callable[[str], None]
    show: Callable[[str], None] = lambda _: None
    now: Callable[[], int] = lambda: int(time.time())


@dataclass(kw_only=True)
class SwarmLab:
    """Implements :class:`steps.Lab`. A ``journal`` without an owner is not stored yet.
    ``before_old`` runs when the old data is back, and no service has started on it.
    ``scheduled`` is that of the ``TrialPlan``."""

    site: Site
    journal: Journal
    before_old: list[Callable[[], None]] = field(default_factory=list[Callable[[], None]])
    scheduled: Collection[str] = ()
    _backups: Mapping[str, ScheduledCopy] = frozendict()

    def now(self) -> int:
        return self.site.now()

    def echo(self, line: str) -> None:
        self.site.echo(f"{self.journal.stack}: {line}")

    def record(self, update: Update) -> None:
        following = replace(self.journal, update=update)
        with self.site.manager() as manager:
            if following.owner:
                journal.write(manager, following)
            else:
                following = journal.create(manager, following)
        self.journal = following

    def close(self) -> None:
        with self.site.manager() as manager:
            journal.delete(manager, self.journal)
        update = self.journal.update
        for phone in {*update.copies.values(), *update.set_aside.values()} & self.site.hosts.keys():
            # The phone ends a trial by itself after two hours.
            with suppress(PhoneError):
                data.end_trial(self.site.hosts[phone], update.volumes)

    def check_owner(self) -> None:
        """Raises SupersededError if a later run has taken the update over."""
        with self.site.manager() as manager:
            journal.check_owner(manager, self.journal)

    def locate(self, volumes: Collection[str]) -> DataLocations:
        places = data.locate(self.site.hosts, self.site.manager, volumes)
        if lost := sorted({*volumes} - places.homes.keys()):
            raise UpdateError(f"no phone has {', '.join(lost)}")
        self._backups = places.scheduled
        return places

    def _old_backup(self, volume: str) -> ScheduledCopy | None:
        """Returns the volume's pre-update backup if :meth:`locate` has found a scheduled one."""
        return self._backups.get(copy_name(volume, self.journal.update.began))

    def _goes_elsewhere(self, volume: str) -> bool:
        return volume in self.scheduled or self._old_backup(volume) is not None

    def stop(self, spared: Collection[str] = ()) -> None:
        if not spared:
            self.echo("stopping its services")
        elif names := [
            name
            for name, old in self.journal.services.items()
            if name not in spared and old.is_serving
        ]:
            self.echo(f"stopping {', '.join(sorted(names))}")
        update = self.journal.update
        if update.stage is Stage.RESTORING:
            for phone in {*update.copies.values()} & self.site.hosts.keys():
                # The next step reports a phone that is off, once the services have stopped.
                with suppress(PhoneError):
                    data.free_disk(self.site.hosts[phone], update.volumes)
        with self.site.manager() as manager:
            services.stop(manager, self.journal, spared)

    def prepare(self, volume: str, name: str, phone: str, purpose: Purpose) -> None:
        self.check_owner()
        if self._goes_elsewhere(volume):
            self.echo(f"{phone} has no room to copy {volume}, so it makes a scheduled backup")
            elsewhere.prepare(self.site.hosts[phone], volume)
        else:
            data.prepare(self.site.hosts[phone], volume, name, self.journal.stack, purpose)

    def keep(self, volume: str, name: str, phone: str, purpose: Purpose) -> None:
        self.check_owner()
        keep = elsewhere.keep if self._goes_elsewhere(volume) else data.keep
        keep(self.site.hosts[phone], volume, name, self.journal.stack, purpose)

    def keep_paused(self, names: Mapping[str, str], phone: str) -> None:
        self.check_owner()
        host, stack = self.site.hosts[phone], self.journal.stack
        if local := {key: name for key, name in names.items() if key not in self.scheduled}:
            data.keep_paused(host, local, stack)
        # The large volumes come last, so that they have each file that a database names.
        for volume in (volume for volume in names if volume in self.scheduled):
            elsewhere.keep(host, volume, names[volume], stack, Purpose.BEFORE_UPDATE)

    def kept(self, purpose: Purpose) -> list[tuple[str, str]]:
        return [
            (copy.name, copy.phone)
            for copy in data.kept_copies(self.site.hosts)
            if (copy.stack, copy.purpose) == (self.journal.stack, purpose)
        ]

    def put_back(self, name: str, source: str, volume: str, home: str, mark: str) -> bool:
        self.check_owner()
        hosts = self.site.hosts
        if folders.is_folder(volume):
            return data.put_folder_back(hosts[home], name, volume, mark, self.echo)
        target = data.rolled_back(volume, self.journal.stack, hosts[home], mark)
        is_intact = True
        if backup := self._old_backup(volume):
            elsewhere.put_back(name, backup, target)
        else:
            is_intact = data.put_back(name, hosts[source], target, self.echo)
        data.mark(hosts[home], volume, mark)
        return is_intact

    def put_back_images(self, name: str, source: str, volume: str, home: str) -> None:
        self.check_owner()
        hosts = self.site.hosts
        if history := image_records.read_text(hosts[source], name):
            image_records.write(hosts[home], {volume: history})

    def await_standby(self, volumes: Collection[str], home: str, mark: str) -> None:
        marks = dict.fromkeys(volumes, mark)
        data.await_standby(self.site.hosts, self.journal.stack, home, marks, self.site.echo)

    def lacks_room(self, name: str, phone: str) -> bool:
        return phone in self.site.hosts and data.lacks_room(self.site.hosts[phone], name)

    def kept_as(self, name: str, phone: str) -> str:
        host = self.site.hosts.get(phone)
        return data.kept_as(host, name) if host else stores.kept_as(name, phone)

    def drop(self, name: str, phone: str) -> None:
        data.drop(self.site.hosts[phone], name)

    def start_old(self) -> str:
        self.check_owner()
        for step in self.before_old:
            step()
        with self.site.manager() as manager:
            services.revert(manager, self.journal, self.site.echo)
            return services.start_old(manager, self.journal, self.site.show)

    def start_present(self) -> None:
        self.check_owner()
        with self.site.manager() as manager:
            postponed = services.postpone(manager, self.journal)
            staying = {*services.staying(manager, self.journal)} - {*postponed}
            services.start(manager, self.journal, staying)
        for name in postponed:
            self.site.echo(awaits_rollout(name))

    def leave_stopped(self) -> list[str]:
        """Deletes the journal. Returns the stopped services, which only their rollouts start."""
        with self.site.manager() as manager:
            if self.journal.update.stage in (Stage.TRYING, Stage.RESTORING):
                services.postpone(manager, self.journal)
            stopped = services.held(manager, self.journal)
        self.close()
        return stopped


def describe(stack: str, rollback: Rollback) -> str:
    """Returns what a stack runs after a rollback."""
    update = rollback.update
    if not rollback.is_done:
        return f"A pre-update backup is missing, so {stack} keeps the new version and its data"
    names = sorted({old.shown for name, old in update.old.items() if old != update.new.get(name)})
    data_words = (
        ", with its data from before the update" if update.undone and update.volumes else ""
    )
    if not update.old:
        return f"{stack} had no running version before, so it stays stopped{data_words}"
    old = ", ".join(names) or "its old version"
    if rollback.fault:
        return f"{stack} has {old} again{data_words}, but is not healthy:\n{rollback.fault}"
    return f"{stack} runs {old} again{data_words}"


def not_rolled_back(stack: str) -> str:
    """Returns why a failed version stays, if its update was interrupted after its start."""
    undo = hint("update", app=stack, undo=True)
    return (
        f"The new version of {stack} may have served users since its update was interrupted, so it "
        f"is not rolled back. `{undo}` brings back the old one, with its data from before"
    )
