"""Describes what `down` and `up` will remove, for their confirmation prompt."""

from collections.abc import Sequence

from cloudlet.operations.plan.model import ItemKind, Plan, PlanAction
from components.phones import cleanup
from components.project.hints import hint
from components.state.phones import DeployedPhone, PhoneComponent
from components.state.records import Saved
from components.state.stacks import DeployedService, StackComponent

_VOLUMES_STAY = "Volumes stay on the phones, with their data."


def removed_by_down(lab: str, saved: Saved) -> str:
    """Describes what `down` removes; empty if the Pulumi state has no phone."""
    phones = sorted(phone.resource_name for phone in PhoneComponent.all(saved))
    if not phones:
        return ""
    stacks = sorted(stack.resource_name for stack in StackComponent.all(saved))
    return _listed(f"This removes the whole lab {lab}:", lab, saved, phones, stacks)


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


def removed_by_up(saved: Saved, plan: Plan) -> str:
    """Describes the phones and stacks that `up` would remove; empty if there are none."""
    phones, stacks = (
        [item.name for item in plan.of_kind(kind) if item.action is PlanAction.REMOVE]
        for kind in (ItemKind.PHONE, ItemKind.STACK)
    )
    if not phones and not stacks:
        return ""
    return _listed(f"This removes from the lab {plan.lab}:", plan.lab, saved, phones, stacks)


def _listed(
    headline: str, lab: str, saved: Saved, phones: Sequence[str], stacks: Sequence[str]
) -> str:
    lines = [headline]
    for stack in stacks:
        services = sorted(one.id for one in DeployedService.all(saved) if one.parent_name == stack)
        lines.append(f"- the stack {stack}" + (f": {', '.join(services)}" if services else ""))
    if phones:
        lines.append(f"- the phone{'s' if len(phones) > 1 else ''} {', '.join(phones)}")
    cleaned = sorted(
        phone.name
        for phone in DeployedPhone.all(saved)
        if phone.name in phones and "volumes" in cleanup.in_force(phone.cleanup, lab, phone.name)
    )
    if cleaned:
        lines.append(f"- all volumes on {', '.join(cleaned)}, with their data (cloudlet:cleanup)")
    return "\n".join(lines if cleaned else [*lines, _VOLUMES_STAY])
