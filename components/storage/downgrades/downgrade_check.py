"""Checks a stack for image downgrades, and records on the phones which images use each volume."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace

from components.base.polling import Deadline, clock
from components.compose import StackSpec
from components.images.versions.image_facts import Registries
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError
from components.services.stopping import drain
from components.storage.volumes.consent import Consent

from . import downgrade_inputs, version_messages
from .image_records import LabRecords, SwarmView, view_of
from .version_model import PlannedService, Risk, Unverified, VersionVerdict

# How long a primary phone may need to mount its failover store after a power cut or failover.
_MOUNT_TIMEOUT_SECONDS = 60.0
_MOUNT_POLL_SECONDS = 3.0


@dataclass(frozen=True, kw_only=True)
class Ruling:
    """The result of a check of a stack's data. A ``refusal`` or ``question`` holds it back."""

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
        self._hosts, self._manager, self.declared, self._homes = hosts, manager, declared, homes
        self._records: LabRecords | None = None

    @property
    def view(self) -> SwarmView:
        """The swarm as this check has read it. It has no managers if none answers."""
        return self._read().view

    def forget(self) -> None:
        """Makes the check read the swarm and the phones again."""
        self._records = None

    def record(
        self, stack: str, verdict: VersionVerdict, starting: Sequence[PlannedService] | None
    ) -> list[str]:
        """Records on the phones which images have used the stack's volumes, including those that
        are now ``starting``, if any. Returns a warning if that fails."""
        records = self._read()
        try:
            records.store(verdict.observed if starting is None else verdict.admitted)
        except PhoneError as error:
            # Only a warning, since this `up` may free the disk. The next `up` reads the swarm.
            return [f"the images of {stack} are not recorded with its data: {error}"]
        records.expect(starting or ())
        return []

    def stop_removed(self, spec: StackSpec, handed_over: Collection[str] = ()) -> list[str]:
        """Stops the services that were removed from the compose files but still use the stack's
        volumes, and returns their names. These are the ones that the state does not show, because
        a handover stops those that are ``handed_over``. Call it before the stack's rollout, and
        only if the stack has passed its checks. Raises PhoneError."""
        known = {*self.declared, *handed_over}
        removed = downgrade_inputs.predecessors(spec, self.view.specs, known)
        for service in removed:
            with self._manager() as manager:
                drain(manager, service)
        return removed

    def verdict(self, planned: Sequence[PlannedService]) -> VersionVerdict:
        """Checks a stack's ``planned`` services for downgrades and abandoned volumes."""
        deadline = Deadline(_MOUNT_TIMEOUT_SECONDS)
        while True:
            records = self._read()
            verdict, view = records.check(planned, self.declared), records.view
            unread = [finding for finding in verdict.findings if isinstance(finding, Unverified)]
            if not view.managers:
                # Nothing can be deployed now, and an `up` without changes must not fail.
                others = [finding for finding in verdict.findings if finding not in unread]
                return replace(verdict, findings=others, admitted=verdict.observed)
            awaited = {phone for finding in unread for phone in view.homes[finding.volume]} - {
                *view.down
            }
            if not awaited or deadline.expired:
                return verdict
            clock.sleep(_MOUNT_POLL_SECONDS)
            self.forget()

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


def rule(stack: str, verdict: VersionVerdict, consent: Consent) -> Ruling:
    """Turns a verdict into a refusal, or into lines about what goes ahead. Does no I/O."""
    risks = [finding for finding in verdict.findings if isinstance(finding, Risk)]
    if refused := [risk for risk in risks if not consent.covers(risk)]:
        return Ruling(refusal=version_messages.refusal(stack, refused, risks))
    return Ruling(warnings=version_messages.describe(verdict.findings))
