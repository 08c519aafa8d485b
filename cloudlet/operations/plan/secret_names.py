"""Masks the names in a plan that come from secrets, such as a volume's. Does no I/O."""

from collections.abc import Sequence
from dataclasses import replace

from components.base.redaction import SECRET
from components.compose.identifiers import PROXY_STACKS
from components.services.specs.spec_changes import secret_names, without_names

from .events import PreviewStep
from .model import Item, ItemKind, Plan, ValueChange

_NAMED_BY_FILES = (ItemKind.VOLUME, ItemKind.NETWORK, ItemKind.SERVICE)


def masked(plan: Plan, steps: Sequence[PreviewStep]) -> Plan:
    """Hides the names that the old or the new inputs of a stack's rollouts list as secret."""
    by_stack: dict[str | None, set[str]] = {}
    for step in steps:
        by_stack.setdefault(step.parent[1], set()).update(secret_names(step.old, step.new))
    # Phones, hostnames, the proxy and messages repeat the names of all stacks.
    names = set[str]().union(*by_stack.values())
    by_stack |= dict.fromkeys(PROXY_STACKS, names)
    return replace(
        plan,
        items=tuple(_item(item, by_stack.get(item.stack, names)) for item in plan.items),
        notes=without_names(plan.notes, names),
        warnings=without_names(plan.warnings, names),
        errors=without_names(plan.errors, names),
    )


def _item(item: Item, names: set[str]) -> Item:
    def value(text: str | None) -> str | None:
        return text and without_names([text], names)[0]

    return replace(
        item,
        name=SECRET if item.kind in _NAMED_BY_FILES and item.name in names else item.name,
        summary=value(item.summary),
        changes=tuple(
            ValueChange(change.key, value(change.old), value(change.new)) for change in item.changes
        ),
        remarks=without_names(item.remarks, names),
    )
