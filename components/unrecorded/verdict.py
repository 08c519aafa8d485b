"""Decides what becomes of each object of the swarm that Pulumi's state lacks. Does no I/O.

- One that the files want is adopted.
- One of this lab that the files do not want is a stray, and is removed.
- Any other one is left alone.

The reverse also happens: a run is killed after it has deleted an object, and the state keeps it.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Self, cast

from components.remote.swarm_objects import ServiceSpec
from components.state.records import Saved
from components.state.stacks import ServiceRecord
from components.storage.unfinished.decision import StopEarlyStart, decide
from components.storage.unfinished.snapshot import Snapshot

from .ledger import Ledger
from .objects import Found, Wanted, jobs_in, recorded_in, undeletable_ids


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """``unrecorded`` has the objects that the state lacks, by kind and name, and ``own`` the ids of
    this lab's among them. ``missing`` has the ids of the state's objects that the swarm lacks.

    The ``unfinished`` services were started early by a run that did not reach their rollout. The
    state does not say which ports and volumes they have, so no handover would stop them.
    """

    unrecorded: Mapping[tuple[str, str], Found] = frozendict()
    own: frozenset[str] = frozenset()
    missing: frozenset[str] = frozenset()
    strays: Sequence[Found] = ()
    unfinished: Sequence[Found] = ()

    def adoptable(self, wanted: Wanted) -> Found | None:
        found = self.unrecorded.get((wanted.kind, wanted.name))
        return found if found and wanted.is_met_by(found, is_own=found.id in self.own) else None

    def unwanted(
        self, wanted: Collection[Wanted], external: Collection[tuple[str, str]]
    ) -> list[Found]:
        """Returns this lab's unrecorded objects that are neither ``wanted`` nor ``external``."""
        return [
            old
            for key, old in self.unrecorded.items()
            if old.id in self.own and key not in external
            if not any(new.is_met_by(old, is_own=True) for new in wanted)
        ]

    def without(self, removed: Collection[str]) -> Self:
        """Returns the verdict after the objects with these ids have been removed."""
        return replace(
            self,
            unrecorded={key: old for key, old in self.unrecorded.items() if old.id not in removed},
            own=self.own - {*removed},
            strays=[old for old in self.strays if old.id not in removed],
        )


def judge(
    swarm: Iterable[Found],
    saved: Saved,
    wanted: Collection[Wanted],
    external: Collection[tuple[str, str]],
) -> Verdict:
    """Compares the objects of the ``swarm`` with its stacks' ``saved`` resources, and with what the
    files have: the ``wanted`` objects, and the kinds and names of the ``external`` ones."""
    ledger, recorded, swarm = Ledger.read(saved), recorded_in(saved), [*swarm]
    unrecorded = _unrecorded(swarm, saved, ledger)
    own = frozenset(old.id for old in unrecorded if ledger.owns(old))
    verdict = Verdict(unrecorded={(old.kind, old.name): old for old in unrecorded}, own=own)
    strays = verdict.unwanted(wanted, external)
    ids = {old.docker_id for old in recorded if old.docker_id}
    staying = [old for old in swarm if (old.id in ids or old.id in own) and old not in strays]
    return replace(
        verdict,
        missing=frozenset(ids - {old.id for old in swarm}),
        strays=strays,
        unfinished=_unfinished(staying, saved),
    )


def _unrecorded(swarm: Sequence[Found], saved: Saved, ledger: Ledger) -> list[Found]:
    ids, undeletable = {old.docker_id for old in recorded_in(saved)}, undeletable_ids(saved)
    # A record does not count if its deletion would leave the object behind.
    ids -= {old.id for old in swarm if old.id in undeletable and ledger.owns(old)}
    # The id of a job is known only after its rollout.
    jobs = {old.name for old in jobs_in(saved)}
    return [old for old in swarm if old.id not in ids and not (old.is_job and old.name in jobs)]


def _unfinished(objects: Iterable[Found], saved: Saved) -> list[Found]:
    begun = {record.service_id for record in ServiceRecord.all(saved)}
    found = {old.name: old for old in objects if old.kind == "services" and old.id not in begun}
    specs = {name: cast("ServiceSpec", old.spec) for name, old in found.items()}
    actions = decide(Snapshot(specs=specs))
    return [found[action.service] for action in actions if isinstance(action, StopEarlyStart)]
