"""Finds the services that must stop before others can start. Does no I/O.

A rollout's inputs are saved when it has succeeded, and those of its ``Drain`` before it begins. So
the state shows what a service holds for certain, what it may hold after a failed or killed `up`,
and which services that `up` may have stopped for it.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from itertools import product

from components.state.identities import docker_stacks
from components.state.records import Saved
from components.state.stacks import DeployedDrain, DeployedService

from . import claims
from .claims import ANY_PORT, Claims

CLAIMS = "claims"
# The input of a ``Drain`` with each predecessor's ``attempt`` from before the handover.
STOPPED = "predecessors"


@dataclass(frozen=True, kw_only=True)
class Handover:
    """``predecessor`` stops before ``successor`` starts, to give up ``things``. If it ``may_stay``,
    it stops only if Swarm finds no room for both. ``volumes`` are among the things."""

    predecessor: str
    successor: str
    things: tuple[str, ...]
    volumes: frozenset[str] = frozenset()
    may_stay: bool = False

    def in_words(self) -> str:
        things = " and ".join(self.things)
        if self.may_stay:
            return (
                f"{self.predecessor} stops first if {self.successor} needs {things}; both then "
                "pause until that service has started"
            )
        return (
            f"{self.predecessor} stops first, and hands {things} to {self.successor}; expect a "
            "pause until that service has started"
        )


@dataclass(frozen=True, kw_only=True)
class ServicePlan:
    """``unfinished`` has the services that an earlier `up` may have left stopped. ``stopped`` has
    the input :data:`STOPPED` of each successor. ``known`` has all services of the state."""

    handovers: tuple[Handover, ...] = ()
    unfinished: frozenset[str] = frozenset()
    stopped: Mapping[str, Mapping[str, str]] = frozendict()
    known: frozenset[str] = frozenset()

    @property
    def may_be_stopped(self) -> frozenset[str]:
        """The services that this `up` or an earlier one may stop: predecessors, and successors that
        fail. Only a rollout starts them."""
        predecessors = {step.predecessor for step in self.handovers}
        return self.unfinished | predecessors | {*self.stopped}

    def stops_first(self, service: str) -> bool:
        """Returns whether a successor cannot start before the service's old tasks have ended."""
        return any(step.predecessor == service and not step.may_stay for step in self.handovers)


@dataclass(frozen=True, kw_only=True)
class _Record:
    """One service in the state. Its rollout and its ``Drain`` may be missing. A job that becomes a
    service has two of the latter, until a run has succeeded."""

    rollout: DeployedService | None = None
    drains: Sequence[DeployedDrain] = ()

    @property
    def deployed(self) -> Claims:
        if (rollout := self.rollout) is None:
            return Claims()
        if rollout.claims is None:
            return Claims.from_spec(rollout.spec or {}, rollout.replicas, rollout.networks or ())
        return Claims.from_input(rollout.claims)

    @property
    def attempted(self) -> Claims:
        each = (Claims.from_input(drain.claims) for drain in self.drains if drain.claims)
        return reduce(Claims.__or__, each, Claims())

    @property
    def stopped(self) -> Mapping[str, str]:
        return {
            name: attempt
            for drain in sorted(self.drains, key=lambda drain: drain.created or "")
            for name, attempt in (drain.predecessors or {}).items()
        }

    @property
    def attempt(self) -> str:
        """Changes whenever a rollout that had to run has succeeded."""
        return (self.rollout.attempt or "") if self.rollout else "none"

    @property
    def has_claims(self) -> bool:
        return self.rollout is not None and self.rollout.claims is not None

    @property
    def has_attempted_claims(self) -> bool:
        return any(drain.claims is not None for drain in self.drains)

    @property
    def is_unknown(self) -> bool:
        """Whether an older release has recorded no spec, as after a failed first rollout, or has
        encrypted all of it."""
        has_spec = self.rollout is not None and self.rollout.has_spec
        return not has_spec and not self.has_attempted_claims

    @property
    def is_kept(self) -> bool:
        """Whether the user's options keep the service running after it has left the program."""
        resources = filter(None, (self.rollout, *self.drains))
        return any(saved.is_retained or saved.is_protected for saved in resources)


def plan(
    saved: Saved, wanted: Mapping[str, Claims], global_services: Collection[str] = ()
) -> ServicePlan:
    """Compares one swarm's ``saved`` resources with the claims of all services in the files."""
    records = _records(saved)
    stopped = {name: _unfinished(record, records) for name, record in records.items()}
    unfinished = frozenset(name for names in stopped.values() for name in names)
    freed = {name: _freed(record, wanted.get(name)) for name, record in records.items()}
    # The rollback of an update gives a predecessor all back, also after its successor's rollout.
    unsure = unfinished | {name for name, names in stopped.items() if names}
    needed = {
        name: new if name in unsure else _needed(records.get(name), new)
        for name, new in wanted.items()
    }
    handovers = tuple(_handovers(_not_empty(freed), _not_empty(needed), global_services))
    for handover in handovers:
        attempt = records[handover.predecessor].attempt
        stopped.setdefault(handover.successor, {})[handover.predecessor] = attempt
    return ServicePlan(
        handovers=handovers,
        unfinished=unfinished,
        stopped={name: names for name, names in stopped.items() if names},
        known=frozenset(records),
    )


def deployed(saved: Saved) -> dict[str, Claims]:
    """Returns the claims of each service's last rollout."""
    return {name: record.deployed for name, record in _records(saved).items() if record.rollout}


def converted(saved: Saved, is_compose: Mapping[str, bool]) -> set[str]:
    """Returns the services whose stack has changed between ``file:`` and ``compose:``. Their
    digests ignore what cloudlet adds for Compose, so that an upgrade restarts nothing."""
    names: set[str] = set()
    for name, record in _records(saved).items():
        # Older releases did not give each service under `compose:` the input `storage`.
        if record.rollout and record.has_attempted_claims and name in is_compose:
            was_compose = record.rollout.is_compose
            if was_compose != is_compose[name]:
                names.add(name)
    return names


def stacks_of(saved: Saved) -> dict[str, str]:
    """Returns the stack of each service in the state; empty if the state does not tell it."""
    stacks = docker_stacks(saved)
    records = (*DeployedDrain.all(saved), *DeployedService.all(saved))
    return {old.name: stacks.get(old.parent, "") for old in records}


def _records(saved: Saved) -> dict[str, _Record]:
    rollouts = {rollout.name: rollout for rollout in DeployedService.all(saved)}
    drains: dict[str, list[DeployedDrain]] = {}
    for drain in DeployedDrain.all(saved):
        drains.setdefault(drain.name, []).append(drain)
    return {
        name: _Record(rollout=rollouts.get(name), drains=drains.get(name, ()))
        for name in sorted({*rollouts, *drains})
    }


def _unfinished(record: _Record, records: Mapping[str, _Record]) -> dict[str, str]:
    """Returns the predecessors that were neither deleted nor rolled out since the handover."""
    return {
        name: attempt
        for name, attempt in record.stopped.items()
        if name in records and records[name].attempt == attempt
    }


def _freed(record: _Record, wanted: Claims | None) -> Claims:
    held = record.deployed | record.attempted
    if wanted is not None:
        # A service that stays is never stopped on suspicion.
        unsure = held.ports if ANY_PORT in wanted.ports else frozenset({ANY_PORT})
        return held - (wanted | Claims(ports=unsure))
    if record.is_kept:
        return Claims()
    return replace(held, ports=frozenset({ANY_PORT})) if record.is_unknown else held


def _needed(record: _Record | None, wanted: Claims) -> Claims:
    if record is None or record.rollout is None:
        return wanted
    if not record.has_claims and (record.is_unknown or ANY_PORT in record.deployed.ports):
        # An older release has not recorded the ports, so nothing says that they are new.
        return replace(wanted - record.deployed, ports=frozenset[str]())
    return wanted - record.deployed


def _not_empty(by_service: Mapping[str, Claims]) -> list[tuple[str, Claims]]:
    return [(name, claims) for name, claims in sorted(by_service.items()) if claims != Claims()]


def _handovers(
    freed: list[tuple[str, Claims]],
    needed: list[tuple[str, Claims]],
    global_services: Collection[str],
) -> Iterator[Handover]:
    for (predecessor, old), (successor, new) in product(freed, needed):
        if predecessor == successor:
            continue
        things = claims.exclusive(old, new)
        if words := things or claims.scarce(old, new):
            yield Handover(
                predecessor=predecessor,
                successor=successor,
                things=tuple(words),
                volumes=old.volumes & new.volumes,
                # A global task does not wait for room: Swarm evicts it, or one of its neighbours.
                may_stay=not things and successor not in global_services,
            )
