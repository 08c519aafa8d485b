"""The sections and sentences shared by the text and Markdown output of `preview`. Does no I/O."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from cloudlet.operations.plural import count_of
from components.project.hints import option_hint

from .model import STATE, Effect, Item, ItemKind, Plan, PlanAction, ValueChange

SIGNS: Final = {
    PlanAction.ADD: "+",
    PlanAction.CHANGE: "~",
    PlanAction.REPLACE: "±",
    PlanAction.REMOVE: "-",
}
_TITLES: Final = {
    ItemKind.PHONE: "Phones",
    ItemKind.STACK: "Stacks",
    ItemKind.NAME: "Names",
    ItemKind.SETTING: "Settings",
    ItemKind.RESOURCE: "Your own resources",
}
# With more new phones than this, phones of the same role share a row.
_MOST_NEW_PHONES: Final = 5
_MOST_NAMES: Final = 8
# Each effect's sentence for one subject, and for several.
_SENTENCES: Final = {
    (ItemKind.SERVICE, Effect.PAUSE): (
        "{} pauses until its new task runs.",
        "{} pause until their new tasks run.",
    ),
    (ItemKind.SERVICE, Effect.MAY_MOVE): (
        "{} moves if its phone no longer fits.",
        "{} move if their phones no longer fit.",
    ),
    (ItemKind.SERVICE, Effect.RUN_AGAIN): ("The job {} runs again.", "The jobs {} run again."),
    (ItemKind.SERVICE, Effect.STOP): ("{} stops.", "{} stop."),
    (ItemKind.SETTING, Effect.PROGRAM_RESTART): (
        "cloudlet's program for {} restarts.",
        "cloudlet's programs for {} restart.",
    ),
    (ItemKind.PHONE, Effect.DRAIN): ("The tasks on {} move to other phones, or wait for one.",) * 2,
    (ItemKind.PHONE, Effect.DOCKER_RESTART): (
        "Docker restarts on {}, and so do its tasks.",
        "Docker restarts on {}, one after the other, and so do their tasks.",
    ),
    (ItemKind.PHONE, Effect.RECONNECT): (
        "{} is offline while it joins the wifi.",
        "{} are offline while they join the wifi.",
    ),
    (ItemKind.PHONE, Effect.DATA_STAYS): (
        "{} keeps its volumes, with their data.",
        "{} keep their volumes, with their data.",
    ),
    (ItemKind.PHONE, Effect.DATA_DELETED): (
        "All volumes on {} are deleted, with their data (cloudlet:cleanup).",
    )
    * 2,
}
_DISTURBING: Final = frozenset(Effect) - {
    Effect.PROGRAM_RESTART,
    Effect.DATA_STAYS,
    Effect.DATA_DELETED,
    Effect.RECONNECT,
}


@dataclass(frozen=True)
class PlanRow:
    """One row of `preview`'s output. ``fact`` is a changed value or a remark for the objects in
    ``names``, and is empty in a stack's heading. Rows under such a heading have ``nested`` set."""

    action: PlanAction
    names: tuple[str, ...]
    fact: ValueChange | str
    nested: bool = False


def sections(plan: Plan) -> Iterator[tuple[str, list[PlanRow]]]:
    """Yields the title and the rows of each non-empty section of the preview of `up`."""
    for kind, title in _TITLES.items():
        if kind is ItemKind.STACK:
            rows = [row for stack in plan.of_kind(kind) for row in _stack_rows(plan, stack)]
        else:
            rows = _rows(plan.of_kind(kind))
        if rows:
            yield title, rows


def basis(plan: Plan, quote: Callable[[str], str] = str) -> list[str]:
    """Returns a sentence on where the old values come from, unless they are the state's."""
    if plan.errors or plan.base == STATE:
        return []
    if plan.base is None:
        return ["No state of this lab was found, so everything counts as new."]
    return [f"Compared with the base commit {quote(plan.base)}, because no state can be read here."]


def summary(plan: Plan, quote: Callable[[str], str] = str) -> list[str]:
    """Returns sentences about restarts, downtime and data loss. ``quote`` formats each name."""
    if plan.errors:
        return []
    if not plan.steps:
        return ["No changes."]
    if not plan.items:
        return [
            f"No phone, service or name changes. {option_hint('verbose')} shows the "
            f"{count_of(plan.steps, 'resource')} of cloudlet that `up` updates."
        ]
    sentences = [*_starts_and_restarts(plan), *_effect_sentences(plan, quote)]
    services = plan.of_kind(ItemKind.SERVICE)
    removes_service = any(service.action is PlanAction.REMOVE for service in services)
    deletes_data = any(Effect.DATA_DELETED in item.effects for item in plan.items)
    if removes_service and not deletes_data:
        sentences.append("No volume is deleted.")
    return sentences


def _starts_and_restarts(plan: Plan) -> Iterator[str]:
    services = plan.of_kind(ItemKind.SERVICE)
    starting = [service for service in services if service.action is PlanAction.ADD]
    restarting = [
        service
        for service in services
        if Effect.RESTART in service.effects or Effect.PAUSE in service.effects
    ]
    if starting:
        yield _count_sentence(len(starting), "start")
    if restarting:
        yield _count_sentence(len(restarting), "restart")
    elif not _may_disturb_services(plan) and not _is_first_deployment(plan):
        yield "No service restarts."


def _count_sentence(services: int, verb: str) -> str:
    ending = "s" if services == 1 else ""
    return f"{count_of(services, 'service')} {verb}{ending}."


def _may_disturb_services(plan: Plan) -> bool:
    return any(effect in _DISTURBING for item in plan.items for effect in item.effects)


def _is_first_deployment(plan: Plan) -> bool:
    """Returns whether the plan adds phones and services, and changes nothing that exists."""
    if not plan.of_kind(ItemKind.PHONE) or not plan.of_kind(ItemKind.SERVICE):
        return False
    return all(item.action is PlanAction.ADD for item in plan.items)


def _effect_sentences(plan: Plan, quote: Callable[[str], str]) -> Iterator[str]:
    services = plan.of_kind(ItemKind.SERVICE)
    affected_stacks = {service.stack for service in services if service.effects}

    def name_of(item: Item) -> str:
        if item.stack and len(affected_stacks) > 1:
            return f"{item.stack}_{item.name}"
        return item.name

    for (kind, effect), (for_one, for_several) in _SENTENCES.items():
        names = [quote(name_of(item)) for item in plan.of_kind(kind) if effect in item.effects]
        if names:
            sentence = for_one if len(names) == 1 else for_several
            yield sentence.format(listed(names, most=_MOST_NAMES))


def listed(names: Sequence[str], *, most: int) -> str:
    """Returns ``a, b and c``, or ``a and 5 more`` for more than ``most`` names."""
    if len(names) > most:
        return f"{names[0]} and {len(names) - 1} more"
    return " and ".join(filter(None, [", ".join(names[:-1]), names[-1]]))


def _stack_rows(plan: Plan, stack: Item) -> list[PlanRow]:
    parts = [item for item in plan.items if item.stack == stack.name]
    nested = [PlanRow(row.action, row.names, row.fact, nested=True) for row in _rows(parts)]
    return [PlanRow(stack.action, (stack.name,), ""), *nested]


def _rows(items: Sequence[Item]) -> list[PlanRow]:
    many = (
        sum(item.kind is ItemKind.PHONE and item.action is PlanAction.ADD for item in items)
        > _MOST_NEW_PHONES
    )
    names: dict[tuple[PlanAction, ValueChange | str, str], list[str]] = {}
    for item in items:
        is_part = item.kind in (ItemKind.VOLUME, ItemKind.NETWORK)
        name = f"{item.kind} {item.name}" if is_part else item.name
        for fact in _facts(item, without_address=many):
            names.setdefault((item.action, fact, name if is_part else ""), []).append(name)
    rows = [
        PlanRow(action, tuple(row_names), fact) for (action, fact, _), row_names in names.items()
    ]
    first = {row.names: at for at, row in reversed([*enumerate(rows)])}
    return sorted(rows, key=lambda row: first[row.names])


def _facts(item: Item, *, without_address: bool) -> Iterable[ValueChange | str]:
    if item.action is PlanAction.ADD and without_address:
        address = next((change.new for change in item.changes if change.key == "address"), "")
        return [item.summary.replace(f", {address}", "", 1)]
    if item.action in (PlanAction.ADD, PlanAction.REMOVE):
        return [item.summary]
    return [*filter(None, [item.summary]), *item.changes, *item.remarks] or [""]
