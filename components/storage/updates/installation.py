"""The work before and after the rollouts of a trial: the backup, the watch, and the rollback."""

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from threading import Thread

from components.base.errors import CloudletError
from components.images import arrivals
from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.services import job_runs
from components.services.readiness.verdict import CONVERGE_TIMEOUT_SECONDS
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import ImageRecord

from . import journal, pulling, services, steps, watching
from .health import TRIAL_SECONDS, Rules
from .journal import Journal, OldService
from .plan import TrialPlan
from .steps import UpdateError
from .swarm_lab import Site, SwarmLab, describe, not_rolled_back


@dataclass(kw_only=True)
class Installation:
    """One run's work to install a stack's new images. ``logins`` has, by service, the header
    ``X-Registry-Auth``. ``before_old`` is that of the ``SwarmLab``. A step raises CloudletError."""

    plan: TrialPlan
    site: Site
    logins: Mapping[str, str] = frozendict()
    before_old: list[Callable[[], None]] = field(default_factory=list[Callable[[], None]])
    _lab: SwarmLab | None = None
    _needed: Collection[int] = ()

    def old(self, service: str) -> OldService | None:
        """Returns a service as it was before the update."""
        return self._lab.journal.services.get(service) if self._lab else None

    def pull(self) -> None:
        plan = self.plan
        for one in (service for service in plan.planned if service.service in plan.changing):
            if not arrivals.wait_for(one.image):
                login = self.logins.get(one.service, "")
                pulling.pull(self.site, plan.stack, one.service, one.mounts, one.image, login)

    def begin(self) -> None:
        """Backs the data up, and starts the services for which no rollout is awaited."""
        lab = self._resume() if self.plan.is_resumed else self._back_up()
        if self.plan.is_rolling:
            self._leave_to_rollouts(lab)
            return
        self._record_images()
        others = {*self.plan.declared} - {*self.plan.awaited}
        with self.site.manager() as manager:
            starting = [name for name in services.held(manager, lab.journal) if name in others]
            services.start(manager, lab.journal, starting)
        # A new version may need one of them, or the other way round, so neither waits.
        for name in starting:
            Thread(target=self._follow_start, args=(lab.journal, name), daemon=True).start()

    def finish(self) -> None:
        """Watches the new version, and keeps it. Raises UpdateError if it is unhealthy."""
        plan, lab = self.plan, self._lab
        if plan.is_rolling:
            return
        assert lab is not None
        self._watch()
        steps.finish(lab.journal.update, lab, self._needed)
        self._lab = None
        update = lab.journal.update
        if not (plan.is_by_update or plan.is_undo or (update.old and update.only_adds)):
            undo = hint("update", app=plan.stack, undo=True)
            lab.echo(f"the new version runs; `{undo}` brings back the old one, with its data")

    def roll_back(self) -> str:
        """Undoes what :meth:`begin` and the rollouts have done, unless that would remove users'
        writes. Returns what runs now."""
        stack, lab = self.plan.stack, self._lab
        if lab is None or not lab.journal.owner:
            return f"{stack} is unchanged"
        try:
            if self.plan.keeps_data:
                steps.keep_data(lab)
                return not_rolled_back(stack)
            return describe(stack, steps.roll_back(lab.journal.update, lab))
        except CloudletError as error:
            what, remedy = "rollback", f"`{hint('up')}` goes on with it"
            if lab.journal.update.stage is Stage.TRYING:
                what = "update"
                remedy = f"`{hint('update', app=stack, undo=True)}` brings back the old version"
            return f"The {what} of {stack} has not ended: {error}\nNo data is lost, and {remedy}"

    def _back_up(self) -> SwarmLab:
        plan = self.plan
        with self.site.manager() as manager:
            members = services.members(manager, plan.stack, plan.volumes)
            spared = [name for name in members if plan.spares(name)]
            for name in members.keys() - spared:
                job_runs.await_runs(manager, name)
            old = services.observe(manager, plan.stack, plan.volumes)
        update = Update(
            stage=Stage.COPYING,
            began=plan.began,
            old=services.versions(plan.stack, old),
            new={one.service: Locked.of(one.image) for one in plan.planned if one.image},
            volumes=plan.volumes,
            is_downgrade=plan.is_downgrade,
        )
        written = Journal(stack=plan.stack, update=update, services=old, needs=plan.needs)
        lab = self._open(replace(written, internal=plan.internal))
        (steps.copy_volumes if plan.is_rolling else steps.back_up)(update, lab, spared)
        return lab

    def _leave_to_rollouts(self, lab: SwarmLab) -> None:
        """Ends the update before the stage TRYING, so that no failure or kill restores the data."""
        lab.close()
        self._lab = None
        self._record_images()
        steps.drop_replaced(lab.journal.update, lab, self._needed)
        if not self.plan.is_undo:
            undo = hint("update", app=self.plan.stack, undo=True)
            lab.echo(f"its data is backed up; `{undo}` brings it back, with the old version")

    def _resume(self) -> SwarmLab:
        with self.site.manager() as manager:
            pending = journal.take_over(manager, self.plan.stack)
        if pending is None or pending.update.stage is not Stage.TRYING:
            raise UpdateError(
                f"the interrupted run has gone on with {self.plan.stack}; run `{hint('up')}` again"
            )
        return self._open(pending)

    def _open(self, written: Journal) -> SwarmLab:
        self._lab = SwarmLab(
            site=self.site,
            journal=written,
            before_old=self.before_old,
            scheduled=self.plan.scheduled,
        )
        return self._lab

    def _record_images(self) -> None:
        """Adds the new images to the volumes' histories. The backups keep the old histories."""
        plan = self.plan
        updated = () if plan.is_undo else plan.changing
        planned = [
            replace(service, update=plan.began) if service.service in updated else service
            for service in plan.planned
        ]
        with self.site.manager() as manager:
            records = image_records.LabRecords(self.site.hosts, image_records.view_of(manager))
        verdict = records.check(planned, plan.declared)
        records.store(verdict.admitted)
        # Without a trial, nothing shows yet whether the new version will stay.
        earlier = verdict.observed.values() if plan.is_rolling else ()
        self._needed = _last_updates([*verdict.admitted.values(), *earlier], plan.declared)

    def _follow_start(self, written: Journal, name: str) -> None:
        with suppress(CloudletError), self.site.manager() as manager:
            services.await_server(manager, written, name)

    def _watch(self) -> None:
        plan = self.plan
        serving = [name for name in plan.servers if (old := self.old(name)) and old.is_serving]
        watched = sorted({*serving, *({*plan.changing} & {*plan.servers})})
        if not watched:
            return
        self.site.show(f"{plan.stack}: watching the new version for {TRIAL_SECONDS:.0f} s")
        rules = Rules(
            healthy_seconds=TRIAL_SECONDS, timeout_seconds=CONVERGE_TIMEOUT_SECONDS, serving=serving
        )
        if fault := watching.watch(self.site.manager, watched, rules, self.site.show):
            raise UpdateError(fault)


def _last_updates(records: Iterable[ImageRecord], declared: Collection[str]) -> set[int]:
    """Returns the times of the backups that the services' last updates have made."""
    histories = (record[name] for record in records for name in declared if name in record)
    return {max((run.update for run in one.runs), default=0) for one in histories} - {0}
