"""Turns two previews of an empty state into the events of a change between them. Does no I/O."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, cast

from cloudlet.pulumi_run.events import Diagnostic, EngineStep, Event, Props, name_of
from components.project.plan_data import SERVICE_PLAN
from components.project.redaction import SECRET
from components.services.spec_changes import KNOWN_SECRETS, NEW_SECRET, NOT_KNOWN_YET
from components.stacks import data_warnings, rollout_plan
from components.stacks.rollout_props import with_stand_ins

from .events import SIGNATURE, UNKNOWN, begun

# These inputs only serve the preview.
_NOT_COMPARED: Final = frozenset({"__provider", SERVICE_PLAN, KNOWN_SECRETS})
_BUILT: Final = "[built]"


@dataclass(frozen=True)
class Creation:
    """A preview that creates a whole lab. Its ``events`` hide all secrets. ``inputs`` has each
    resource's inputs by its URN, with secrets as plain text: never print them."""

    events: Sequence[Event] = ()
    inputs: Mapping[str, Props] = field(default_factory=dict[str, Props], repr=False)
    printed: str = ""
    status: int = 0

    def steps(self) -> dict[str, EngineStep]:
        return {it.urn: it for it in begun(self.events) if it.op == "create"}


def inputs_of(saved: Props) -> dict[str, Props]:
    """Returns the inputs in the file from `pulumi preview --save-plan --show-secrets`."""
    return {
        urn: _opened(it.get("goal", {}).get("inputDiff", {}).get("adds", {}))
        for urn, it in saved["resourcePlans"].items()
    }


def events(base: Creation, head: Creation) -> Iterator[Event]:
    """Yields what Pulumi would report for ``head`` if ``base`` were deployed."""
    yield from (it for it in head.events if isinstance(it, Diagnostic))
    olds, news = base.steps(), head.steps()
    for urn in {**olds, **news}:
        step = news.get(urn) or olds[urn]
        if urn in olds:
            step = replace(step, old={**olds[urn].new, "outputs": olds[urn].inputs})
        if urn not in news:
            step = replace(step, op="delete", new={})
        elif urn in olds:
            old, new = base.inputs.get(urn, {}), head.inputs.get(urn, {})
            is_service = "legend" in old and "legend" in new
            if is_service:
                images = _unknown_images(urn, base, head)
                old, new = _completed(old, images[0]), _completed(new, images[1])
            keys = {it for it in {*old, *new} - _NOT_COMPARED if old.get(it) != new.get(it)}
            step = replace(step, op="update" if keys else "same", changed_inputs=frozenset(keys))
            if is_service and keys:
                step = _service_step(step, old, new)
                yield from _warnings(old, new)
        yield step


def _service_step(step: EngineStep, old: Props, new: Props) -> EngineStep:
    inputs = {**step.inputs, SERVICE_PLAN: rollout_plan.describe(old, new)}
    keeps_mode = old["spec"]["Mode"].keys() == new["spec"]["Mode"].keys()
    return replace(
        step, op="update" if keeps_mode else "replace", new={**step.new, "inputs": inputs}
    )


def _warnings(old: Props, new: Props) -> Iterator[Event]:
    for line in data_warnings.for_change(old["spec"], new["spec"], new.get("image_name", "")):
        yield Diagnostic(text=line)


def _unknown_images(urn: str, base: Creation, head: Creation) -> tuple[str, str]:
    """Returns the old and the new text for a rollout's image that is built, or has a secret name.
    The texts differ if the resource that provides the image does."""
    name = name_of(urn).removesuffix("-rollout")
    old, new = (
        [
            (inputs.get("digest"), inputs.get("rebuilt", 0), inputs.get("image"))
            for other, inputs in side.inputs.items()
            if other.endswith((f":BuiltImage::{name}-build", f":Image::{name}-image"))
            or (":BuiltImage::" in other and side.inputs[urn]["service"] in inputs.get("users", ()))
        ]
        for side in (base, head)
    )
    before = _BUILT if "built" in base.inputs[urn] else SECRET
    changed = NOT_KNOWN_YET if "built" in head.inputs[urn] else NEW_SECRET
    return before, before if old == new else changed


def _completed(rollout: Props, image: str) -> Props:
    """Returns a rollout's inputs with names in the place of the ids that only `up` learns."""
    spec = json.loads(json.dumps(with_stand_ins(rollout, UNKNOWN)["spec"]))
    task = spec["TaskTemplate"]
    if task["ContainerSpec"]["Image"] == UNKNOWN:
        task["ContainerSpec"]["Image"] = rollout.get("image_name", image)
    task["Placement"].pop("Platforms", None)
    for network, name in zip(task.get("Networks", ()), rollout["legend"]["networks"], strict=True):
        network["Target"] = name
    return {**rollout, "spec": spec, "parts": {}}


def _opened(value: Any) -> Any:
    if isinstance(value, list):
        return [_opened(it) for it in cast("list[Any]", value)]
    if not isinstance(value, dict):
        return value
    props = cast("Props", value)
    if SIGNATURE in props and "plaintext" in props:
        return _opened(json.loads(props["plaintext"]))
    return {key: _opened(props[key]) for key in props}
