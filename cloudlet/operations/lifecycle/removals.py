"""Describes what `down` and `up` will remove, for their confirmation prompt."""

from collections.abc import Mapping, Sequence
from typing import Any

from cloudlet.operations.plan.model import ItemKind, Plan, PlanAction
from components.phones import cleanup
from components.project.hints import hint
from components.state.identities import phone_name

from . import state_edits

State = Mapping[str, Any]
_VOLUMES_STAY = "Volumes stay on the phones, with their data."


def removed_by_down(lab: str, state: State) -> str:
    """Describes what `down` removes; empty if the Pulumi state has no phone."""
    phones = state_edits.component_names(state, "Phone")
    if not phones:
        return ""
    return _listed(
        f"This removes the whole lab {lab}:",
        lab,
        state,
        phones,
        state_edits.component_names(state, "Stack"),
    )


def foreign_stacks(listed: Sequence[str] | None) -> list[str]:
    """Returns warning lines that the ``listed`` stacks and services, which cloudlet did not deploy,
    will be lost when the swarm is removed. ``None`` means that they are unknown."""
    if listed is None:
        return [
            "cloudlet cannot ask a manager for the stacks that it did not deploy, such as those "
            "made in Portainer. They end with the swarm, too."
        ]
    headline = (
        f"cloudlet did not deploy the following. They end with the swarm, `{hint('up')}` will not "
        "bring them back, and Portainer will no longer list them. Save their compose files first:"
    )
    return [headline, *(f"- {line}" for line in listed)] if listed else []


def removed_by_up(state: State, plan: Plan) -> str:
    """Describes the phones and stacks that `up` would remove; empty if there are none."""
    phones, stacks = (
        [item.name for item in plan.of_kind(kind) if item.action is PlanAction.REMOVE]
        for kind in (ItemKind.PHONE, ItemKind.STACK)
    )
    if not phones and not stacks:
        return ""
    return _listed(f"This removes from the lab {plan.lab}:", plan.lab, state, phones, stacks)


def _listed(
    headline: str, lab: str, state: State, phones: Sequence[str], stacks: Sequence[str]
) -> str:
    lines = [headline]
    for stack in stacks:
        services = sorted(
            rollout["id"]
            for rollout in state_edits.resources_of_type(state, "Rollout")
            if rollout["parent"].endswith(f"::{stack}")
        )
        lines.append(f"- the stack {stack}" + (f": {', '.join(services)}" if services else ""))
    if phones:
        lines.append(f"- the phone{'s' if len(phones) > 1 else ''} {', '.join(phones)}")
    cleaned = sorted(
        phone_name(contact)
        for contact in state_edits.resources_of_type(state, "Contact")
        if phone_name(contact) in phones
        and "volumes" in cleanup.in_force(contact["outputs"]["cleanup"], lab, phone_name(contact))
    )
    if cleaned:
        lines.append(f"- all volumes on {', '.join(cleaned)}, with their data (cloudlet:cleanup)")
    return "\n".join(lines if cleaned else [*lines, _VOLUMES_STAY])
