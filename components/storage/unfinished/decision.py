"""Lists what to do with each journal, hold, handover and early start. Does no I/O of its own.

`up`, the data commands and `status` all ask this list. Each part of `up` executes the actions that
are due at its point of the run: ``../updates/README.md`` has the order.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from components.compose.identifiers import EARLY_LABEL, OWNER_STOPPED_LABEL, ROLLED_BACK_LABEL
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.swarm_objects import ServiceSpec
from components.services import held_spec, holds, resuming
from components.services.held_spec import Record
from components.services.holds import Hold
from components.services.specs.docker_spec import is_job
from components.storage.downgrades.version_model import PlannedService

# These load Pulumi's SDK, which `status` needs only for unfinished work.
lazy from components.services import stopping
lazy from components.services.sending import wants_tasks
lazy from components.storage.downgrades import downgrade_holds

from . import handovers
from .snapshot import Snapshot
lazy from . import updates


@dataclass(frozen=True)
class Resume:
    """The service gets back what it has given up for a handover."""

    service: str
    record: Record

    @property
    def words(self) -> str:
        return f"the old {self.service} starts again, because its handover has not ended"

    def run(self, manager: Engine) -> None:
        """Raises PhoneError, also if the service is too old for the data that its heirs left."""
        if self.record["heirs"] and self.record["was_running"]:
            downgrade_holds.refuse_older(manager, self.service, self.record["volumes"])
        resuming.resume(manager, self.service)


@dataclass(frozen=True)
class StayHandedOver:
    """The service waits for its own rollout, or for its deletion."""

    service: str
    record: Record
    reason: str


@dataclass(frozen=True)
class RollOut:
    """`up` sends the service's spec, even if its file is unchanged. ``reason`` says why it is
    stopped until then; it is empty if the service was only reverted."""

    service: str
    reason: str = ""


@dataclass(frozen=True)
class StayHeld:
    """A rollout must not start the service, because a command may still work on its volumes."""

    service: str
    reason: str


@dataclass(frozen=True)
class StopEarlyStart:
    """Unless Pulumi's state has the service, no handover knows its ports and volumes."""

    service: str

    @property
    def words(self) -> str:
        return (
            f"stopping the service {self.service}: an interrupted run has started it, but not "
            "deployed it"
        )

    def run(self, manager: Engine) -> None:
        stopping.drain(manager, self.service)


type ServiceAction = Resume | StayHandedOver | RollOut | StayHeld | StopEarlyStart
type Action = updates.Action | ServiceAction

_REASONS = {
    Hold.MOVE: "the work on one of its volumes has not ended",
    Hold.UPDATE: "an update of its stack has not ended",
    Hold.NEWER_DATA: "its image is older than its data",
    Hold.RENEWAL: "the renewal of one of its volumes has not ended",
    Hold.PORTS: "a different service has its ports",
}


def decide(
    snapshot: Snapshot, planned: Mapping[str, Sequence[PlannedService]] = frozendict()
) -> list[Action]:
    """``planned`` has, by stack, the services that this run is about to start. The updates come
    first. Their actions change services, so take a new snapshot after executing one."""
    actions: list[Action] = [
        updates.action_for(journal, snapshot, planned.get(stack, ()))
        for stack, journal in sorted(snapshot.journals.items())
    ]
    for name, spec in sorted(snapshot.specs.items()):
        actions += _of_service(name, spec, snapshot)
    return actions


def awaits_rollout(service: str) -> str:
    """Returns the line for a service that a command leaves to :class:`RollOut`."""
    return f"{service} stays stopped until `{hint('up')}` deploys it"


def why_idle(spec: ServiceSpec, record: Record) -> str:
    """Returns why :class:`Resume` does not start a service that should run; empty if it does, or
    if there is nothing to start."""
    if record["was_running"]:
        return _why_held(spec)
    if is_job(spec) and not record["successors"] and OWNER_STOPPED_LABEL not in spec["Labels"]:
        return "Swarm would repeat this job"
    return ""


def _of_service(name: str, spec: ServiceSpec, snapshot: Snapshot) -> Iterator[ServiceAction]:
    labels = spec.get("Labels") or {}
    if record := held_spec.record_of(spec):
        reason = handovers.obstacle(record, snapshot)
        yield StayHandedOver(name, record, reason) if reason else Resume(name, record)
    if Hold.MOVE in labels or Hold.PORTS in labels:
        yield StayHeld(name, _why_held(spec))
    elif _why_held(spec) or ROLLED_BACK_LABEL in labels:
        yield RollOut(name, _why_held(spec))
    if EARLY_LABEL in labels and (wants_tasks(spec) or spec["TaskTemplate"].get("Networks")):
        yield StopEarlyStart(name)


def _why_held(spec: ServiceSpec) -> str:
    return next((reason for hold, reason in _REASONS.items() if hold in holds.of(spec)), "")
