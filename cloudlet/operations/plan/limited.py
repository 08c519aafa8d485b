"""Prepares a run of `up` or `preview` that leaves all but some stacks as they are."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations import labs, program_lab, recorded
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose.identifiers import PROXY_STACKS
from components.compose.spelling import misspelt
from components.handover.limited import checksum, waiting_urns
from components.names.hostnames import owner
from components.project.hints import hint
from components.project.own_program import is_own_program
from components.project.run_limit import Limit
from components.state import identities
from components.state.phones import PhoneComponent

from . import events, preview, selection, shared_parts
from .model import ItemKind, Plan


@dataclass(frozen=True, kw_only=True)
class LimitedRun:
    """``arguments`` are for Pulumi. ``plan`` has the named stacks' items, and ``waiting`` names the
    stacks, phones and settings whose edits the run leaves out."""

    limit: Limit
    arguments: Sequence[str]
    plan: Plan
    waiting: Sequence[str]

    @property
    def notes(self) -> list[str]:
        if not self.waiting:
            return []
        return [f"The edits of {', '.join(self.waiting)} wait; `{hint('up')}` deploys them."]


def check_names(lab: PulumiStack, names: Sequence[str]) -> Collection[str]:
    """Returns the stacks of the lab's file. Raises OperationError unless ``names`` can limit a run.
    A stack that only the state has counts, because `up` removes it."""
    configured = None if is_own_program() else labs.configured(lab)
    if configured is None or configured.program_stacks.keys() & names:
        raise OperationError(
            "a stack that your program declares in code may need the program's other resources; "
            "leave out its name, or use Pulumi's `--target`"
        )
    saved = lab.resources()
    deployed = identities.docker_stacks(saved).values()
    known = sorted({*configured.stacks, *deployed} - {*PROXY_STACKS})
    for name in (name for name in names if name not in known):
        if meant := owner(name, known):
            advice = f"for a service, name its stack: {meant}"
        elif meant := misspelt(name, known):
            advice = f"did you mean {meant}?"
        else:
            advice = f"it has {', '.join(known) or 'none'}"
        raise OperationError(f"{lab.file.name} has no stack {name!r}; {advice}")
    return configured.stacks


def deployed_routing(lab: PulumiStack) -> str:
    """Returns the routing that the phones have, if the lab's file names a different one."""
    saved = lab.resources()
    routing = program_lab.routing(saved)
    return routing if PhoneComponent.all(saved) and routing != labs.configured(lab).routing else ""


def prepare(lab: PulumiStack, names: Sequence[str]) -> LimitedRun:
    """Previews all edits, and separates those of the stacks ``names``. Raises OperationError."""
    in_file, state = check_names(lab, names), recorded.read(lab)
    deployed = {
        stack: [service for service, owner in state.stacks.items() if owner == stack]
        for stack in identities.docker_stacks(state.resources).values()
    }
    limit = Limit(
        stacks=names,
        deployed=deployed,
        routing=deployed_routing(lab),
        volume_groups=state.volumes.get("groups", ()),
        outputs={key: state.outputs.get(key, {}) for key in ("pages", "applications")},
    )
    if "swarmId" not in state.outputs:
        # The phones may run the other stacks, whose hostnames and volumes no state would have.
        raise OperationError(limit.refusal("the lab is not up, or this computer lacks its state"))

    survey, printed, status = preview.events_of(lab.name, (), {}, limit=limit.dump())
    plan = preview.from_events(lab.name, survey, printed, status=status)
    if plan.errors:
        raise OperationError("\n".join(plan.errors))
    steps = events.steps(survey)
    limit, chosen = selection.choose(limit, steps, plan.items)
    # If a waiting edit renames a resource, the survey has only the new URN. The limited run
    # declares no alias for it, so Pulumi would delete the old one.
    known = {*(step.urn for step in events.begun(survey)), *waiting_urns(state.resources, limit)}
    excluded = known - chosen
    selection.refuse_kept_services(limit, steps, excluded, state.resources)

    surveyed = {step.name for step in steps if step.type == "Stack"}
    skipped = [step for step in steps if step.urn in excluded]
    left = preview.items_of(lab.name, skipped)
    parts = shared_parts.changing(steps, plan.items, names)
    waiting = {
        *(name for name in in_file if name not in surveyed),
        *(item.stack or item.name for item in left if item.kind is not ItemKind.NAME),
        *(editor for part in parts for editor in part.editors),
        *(["routing"] if limit.routing else ()),
    }
    # A stack without edits counts as left out, because a preview does not show all that it needs.
    has_all_stacks = not any(map(limit.waits, {*in_file, *surveyed}))
    is_whole = has_all_stacks and not limit.routing and not any(step.action for step in skipped)
    own = (item for item in plan.items if item.kind is ItemKind.STACK and item.name in names)
    return LimitedRun(
        limit=replace(limit, checksum=checksum(state.resources, limit), is_whole=is_whole),
        arguments=[f"--exclude={urn}" for urn in sorted(excluded)],
        plan=replace(plan, items=tuple(own)),
        waiting=sorted(waiting - {*names, *PROXY_STACKS}, key=events.natural),
    )
