"""Chooses the resources that `up APP` may change, from a preview of all edits. Does no I/O."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

from cloudlet.operations.errors import OperationError
from components.compose.identifiers import PROXY_STACKS
from components.project.run_limit import Limit
from components.services.specs.spec_changes import NOT_KNOWN_YET
from components.state.records import Record, Saved

from . import shared_parts
from .events import PreviewStep
from .model import Item, ItemKind, PlanAction
from .shared_parts import HOSTNAMES, STORAGE, SharedPart, stack_of

# These lock the lab, tell the providers the phones' logins, and send only the run's own images.
_ALWAYS: Final = ("RollCall", "SwarmEnd", "SentImages")
# A stack's resources depend on these, and Pulumi saves an invalid state if it skips their creation.
_NEEDED: Final = {"Registry": "registry", "Acme": "acme"}
_OF_MEMBER: Final = ("name", "role", "address", "availability")


def choose(
    limit: Limit, steps: Sequence[PreviewStep], items: Sequence[Item]
) -> tuple[Limit, set[str]]:
    """Returns the limit of the run after the survey, and the URNs that it may change.

    Raises:
        OperationError: the named stacks' edits cannot be separated from the other ones.
    """
    _refuse_new_layout(limit, steps, items)
    changing = shared_parts.changing(steps, items, limit.stacks)
    parts = [part for part in changing if _is_taken(part, limit, items)]
    taken = {part.name for part in parts}
    # Pulumi deletes nothing on which an excluded resource depends, and the proxy depends on all.
    has_proxy = HOSTNAMES in taken or not any(
        step.action for step in steps if stack_of(step) in PROXY_STACKS
    )
    declared = [*limit.stacks, *(PROXY_STACKS if has_proxy else ())]
    limit = replace(
        limit,
        declared=declared,
        changes_storage=STORAGE in taken,
        changes_hostnames=HOSTNAMES in taken,
    )
    own = [step for step in steps if stack_of(step) in declared]
    chosen = {
        *(step.urn for step in own if not _keeps_borrowed(step, limit)),
        *(step.urn for part in parts for step in part.steps),
        *(step.urn for step in steps if step.type in _ALWAYS),
        *(step.urn for step in steps if step.type == "FloatingAddress" and not step.action),
    }
    _refuse_skipped_creations(limit, [step for step in steps if step.urn not in chosen], parts)
    sent = (image for step in steps if step.type == "SentImages" for image in _images(step))
    return replace(limit, sent_images=[*sent], borrowed=dict(_borrowed(own, limit))), chosen


def _refuse_new_layout(limit: Limit, steps: Sequence[PreviewStep], items: Sequence[Item]) -> None:
    """The program places services on the phones of the lab's file, not on those that run."""
    checks = [step for step in steps if step.type == "Compatibility"]
    rules = str([step.new.get("services") for step in checks if limit.names(stack_of(step))])
    for phone in (item for item in items if item.kind is ItemKind.PHONE):
        if (
            phone.action is not PlanAction.CHANGE
            or any(change.key in _OF_MEMBER for change in phone.changes)
            or any(f"node.{key}" in rules for key in shared_parts.new_labels(phone))
        ):
            reason = f"the edit of {phone.name} changes where services may run"
            raise OperationError(limit.refusal(reason))


def _is_taken(part: SharedPart, limit: Limit, items: Sequence[Item]) -> bool:
    own, others = part.editors & {*limit.stacks}, part.editors - {*limit.stacks}
    if own and others and own.isdisjoint(part.dependents):
        return False
    if own and others:
        reason = f"its edits and those of {', '.join(sorted(others))} both change {part.name}"
        are_stacks = others <= {*limit.deployed}
        raise OperationError(limit.refusal(reason, others if are_stacks else ()))
    if part.editors:
        return bool(own)
    # As for a new title on the front page, whose stack no input names.
    return part.name == HOSTNAMES and all(
        limit.names(item.stack or item.name) for item in items if item.kind is not ItemKind.PHONE
    )


def _refuse_skipped_creations(
    limit: Limit, excluded: Sequence[PreviewStep], parts: Collection[SharedPart]
) -> None:
    for step in excluded:
        if step.action is PlanAction.ADD and step.type in _NEEDED:
            raise OperationError(limit.refusal(f"it needs the new {_NEEDED[step.type]} setting"))
        if step.action is PlanAction.ADD and step.parent[0] == "Swarm":
            raise OperationError(limit.refusal("the swarm's setup is not complete"))
        if step.action is PlanAction.ADD and step.parent[0] == "Phone" and parts:
            raise OperationError(limit.refusal(f"it needs the new setup of {step.parent[1]}"))
        if step.action is PlanAction.REMOVE and step.type.startswith("pulumi:providers:"):
            raise OperationError(limit.refusal("the lab was deployed with other plugins"))


def _is_borrowed(step: PreviewStep, limit: Limit) -> bool:
    makers = filter(None, (side.get("maker") for side in (step.old, step.new)))
    return step.type == "External" and any(map(limit.waits, makers))


def _keeps_borrowed(step: PreviewStep, limit: Limit) -> bool:
    """A waiting stack's object stays, whatever that stack's file says now."""
    return _is_borrowed(step, limit) and step.old.get("object") == step.new.get("object")


def _borrowed(own: Sequence[PreviewStep], limit: Limit) -> Iterator[tuple[str, list[str]]]:
    for step in own:
        maker = step.new.get("maker")
        if maker and _is_borrowed(step, limit) and not _keeps_borrowed(step, limit):
            kind, name = step.new["kind"], step.new["object"]
            if step.new["made"] == NOT_KNOWN_YET:
                reason = f"the {kind.removesuffix('s')} {name} of {maker} is not deployed yet"
                raise OperationError(limit.refusal(reason, {maker} - {*PROXY_STACKS}))
            yield f"{kind}/{name}", [maker, step.new["made"], step.new["made_name"]]


def _images(step: PreviewStep) -> list[str]:
    return [transfer["image"] for transfer in step.old.get("images", ())]


def refuse_kept_services(
    limit: Limit, steps: Sequence[PreviewStep], excluded: Collection[str], saved: Saved
) -> None:
    """Raises OperationError if Pulumi would silently keep a service that a named stack has lost,
    because an excluded resource depends on it."""
    removed = {
        step.urn: step.old["service"]
        for step in steps
        if step.type == "Rollout" and step.action is PlanAction.REMOVE and step.urn not in excluded
    }
    # The state lists a resource after its dependencies.
    for resource in Record.all(saved):
        needed = [removed[urn] for urn in resource.dependencies or () if urn in removed]
        if needed and resource.urn in excluded:
            is_of_stack = resource.parent_name in limit.deployed.keys() - PROXY_STACKS
            user = resource.parent_name if is_of_stack else resource.resource_name
            reason = f"{user} depends on the removed service {needed[0]}"
            raise OperationError(limit.refusal(reason, [user] if is_of_stack else ()))
        if needed:
            removed.setdefault(resource.urn, needed[0])
