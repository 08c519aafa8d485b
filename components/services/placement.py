"""Decides from the configuration on which phones Swarm may put a service. Pure."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace

from components.compose import Service, StackSpec

from .constraints import NODE_LABEL, Node, candidates, meant


def warnings(spec: StackSpec, nodes: Sequence[Node]) -> list[str]:
    """A line for each surprise: for example, a service that no phone may run.

    ``spec`` is the stack after :func:`routing.routed`."""
    few = {
        spec.services[name].placement.constraints: line
        for name, needed in spec.phones_needed.items()
        if (line := _too_few(spec.services[name], needed, nodes))
    }
    return [
        *(f"stacks.{spec.name}: {line}" for line in few.values()),
        *_nowhere(spec, nodes, reported=few),
        *_without_effect(spec, nodes),
        *_crowded(spec, nodes),
    ]


def _nowhere(
    spec: StackSpec, nodes: Sequence[Node], *, reported: Container[tuple[str, ...]]
) -> Iterator[str]:
    """A line for each service that no phone may run. Constraints in ``reported`` have a warning of
    their own."""
    for service in spec.services.values():
        constraints = service.placement.constraints
        wanted = service.mode == "global" or service.replicas
        if wanted and constraints not in reported and candidates(service.placement, nodes) == []:
            remedy = "write availability: active for at least one phone"
            if constraints:
                remedy = (
                    _meant(constraints, nodes) or "change the constraints or the phones' labels"
                )
            yield (
                f"stacks.{spec.name}: services.{service.name}: no phone meets the service's "
                f"constraints ({', '.join(constraints) or 'all are drained'}), so the service will "
                f"not run; {remedy}"
            )


def _crowded(spec: StackSpec, nodes: Iterable[Node]) -> Iterator[str]:
    """A line for each service with more tasks than its phones may run. A drained phone counts,
    because it comes back."""
    all_nodes = [replace(node, availability="active") for node in nodes]
    for service in spec.services.values():
        most = service.placement.max_replicas_per_node
        where = candidates(service.placement, all_nodes) if most else None
        if where and service.mode == "replicated" and service.replicas > most * len(where):
            yield (
                f"stacks.{spec.name}: services.{service.name}: with max_replicas_per_node: {most}, "
                f"only {most * len(where)} of its {service.replicas} tasks can run; write "
                f"replicas: {most * len(where)}, or a higher max_replicas_per_node"
            )


def _without_effect(spec: StackSpec, nodes: Sequence[Node]) -> Iterator[str]:
    """A line for each misspelt name or value that does not stop a service, but changes where its
    tasks run."""
    for service in spec.services.values():
        excluded = [each for each in service.placement.constraints if "!=" in each]
        for word in (*excluded, *service.placement.spread):
            if hint := _meant([word], nodes):
                yield (
                    f"stacks.{spec.name}: services.{service.name}: {word} has no effect, because "
                    f"no phone has this label or value; {hint}"
                )


def _meant(constraints: Iterable[str], nodes: Sequence[Node]) -> str:
    """Asks about the first constraint that looks misspelt; empty if none does."""
    near = next(filter(None, (meant(each, nodes) for each in constraints)), "")
    return near and f"did you mean {near}?"


def _too_few(service: Service, needed: int, nodes: Iterable[Node]) -> str:
    """What to do if fewer phones than ``needed`` meet the constraints; empty if enough do. A
    drained phone counts, because it comes back."""
    all_nodes = [replace(node, availability="active") for node in nodes]
    found = candidates(service.placement, all_nodes)
    if found is None or len(found) >= needed:
        return ""
    constraints = service.placement.constraints
    labels = {
        key.strip(): value.strip()
        for each in constraints
        for key, equal, value in (each.removeprefix(NODE_LABEL).partition("=="),)
        if equal and each.startswith(NODE_LABEL)
    }
    what, remedy = f" that meet {', '.join(constraints)}" if constraints else "", "add"
    if labels and len(labels) == len(constraints):
        what = f" with the label {' and '.join(f'{key}={labels[key]}' for key in labels)}"
        written = ", ".join(f'{key}: "{value}"' for key, value in labels.items())
        remedy = f"write labels: {{{written}}} for"
    missing = needed - len(found)
    names = f" ({', '.join(node.name for node in found)})" if found else ""
    remedy = f"{remedy} {missing} more phone{'s' if missing > 1 else ''}"
    return (
        f"services.{service.name}: needs {needed} phones{what}, but the lab has "
        f"{len(found) or 'none'}{names}; {_meant(constraints, all_nodes) or remedy}"
    )
