"""Checks a stack for image downgrades, and records on the phones which images use each volume."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from threading import Lock

from components.compose import StackSpec
from components.images.image_facts import Registries
from components.images.update_record import Stage, Update
from components.project import run_options
from components.project.hints import hint
from components.project.polling import Deadline, clock
from components.project.run_options import RunOptions
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError
from components.services.stopping import drain

from . import downgrade_holds, downgrade_inputs, version_messages
from .image_records import LabRecords, SwarmView, view_of
from .version_model import Overtaken, PlannedService, Unverified, VersionVerdict

# How long a primary phone may need to mount its failover store after a power cut or failover.
_MOUNT_TIMEOUT_SECONDS = 60.0
_MOUNT_POLL_SECONDS = 3.0


class Policy(Enum):
    """How to handle a risk to data. ``REFUSE`` answers each question with no. ``FORCE`` allows
    even the downgrades that are otherwise refused."""

    REFUSE = auto()
    ASK = auto()
    WARN = auto()
    FORCE = auto()


def downgrade_policy(stack: str, options: RunOptions) -> Policy:
    """Returns how this run treats an older image, or a volume that the stack would leave."""
    if stack in os.environ.get(run_options.FORCE, "").split():
        return Policy.FORCE
    # `update` prompts before it stops its stack, which must not stay down for a second prompt.
    if stack == options.updating:
        return Policy.WARN
    if options.unattended:
        return Policy.REFUSE
    return Policy.ASK if options.question_file else Policy.WARN


def new_image_policy(stack: str, options: RunOptions) -> Policy:
    """Returns how this run treats a new image on the stack's data."""
    policy = downgrade_policy(stack, options)
    # An update has backed up only its own stack.
    if options.updating not in ("", stack) and policy is not Policy.FORCE:
        return Policy.REFUSE
    return policy


@dataclass(frozen=True, kw_only=True)
class Ruling:
    """The image downgrade check's result. A ``refusal`` or ``question`` stops the deployment."""

    refusal: str = ""
    question: str = ""
    warnings: list[str] = field(default_factory=list[str])


class DowngradeCheck:
    """The downgrade check of one deployment. ``declared`` lists all services in the compose files.
    ``homes`` has each volume's phones from Pulumi's state, in case node labels are missing."""

    def __init__(
        self,
        hosts: Mapping[str, Host],
        manager: Callable[[], AbstractContextManager[Engine]],
        declared: Collection[str],
        homes: Mapping[str, Sequence[str]],
        registries: Registries | None = None,
    ) -> None:
        self._registries = registries
        self._hosts, self._manager, self._declared, self._homes = hosts, manager, declared, homes
        self._records: LabRecords | None = None
        # Two stacks may share a volume, and therefore its image record.
        self._mutex = Lock()

    def admit(
        self,
        stack: str,
        planned: Sequence[PlannedService],
        policy: Policy,
        update: Update | None = None,
        on_new_image: Policy = Policy.WARN,
    ) -> Ruling:
        """Checks a stack's ``planned`` services for image downgrades, and records on the phones
        which images use each volume. ``update`` is the `cloudlet update` in progress, if any."""
        if update and update.holds_services:
            return Ruling()
        with self._mutex:
            records, verdict = self._check(planned)
            ruling = rule(stack, verdict, policy, update, on_new_image)
            is_held = ruling.refusal or ruling.question
            try:
                records.store(verdict.observed if is_held else verdict.admitted)
            except PhoneError as error:
                # Only a warning, since this `up` may free the disk. The next `up` reads the swarm.
                warning = f"the images of {stack} are not recorded with its data: {error}"
                return replace(ruling, warnings=[*ruling.warnings, warning])
            if not is_held:
                records.expect(planned)
        return ruling

    def prepare_start(
        self, spec: StackSpec, planned: Sequence[PlannedService], handed_over: Collection[str] = ()
    ) -> list[str]:
        """Stops the services that were removed from the compose files but still use the stack's
        volumes, and returns their names. These are the ones that the state does not show, because
        a handover stops those that are ``handed_over``. Also restarts the services that were
        stopped to prevent an image downgrade, or by a killed renewal. Call it before the stack's
        rollout, and only if :meth:`admit` accepted the stack. Raises PhoneError."""
        with self._mutex:
            specs = self._read().view.specs
        removed = downgrade_inputs.predecessors(spec, specs, {*self._declared, *handed_over})
        for service in removed:
            with self._manager() as manager:
                drain(manager, service)
        for service in downgrade_holds.admitted(planned, specs):
            with self._manager() as manager:
                downgrade_holds.release(manager, service)
        return removed

    def _check(self, planned: Sequence[PlannedService]) -> tuple[LabRecords, VersionVerdict]:
        deadline = Deadline(_MOUNT_TIMEOUT_SECONDS)
        while True:
            records = self._read()
            verdict, view = records.check(planned, self._declared), records.view
            unread = [finding for finding in verdict.findings if isinstance(finding, Unverified)]
            if not view.managers:
                # Nothing can be deployed now, and an `up` without changes must not fail.
                others = [finding for finding in verdict.findings if finding not in unread]
                return records, replace(verdict, findings=others, admitted=verdict.observed)
            awaited = {phone for finding in unread for phone in view.homes[finding.volume]} - {
                *view.down
            }
            if not awaited or deadline.expired:
                return records, verdict
            clock.sleep(_MOUNT_POLL_SECONDS)
            self._records = None

    def _read(self) -> LabRecords:
        self._records = self._records or LabRecords(self._hosts, self._view(), self._registries)
        return self._records

    def _view(self) -> SwarmView:
        try:
            with self._manager() as manager:
                view = view_of(manager)
        except PhoneError:
            return SwarmView(homes=self._homes)
        return replace(view, homes={**self._homes, **view.homes})


def rule(
    stack: str,
    verdict: VersionVerdict,
    policy: Policy,
    update: Update | None = None,
    on_new_image: Policy = Policy.WARN,
) -> Ruling:
    """Turns a verdict into a refusal, question or warnings. ``policy`` applies to its findings, and
    ``on_new_image`` to its new images, which get no warning. Does no I/O."""
    findings = verdict.findings
    if update and update.stage is Stage.RESTARTING:
        # The user has accepted that volumes without a backup are not rolled back.
        findings = [finding for finding in findings if finding.volume in update.volumes]
    if policy is not Policy.FORCE and any(finding.blocks for finding in findings):
        return Ruling(refusal=version_messages.refusal(stack, findings))
    lines = version_messages.describe(findings)
    # The same `up` may be about to give the other stack's service the new version, too.
    doubted = {finding.service for finding in findings if not isinstance(finding, Overtaken)}
    if verdict.new_images and on_new_image in (Policy.REFUSE, Policy.ASK) and not update:
        others = [image for image in verdict.new_images if image.service not in doubted]
        lines += version_messages.describe_new_images(others)
        if not doubted:
            lines.append(version_messages.way_to_back_up(stack, others))
        policy = on_new_image
    elif not doubted:
        return Ruling(warnings=lines)
    if policy is Policy.REFUSE:
        advice = f"- To deploy {stack} anyway: `{hint('up')}` at a terminal, which asks"
        return Ruling(refusal="\n".join([*lines, advice]))
    return Ruling(question="\n".join(lines)) if policy is Policy.ASK else Ruling(warnings=lines)
