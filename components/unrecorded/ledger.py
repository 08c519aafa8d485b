"""Says which of the swarm's objects a Pulumi state answers for, even if it lacks them. No I/O.

Pulumi records an object some seconds after Docker has made it, and a refresh drops one that it
cannot read. A mark alone does not allow a removal: a different state may have deployed the object.
So before a stack changes, its ``Compatibility`` saves the marks that the run may create, and the
ids that it has. A lost or outdated state lacks those of later runs, and so removes nothing.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import Self, TypedDict

from components.services.specs import marks
from components.state.records import Saved
from components.state.stacks import DeployedFixedNames, DeployedStack

from .objects import Found, Recorded, Wanted, jobs_in

# The input of a ``Compatibility``.
LEDGER = "ledger"


class LedgerProps(TypedDict):
    """The entries of one stack."""

    marks: list[str]  # as KIND/MARK
    ids: list[str]
    strays: list[str]  # as KIND/ID/NAME: the objects to remove when their last user is deleted


@dataclass(frozen=True, kw_only=True)
class Ledger:
    """The entries of all stacks of one swarm.

    A stack that an older release has deployed has none. Its secrets and configs with a ``fixed``
    name, as KIND/NAME, are known all the same.
    """

    marks: frozenset[str] = frozenset()
    ids: frozenset[str] = frozenset()
    fixed: frozenset[str] = frozenset()

    @classmethod
    def read(cls, saved: Saved) -> Self:
        """Reads one swarm's ``saved`` resources. A stack that its user retains has no entries,
        because its objects must stay after Pulumi has forgotten them."""
        stacks = [stack for stack in DeployedStack.all(saved) if not stack.is_retained]
        entries = [stack.ledger for stack in stacks if stack.ledger]
        older = [stack.parent for stack in stacks if not stack.ledger]
        fixed = [names for names in DeployedFixedNames.all(saved) if names.parent in older]
        return cls(
            marks=frozenset(mark for entry in entries for mark in entry["marks"]),
            ids=frozenset(docker_id for entry in entries for docker_id in entry["ids"]),
            fixed=frozenset(name for names in fixed for name in names.contents or ()),
        )

    def owns(self, found: Found) -> bool:
        is_announced = {f"{found.kind}/{mark}" for mark in (found.mark, marks.stem(found.mark))}
        return (
            found.id in self.ids
            or bool(found.mark and is_announced & self.marks)
            or bool(found.stack and f"{found.kind}/{found.name}" in self.fixed)
        )

    def agrees_with(self, recorded: Sequence[Recorded], wanted: Collection[Wanted]) -> bool:
        """Returns whether the state has all that earlier runs may have made, and this run makes
        nothing new. The swarm then need not be asked."""
        names = {(old.kind, old.name) for old in recorded}
        return (
            sorted(self.marks) == marks_of(wanted)
            and self.ids <= {old.docker_id for old in recorded}
            # The first test is only the quicker one.
            and all(
                (new.kind, new.name) in names or any(new.has_name(*name) for name in names)
                for new in wanted
            )
        )

    def displaced_jobs(self, saved: Saved) -> set[str]:
        """Returns the state's jobs that a run may have deleted, to give a service their name."""
        return {
            old.name
            for old in jobs_in(saved)
            for mode in ("replicated", "global")
            if f"services/{marks.of_service(old.name, mode)}" in self.marks
        }

    def ids_among(
        self,
        recorded: Iterable[Recorded],
        wanted: Collection[Wanted],
        deleted: Collection[str] = (),
    ) -> set[str]:
        """Returns the ids to enter for a stack. Its user's program may add objects of its own. A
        retained object leaves the ledger with the files, unless its id is among the ``deleted``."""
        announced = {name for mark in self.marks for name in marks.names(mark.partition("/")[2])}

        def is_leaving(old: Recorded) -> bool:
            is_own = old.docker_id in self.ids or old.name in announced
            return is_own and (not old.is_retained or old.docker_id in deleted)

        return {
            old.docker_id
            for old in recorded
            if old.docker_id
            if any(new.has_name(old.kind, old.name) for new in wanted) or is_leaving(old)
        }


def marks_of(wanted: Iterable[Wanted]) -> list[str]:
    """Returns the entries that announce these objects."""
    return sorted({f"{new.kind}/{new.mark}" for new in wanted})
