"""Turns two previews of an empty state into the events of a change between them. Does no I/O."""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any, Final, cast

from cloudlet.pulumi_run.events import Diagnostic, EngineStep, Event, Props, name_of
from components.base.redaction import SECRET
from components.handover.services import HandoverProps
from components.project.plan_data import SERVICE_PLAN
from components.services.specs.docker_spec import image_of
from components.services.specs.drift import moved_proxy
from components.services.specs.spec_changes import KNOWN_SECRETS, NEW_SECRET
from components.stacks.rollouts import rollout_plan, rollout_restarts
from components.stacks.rollouts.rollout_props import HANDOVER, has_spec, with_stand_ins

from . import handovers, preview, refusals, renames
from .events import SIGNATURE, UNKNOWN, begun, messages
from .model import Plan

# These inputs only serve the preview.
_NOT_COMPARED: Final = frozenset({"__provider", "backed_up", "trial", SERVICE_PLAN, KNOWN_SECRETS})
# By type, the input whose change replaces a resource.
_REPLACED_BY: Final = {"Membership": "address", "Rollout": "service", "Network": "name"}


@dataclass(frozen=True)
class Creation:
    """A preview that creates a whole lab. Its ``events`` hide all secrets. ``inputs`` has each
    resource's inputs by its URN, with secrets as plain text: never print them. ``builds`` names
    its builds, whose tags only `up` learns."""

    events: Sequence[Event] = ()
    inputs: Mapping[str, Props] = field(default_factory=dict[str, Props], repr=False)
    printed: str = ""
    status: int = 0
    aliases: Mapping[str, Sequence[Props]] = frozendict()
    builds: str = "[built]"

    def steps(self) -> dict[str, EngineStep]:
        return {step.urn: step for step in begun(self.events) if step.op == "create"}


def with_saved_plan(creation: Creation, saved: Props) -> Creation:
    """Adds the inputs and aliases in the file from `pulumi preview --save-plan --show-secrets`."""
    goals = {urn: resource.get("goal", {}) for urn, resource in saved["resourcePlans"].items()}
    return replace(
        creation,
        inputs={
            urn: _opened(goal.get("inputDiff", {}).get("adds", {})) for urn, goal in goals.items()
        },
        aliases={urn: goal.get("structuredAliases", ()) for urn, goal in goals.items()},
    )


def plan(lab: str, base: Creation, head: Creation) -> Plan:
    """Returns the plan of ``head`` for a lab in which ``base`` is deployed."""
    if head.status:
        return preview.from_events(lab, head.events, head.printed, status=head.status)
    errors = [Diagnostic(text=refusal, severity="error") for refusal in _refusals(base, head)]
    all_events = [*events(base, head), *errors]
    whole = preview.from_events(lab, all_events, head.printed, status=int(bool(errors)))
    # Notes about a new lab, such as "would build", are not about the change.
    unchanged = messages(base.events, base.printed).notes
    return replace(whole, notes=tuple(note for note in whole.notes if note not in unchanged))


def events(base: Creation, head: Creation) -> Iterator[Event]:
    """Yields what Pulumi would report for ``head`` if ``base`` were deployed."""
    yield from (event for event in head.events if isinstance(event, Diagnostic))
    olds, news = base.steps(), head.steps()
    kept = renames.old_urns(olds, news, head.aliases)
    sides = handovers.as_saved(olds, base.inputs), handovers.as_saved(news, head.inputs)
    kept |= handovers.renamed_networks(*sides)
    planned = handovers.between(*sides)
    yield from (Diagnostic(text=line) for line in planned.notes)
    for gone in (olds[urn] for urn in olds.keys() - kept.values()):
        yield replace(gone, op="delete", old={**gone.new, "outputs": gone.inputs}, new={})
    changes: list[Event] = []
    for urn, step in news.items():
        changes += _change(olds[kept[urn]], step, base, head) if urn in kept else [step]
    redefined = {
        step.inputs["service"]
        for step in begun(changes)
        if step.op != "create" and SERVICE_PLAN in step.inputs
    }
    for event in changes:
        if isinstance(event, EngineStep) and event.kind == "Rollout" and event.op != "create":
            yield _with_restarts(event, redefined, planned.paused)
        else:
            yield event


def _with_restarts(step: EngineStep, redefined: set[str], paused: Collection[str]) -> EngineStep:
    """Adds to a rollout the restarts that other services cause: a handover, or a dependency with
    ``restart: true``."""
    added: dict[str, Any] = {}
    causes = sorted(redefined.intersection(step.inputs.get(rollout_restarts.DIGESTS, ())))
    if causes and step.inputs["replicas"]:
        added[SERVICE_PLAN] = rollout_restarts.with_restart(step.inputs.get(SERVICE_PLAN), causes)
    if step.inputs["service"] in paused:
        added[HANDOVER] = HandoverProps(pauses=True)
    if not added:
        return step
    op = "update" if step.op == "same" else step.op
    return replace(step, op=op, new={**step.new, "inputs": {**step.inputs, **added}})


def _refusals(base: Creation, head: Creation) -> Iterator[str]:
    olds, news = base.steps(), head.steps()
    kept = renames.old_urns(olds, news, head.aliases)
    for new, old in kept.items():
        if "/cloudlet:" in news[new].type:
            yield from refusals.of_change(news[new].kind, base.inputs[old], head.inputs[new])
    for old, new in product(sorted(olds.keys() - kept.values()), sorted(news.keys() - kept)):
        if olds[old].type == news[new].type and "cloudlet:index:" in news[new].parent:
            sides = olds[old], news[new], base.inputs[old], head.inputs[new]
            yield from refusals.of_successor(*sides)


def _change(was: EngineStep, step: EngineStep, base: Creation, head: Creation) -> Iterator[Event]:
    old, new = base.inputs.get(was.urn, {}), head.inputs.get(step.urn, {})
    is_service = all("legend" in side and has_spec(side) for side in (old, new))
    if is_service:
        before = base.builds if "built" in old else SECRET
        changed = head.builds if "built" in new else NEW_SECRET
        is_same = _image_sources(base, was.urn) == _image_sources(head, step.urn)
        old, new = _completed(old, before), _completed(new, before if is_same else changed)
        if UNKNOWN in (old["parts"], new["parts"]):
            old["parts"] = new["parts"] = {}
    keys = {key for key in {*old, *new} - _NOT_COMPARED if old.get(key) != new.get(key)}
    inputs = {key: step_input for key, step_input in step.inputs.items() if key != SERVICE_PLAN}
    replaces = _REPLACED_BY.get(step.kind) in keys
    if is_service and keys and (replaces or not _has_same_definition(old, new)):
        inputs[SERVICE_PLAN] = rollout_plan.describe(old, new)
        replaces |= old["spec"]["Mode"].keys() != new["spec"]["Mode"].keys()
        yield from (Diagnostic(text=message) for message in rollout_plan.data_messages(old, new))
    op = "replace" if replaces else "update" if keys else "same"
    # The commit counts as deployed, so its `up` has renewed the certificates.
    applied = {"is_expiry_applied": True} if step.kind == "SwarmInit" else {}
    state = {**was.new, "outputs": {**was.inputs, **applied}}
    step = replace(step, new={**step.new, "inputs": inputs})
    yield replace(step, op=op, old=state, changed_inputs=frozenset(keys))


def _has_same_definition(old: Props, new: Props) -> bool:
    """Returns whether `up` would find the same digest, which ignores replicas and the settings that
    cloudlet derives. A preview of a new lab knows only that digest's parts."""
    if not new["parts"] or moved_proxy(old["spec"], new["spec"]):
        return False
    return (old["parts"], image_of(old["spec"])) == (new["parts"], image_of(new["spec"]))


def _image_sources(side: Creation, rollout: str) -> list[object]:
    """Returns what decides a rollout's image, even if that is built or has a secret name."""
    name, service = name_of(rollout).removesuffix("-rollout"), side.inputs[rollout]["service"]
    return [
        (inputs.get("digest"), inputs.get("rebuilt", 0), inputs.get("image"))
        for urn, inputs in side.inputs.items()
        if urn.endswith((f":BuiltImage::{name}-build", f":Image::{name}-image"))
        or (":BuiltImage::" in urn and service in inputs.get("users", ()))
    ]


def _completed(rollout: Props, image: str) -> dict[str, Any]:
    """Returns a rollout's inputs with names in the place of the ids that only `up` learns."""
    spec = json.loads(json.dumps(with_stand_ins(rollout, UNKNOWN)["spec"]))
    task = spec["TaskTemplate"]
    if task["ContainerSpec"]["Image"] == UNKNOWN:
        task["ContainerSpec"]["Image"] = rollout.get("image_name", image)
    task["Placement"].pop("Platforms", None)
    for network, name in zip(task.get("Networks", ()), rollout["legend"]["networks"], strict=True):
        network["Target"] = name
    return {**rollout, "spec": spec}


def _opened(value: Any) -> Any:
    if isinstance(value, list):
        return [_opened(member) for member in cast("list[Any]", value)]
    if not isinstance(value, dict):
        return value
    props = cast("Props", value)
    if SIGNATURE in props and "plaintext" in props:
        return _opened(json.loads(props["plaintext"]))
    return {key: _opened(props[key]) for key in props}
