"""The base class of the typed records, through which all other code reads the state. No I/O.

A record declares where the state has each of its values::

    for service in DeployedService.all(saved):
        print(service.name, service.replicas)
"""

from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self, cast

from .raw import Always, Maybe, SavedResource, at

Saved = Sequence[SavedResource]
Props = Mapping[str, Any]


@dataclass(frozen=True)
class Record:
    """A resource in the state. A subclass stands for the resources of its ``TYPES``."""

    TYPES: ClassVar[tuple[str, ...]] = ()

    resource: SavedResource = field(repr=False)

    urn = Always[str]("urn")
    type_name = Always[str]("type")
    id = Always[str]("id")
    parent = Always[str]("parent")
    swarm_id = Maybe[str]("inputs.swarm_id")
    dependencies = Maybe[list[str]]("dependencies")
    created = Maybe[str]("created")
    deleted_with = Maybe[str]("deletedWith")
    creation_errors = Maybe[list[str]]("initErrors")
    is_protected = Maybe[bool]("protect")
    # The program only reads it.
    is_external = Maybe[bool]("external")
    is_retained = Maybe[bool]("retainOnDelete")
    # A replacement has made its successor, and a later run deletes it.
    is_superseded = Maybe[bool]("delete")
    # A replacement has deleted it, and a later run makes its successor.
    awaits_successor = Maybe[bool]("pendingReplacement")

    @classmethod
    def all(cls, saved: Iterable[SavedResource]) -> list[Self]:
        """Returns the records of this class, in the state's order."""
        # Not through `at`, because a run calls this for each resource of a large lab.
        types = cls.TYPES
        return [cls(one) for one in saved if not types or cast("Props", one)["type"] in types]

    @property
    def noun(self) -> str:
        return self.type_name.rpartition(":")[2]

    @property
    def resource_name(self) -> str:
        return self.urn.rpartition("::")[2]

    @property
    def parent_name(self) -> str:
        return self.parent.rpartition("::")[2]

    def is_child_of(self, urns: Container[str]) -> bool:
        return at(self.resource, "parent") in urns

    def comes_from(self, key: str, sources: Iterable[Record | None]) -> bool:
        """Returns whether the input ``key`` depends on one of the ``sources``."""
        urns: Sequence[str] = at(self.resource, f"propertyDependencies.{key}") or ()
        return any(source.urn in urns for source in sources if source)


Records = Sequence[Record]


def current(saved: Saved) -> Saved:
    """Returns the resources without those that only wait for their deletion."""
    return [one.resource for one in Record.all(saved) if not one.is_superseded]


def planned(urn: str, type_name: str, parent: str, inputs: Props) -> SavedResource:
    """Returns a resource of a preview as a state would have it, but without an id or outputs."""
    return SavedResource({"urn": urn, "type": type_name, "parent": parent, "inputs": inputs})
