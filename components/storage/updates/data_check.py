"""Decides, in the program, whether a stack with data may be deployed, and whether that is a trial.

It first ends the update that an interrupted run has left, or lets this run continue it.
"""

import os
from collections.abc import Collection, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from threading import Lock

from components.base.errors import CloudletError
from components.compose import StackSpec
from components.compose.secret_places import masked
from components.images.versions.lock_file import StackLock
from components.placement.writers import SharedFolder
from components.project import run_limit, run_options
from components.project.hints import hint
from components.project.run_options import RunOptions
from components.remote.ssh import Host, PhoneError
from components.storage.downgrades import downgrade_inputs, version_messages
from components.storage.downgrades.downgrade_check import DowngradeCheck, Ruling, rule
from components.storage.downgrades.image_history import is_same_image
from components.storage.downgrades.version_model import (
    Displaced,
    Downgrade,
    PlannedService,
    Unverified,
    VersionVerdict,
)
from components.storage.unfinished.decision import RollOut, awaits_rollout, decide
from components.storage.unfinished.snapshot import Snapshot
from components.storage.unfinished.updates import Action, Continue
from components.storage.volumes import consent, shared_databases
from components.storage.volumes.consent import Consent

from . import data, interrupted, journal, plan
from .coverage import Coverage
from .plan import TrialPlan
from .steps import UpdateError
from .swarm_lab import Site


@dataclass(frozen=True, kw_only=True)
class Decision:
    """``forced`` names the services that must be rolled out, whatever Pulumi's state says."""

    ruling: Ruling = field(default_factory=Ruling)
    trial: TrialPlan | None = None
    forced: Collection[str] = ()
    hosts: Collection[Host] = ()


class DataCheck:
    """The decisions of one run. ``needed`` has the stacks that the target of `update` needs."""

    def __init__(
        self,
        site: Site,
        versions: DowngradeCheck,
        options: RunOptions,
        needed: Collection[str] = (),
    ) -> None:
        self._site, self._versions, self._options, self._needed = site, versions, options, needed
        self._interrupted: dict[str, journal.Journal] | None = None
        self._last_began = options.update_began
        self._tried_volumes: set[str] = set()
        # The stacks whose new version starts under this run's eyes.
        self._watched: set[str] = set()
        # Two stacks may share a volume, and therefore its image record.
        self._mutex = Lock()

    def check(self, spec: StackSpec, planned: Sequence[PlannedService]) -> Decision:
        """Checks the stack's ``planned`` services. Unless a trial must back the data up first, it
        records on the phones which images use each volume."""
        with self._mutex:
            # An earlier stack's trial may have written their image records since.
            if self._tried_volumes.intersection(downgrade_inputs.pinned_data(spec)):
                self._versions.forget()
            # The images of a stopped stack meet the data, and get their trial, when it starts.
            starts = not all(service.stopped for service in spec.services.values())
            given = Consent.of(spec, run_options.forced())
            try:
                resumed = self._settle_interrupted(spec, planned if starts else ())
                verdict = self._versions.verdict(planned)
                if self._is_undoing(spec.name):
                    verdict = _without(verdict, Downgrade, Displaced)
                elif not starts:
                    verdict = _without(verdict, Downgrade)
                ruling = rule(spec.name, verdict, given)
                if resumed and ruling.refusal:
                    self._settle(spec.name, ())
            except UpdateError as error:
                return Decision(ruling=Ruling(refusal=str(error)))
            trial = None
            if starts and not ruling.refusal:
                refusal, trial = self._protection(spec, planned, verdict, given, resumed)
                ruling = replace(ruling, refusal=refusal)
            self._tried_volumes.update(trial.volumes if trial else ())
            if trial and not (trial.keeps_data or trial.is_rolling):
                self._watched.add(spec.name)
            starts_now = starts and not (ruling.refusal or trial)
            warnings = self._versions.record(spec.name, verdict, planned if starts_now else None)
            return Decision(
                ruling=replace(ruling, warnings=[*ruling.warnings, *warnings]),
                trial=trial,
                hosts=self._site.hosts.values(),
                forced={*self._awaiting_rollouts(), *(trial.awaited if trial else ())},
            )

    def check_paths(self, spec: StackSpec) -> Ruling:
        """Checks a stack that writes no data, because it may have lost its last mount."""
        images = {f"{spec.name}_{key}": one.image or key for key, one in spec.services.items()}
        with self._mutex:
            verdict = self._versions.verdict(downgrade_inputs.planned(spec, images, StackLock()))
            ruling = rule(spec.name, verdict, Consent.of(spec, run_options.forced()))
            warnings = self._versions.record(spec.name, verdict, None if ruling.refusal else ())
        return replace(ruling, warnings=[*ruling.warnings, *warnings])

    def check_writers(
        self, spec: StackSpec, shared: Sequence[SharedFolder], others: Collection[StackSpec]
    ) -> Ruling:
        """Refuses a database in the ``shared`` folders. Call it after the stack's imports."""
        with self._mutex:
            view = self._versions.view
        if not view.managers:
            # Nothing can be deployed now, and an `up` without changes must not fail.
            return Ruling()
        hosts = {name: host for name, host in self._site.hosts.items() if name not in view.down}
        lines = shared_databases.refusals(spec, shared, hosts, view.homes, view.specs)
        return Ruling(refusal="\n".join(masked(lines, [spec, *others])))

    def stop_removed(self, spec: StackSpec, handed_over: Collection[str]) -> list[str]:
        """See :meth:`DowngradeCheck.stop_removed`."""
        with self._mutex:
            return self._versions.stop_removed(spec, handed_over)

    def end_unfinished(self, stack: str) -> bool:
        """Ends the stack's unfinished update, for which this run has no rollouts. Returns whether
        it had one. Raises UpdateError."""
        with self._mutex:
            return self._settle(stack, ()) is not None

    def end_removed(self, stacks: Collection[str], mounted: Set[str], unused: Set[str]) -> None:
        """Ends the unfinished updates of stacks that this run removes. That of a volume which is
        still ``mounted`` is never given up. An undo may have begun while its stack was not
        deployed, so that only its ``unused`` volumes are known. Raises CloudletError."""
        with self._mutex:
            for stack, written in sorted(self._journals().items()):
                is_declared = not written.needs.keys().isdisjoint(self._versions.declared)
                is_unused = not is_declared and not unused.isdisjoint(written.update.volumes)
                if run_limit.current().waits(stack) or not (stack in stacks or is_unused):
                    continue
                if not mounted.isdisjoint(written.update.volumes):
                    self._settle(stack, ())
                    continue
                for name in {*interrupted.abandon(self._site, stack)} & {*self._versions.declared}:
                    self._site.echo(awaits_rollout(name))
                self._versions.forget()

    def _journals(self) -> Mapping[str, journal.Journal]:
        """Returns the journals that earlier runs have left. Raises PhoneError."""
        if self._interrupted is None and self._versions.view.managers:
            with self._site.manager() as manager:
                self._interrupted = journal.read_all(manager)
        return self._interrupted or {}

    def _settle_interrupted(
        self, spec: StackSpec, planned: Sequence[PlannedService]
    ) -> Continue | None:
        """Ends the interrupted updates of the stack's volumes, also those of a different or renamed
        stack, unless this run continues the stack's own."""
        try:
            journals = {**self._journals()}
        except PhoneError as error:
            raise UpdateError(f"the updates of {spec.name} cannot be read: {error}") from None
        mounted = {mount.source for service in spec.services.values() for mount in service.mounts}
        for stack, written in journals.items():
            if stack != spec.name and mounted.intersection(written.update.volumes):
                self._settle(stack, ())
        action = self._settle(spec.name, planned) if spec.name in journals else None
        return action if isinstance(action, Continue) else None

    def _settle(self, stack: str, planned: Sequence[PlannedService]) -> Action | None:
        try:
            action = interrupted.settle(
                self._site, stack, planned, is_watched=stack in self._watched
            )
        except UpdateError:
            self._versions.forget()
            raise
        if action:
            self._versions.forget()
        if self._interrupted:
            self._interrupted.pop(stack, None)
        return action

    def _is_undoing(self, stack: str) -> bool:
        """Returns whether this run is an undo, whose user knows which data has no backup."""
        return stack == self._options.updating and self._options.is_undoing

    def _protection(
        self,
        spec: StackSpec,
        planned: Sequence[PlannedService],
        verdict: VersionVerdict,
        given: Consent,
        resumed: Continue | None,
    ) -> tuple[str, TrialPlan | None]:
        """Returns the reason why the images must not start, or their trial if they need one."""
        if resumed:
            return "", self._resumed(spec, planned, resumed)
        if self._new_on_data(spec.name, planned, verdict):
            coverage = Coverage.of(spec, self._without_other_image(planned))
            if coverage.names or coverage.lacking:
                return self._plan(spec, coverage, planned, verdict, given)
        return self._unnamed_data(spec.name, planned, given), None

    def _without_other_image(self, planned: Sequence[PlannedService]) -> set[str]:
        """Returns the services that keep their image, or are new."""
        images = {service.service: service.image for service in self._versions.view.deployed}
        return {
            one.service
            for one in planned
            if one.service not in images or is_same_image(images[one.service], one.image)
        }

    def _new_on_data(
        self, stack: str, planned: Sequence[PlannedService], verdict: VersionVerdict
    ) -> list[PlannedService]:
        """Returns the services whose images need a backup. `update` watches every new image."""
        if self._is_by_update(stack):
            return self._changing(planned)
        downgrades = [finding for finding in verdict.findings if isinstance(finding, Downgrade)]
        names = {change.service for change in (*verdict.new_images, *downgrades)}
        return [service for service in planned if service.service in names]

    def _is_by_update(self, stack: str) -> bool:
        return stack == self._options.updating and bool(self._options.update_began)

    def _plan(
        self,
        spec: StackSpec,
        coverage: Coverage,
        planned: Sequence[PlannedService],
        verdict: VersionVerdict,
        given: Consent,
    ) -> tuple[str, TrialPlan | None]:
        """Returns the reason why the new images must not start, or their trial if there is one."""
        stack, changing = spec.name, self._changing(planned)
        if self._options.updating not in ("", stack) and stack not in self._needed:
            return f"{stack} has a new image, too; `{hint('up')}` installs it", None
        try:
            volumes, scheduled = data.plan_backup(self._site.hosts, self._site.manager, coverage)
        except CloudletError as error:
            return self._without_backup(coverage, changing, verdict, given, str(error)), None
        if not volumes:
            return "", None
        names = [one.service for one in changing]
        trial = self._trial(spec, planned, self._start_time(stack), volumes, names)
        is_undo = self._is_undoing(stack)
        is_downgrade = is_undo or _goes_back(changing, verdict)
        trial = replace(trial, scheduled=scheduled, is_downgrade=is_downgrade, is_undo=is_undo)
        if all(
            one.is_built or one.is_sidecar for one in self._new_on_data(stack, planned, verdict)
        ):
            trial = _of_builds(spec, trial, coverage)
        return "", trial

    def _without_backup(
        self,
        coverage: Coverage,
        changing: Sequence[PlannedService],
        verdict: VersionVerdict,
        given: Consent,
        reason: str,
    ) -> str:
        """Returns the refusal, unless the user has accepted that these images get no backup."""
        stack, once = coverage.stack, [consent.without_backup(one.image) for one in changing]
        # The consent to such a finding already says that the data is out of reach.
        is_unverified = any(isinstance(finding, Unverified) for finding in verdict.findings)
        if is_unverified or all(phrase in given.phrases for phrase in once):
            self._site.echo(f"{stack}: its new version starts without a backup: {reason}")
            return ""
        if coverage.lacking:
            lacking = map(consent.never_backed_up, coverage.lacking)
            return version_messages.no_backup(stack, reason, (), lacking)
        # A label may be among a build's files, and would then change the name that it has.
        is_built = any(service.is_built for service in changing)
        return version_messages.no_backup(stack, reason, () if is_built else once, coverage.phrases)

    def _unnamed_data(self, stack: str, planned: Sequence[PlannedService], given: Consent) -> str:
        """Returns the refusal if a new image would start on data that its rollout moves into a new
        volume. That volume is still empty, so it has no backup."""
        deployed = {service.service: service for service in self._versions.view.deployed}
        phrases = {
            service.service: consent.without_backup(service.image)
            for service in self._changing(planned)
            if (present := deployed.get(service.service)) and not service.is_built
            if not is_same_image(present.image, service.image)
            if service.mounts.keys() - present.mounts.keys()
        }
        names = [name for name, phrase in phrases.items() if phrase not in given.phrases]
        try:
            if names:
                with self._site.manager() as manager:
                    data.refuse_unnamed(manager, self._site.hosts, names, [stack])
        except CloudletError as error:
            return version_messages.no_backup(stack, str(error), phrases.values())
        return ""

    def _start_time(self, stack: str) -> int:
        """Returns the time in the names of a stack's backups. Two stacks may back up one volume, so
        each has its own."""
        if self._is_by_update(stack):
            return self._options.update_began
        self._last_began = max(self._site.now(), self._last_began + 1)
        return self._last_began

    def _resumed(
        self, spec: StackSpec, planned: Sequence[PlannedService], resumed: Continue
    ) -> TrialPlan:
        update = resumed.update
        trial = self._trial(spec, planned, update.began, update.volumes, update.changed)
        return replace(trial, is_resumed=True, keeps_data=resumed.keeps_data)

    def _trial(
        self,
        spec: StackSpec,
        planned: Sequence[PlannedService],
        began: int,
        volumes: Sequence[str],
        changing: Sequence[str],
    ) -> TrialPlan:
        return TrialPlan(
            stack=spec.name,
            began=began,
            volumes=volumes,
            planned=planned,
            declared=[*self._versions.declared],
            changing=changing,
            awaited=plan.with_dependents(spec, changing),
            needs=plan.needs_of(spec),
            servers=plan.servers_of(spec),
            internal=plan.internal_of(spec),
            is_by_update=self._is_by_update(spec.name),
            program=os.getpid(),
        )

    def _changing(self, planned: Sequence[PlannedService]) -> list[PlannedService]:
        """Returns the services whose image does not run on their volumes yet."""
        deployed = {service.service: service for service in self._versions.view.deployed}

        def has_run(service: PlannedService) -> bool:
            present = deployed.get(service.service)
            if not present or present.is_stopped or not is_same_image(present.image, service.image):
                return False
            return service.mounts.keys() <= present.mounts.keys()

        return [service for service in planned if service.image and not has_run(service)]

    def _awaiting_rollouts(self) -> list[str]:
        snapshot = Snapshot(specs={spec["Name"]: spec for spec in self._versions.view.specs})
        return [action.service for action in decide(snapshot) if isinstance(action, RollOut)]


def _goes_back(changing: Sequence[PlannedService], verdict: VersionVerdict) -> bool:
    """Returns whether an image is older than the data, or a build that the data has left behind."""
    return any(isinstance(finding, Downgrade) for finding in verdict.findings) or any(
        record[one.service].has(one.image) and not record[one.service].ends_with(one.image)
        for record in verdict.observed.values()
        for one in changing
        if one.is_built and one.service in record
    )


def _of_builds(spec: StackSpec, trial: TrialPlan, coverage: Coverage) -> TrialPlan:
    """Builds are frequent, so their trial stops only the services that it must."""
    # A pause finds its containers by their volumes, so the writers of folders stop.
    writers = {f"{spec.name}_{folder.service.name}" for folder in coverage.folders}
    if not (writers or trial.is_by_update) and plan.rolls(spec, trial.changing):
        return replace(trial, awaited=(), stopping=(), is_rolling=True)
    awaited = plan.with_migrated(spec, trial.changing)
    return replace(trial, awaited=awaited, stopping=sorted({*awaited, *writers}))


def _without(verdict: VersionVerdict, *kinds: type) -> VersionVerdict:
    findings = [finding for finding in verdict.findings if not isinstance(finding, kinds)]
    return replace(verdict, findings=findings)
