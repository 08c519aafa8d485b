"""Finds the changes between two commits that `up` would refuse because of its state. No I/O."""

from collections.abc import Iterator

from cloudlet.pulumi_run.events import EngineStep, Props
from components.members.swarm_init import immutable_changes
from components.stacks import fixed_names
from components.stacks.rollouts import rollout_plan
from components.state import identities
from components.state.phones import endpoint

from .events import UNKNOWN


def of_change(kind: str, old: Props, new: Props) -> list[str]:
    """Returns the errors for a resource that stays, from its old and its new inputs."""
    match kind:
        case "SwarmInit":
            return [*immutable_changes(old["settings"], new["settings"])]
        case "FixedNames":
            return fixed_names.problems(old, new)
        case "Rollout":
            return rollout_plan.problems(old, new)
        case _:
            return []


def of_successor(removed: EngineStep, added: EngineStep, old: Props, new: Props) -> Iterator[str]:
    """Yields an error if two resources of one type stand for the same real object."""
    if _marks(added.kind, old) & _marks(added.kind, new):
        yield identities.missing_alias(removed.parent, added.parent)


def _marks(kind: str, inputs: Props) -> set[object]:
    match kind:
        case "Contact":
            return {(inputs["phone"]["name"], endpoint(inputs["phone"]))}
        case "KnownManagers":
            return {*inputs.get("endpoints", ())} - {UNKNOWN}
        case "Compatibility":
            return {(inputs["stack"], node["name"]) for node in inputs["nodes"]}
        case _:
            return set()
