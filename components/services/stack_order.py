"""Sorts stacks so that each follows those whose networks or other objects it uses. Does no I/O."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from components.base.errors import CloudletError
from components.compose import Content, Network, Service, StackSpec
from components.compose.spelling import misspelt

from .specs.other_stacks import explain_not_found, find_service, without_replacement

ObjectKey = tuple[str, str]
"""An object's kind (networks, secrets or configs) and its name in compose files."""


@dataclass(frozen=True, kw_only=True)
class StackOrder:
    """The deployment order of a lab's stacks. In ``order``, dependencies come first.

    ``makers``: for each shared network, secret or config, the stack that creates it. ``offers``: by
    kind, the names of all objects that the stacks create. ``awaited``: by stack and service,
    Swarm's names of services in other stacks that must run first. ``warnings`` are lines for the
    user.
    """

    order: tuple[str, ...] = ()
    makers: Mapping[ObjectKey, str] = frozendict()
    offers: Mapping[str, tuple[str, ...]] = frozendict()
    awaited: Mapping[tuple[str, str], tuple[str, ...]] = frozendict()
    warnings: tuple[str, ...] = ()
    needs: Mapping[str, Sequence[str]] = field(
        default_factory=dict[str, Sequence[str]], compare=False
    )

    def with_needs(self, stack: str) -> tuple[str, ...]:
        """Returns the stack's direct and indirect dependencies in order, then the stack."""
        needed = {stack}
        for name in reversed(self.order):
            if name in needed:
                needed.update(self.needs.get(name, ()))
        return tuple(name for name in self.order if name in needed)


def arrange(stacks: Mapping[str, StackSpec]) -> StackOrder:
    """Computes the deployment order of a lab's stacks. Raises CloudletError.

    ``depends_on`` is ignored if it would close a cycle; ``docker stack deploy`` always ignores it.
    A dependency on a network, secret or config cannot be ignored, because that must exist first.
    """
    makers = {
        key: name for name, spec in stacks.items() for key in _object_keys(spec, is_created=True)
    }
    offers: dict[str, tuple[str, ...]] = {}
    for kind, key in makers:
        offers[kind] = (*offers.get(kind, ()), key)
    makers = {
        key: makers[key]
        for name, spec in stacks.items()
        for key in _object_keys(spec, is_created=False)
        if makers.get(key, name) != name
    }
    needs: dict[str, list[str]] = {
        name: [makers[key] for key in _object_keys(spec, is_created=False) if key in makers]
        for name, spec in stacks.items()
    }
    for name in stacks:
        if cycle := _dependency_path(needs, name, name):
            raise CloudletError(_describe_cycle(cycle, stacks, makers))
    awaited: dict[tuple[str, str], tuple[str, ...]] = {}
    lacking = without_replacement(stacks)
    warnings = [*lacking.values()]
    for name, service, wanted in _dependencies(stacks):
        match = find_service(stacks, name, wanted)
        start = f"stacks.{name}: services.{service}.depends_on: cloudlet does not wait for {wanted}"
        if match is None:
            if (name, wanted) not in lacking:
                warnings.append(f"{start}, because {explain_not_found(stacks, name, wanted)}")
            continue
        other, full = match
        if _dependency_path(needs, other, name):
            warnings.append(f"{start}, because the stack {other} needs the stack {name} first")
            continue
        needs[name].append(other)
        awaited[name, service] = (*awaited.get((name, service), ()), full)
    return StackOrder(
        order=tuple(topological_order(needs)),
        makers=makers,
        offers=offers,
        awaited=awaited,
        warnings=tuple(warnings),
        needs=needs,
    )


def closest_name(name: str, known: Sequence[str]) -> str:
    """Returns the ``known`` name that the user probably meant by ``name``; empty if none.

    Many people write ``proxy`` for the network ``proxy`` of the stack ``edge``, but Swarm calls it
    ``edge_proxy``.
    """
    if prefixed := [candidate for candidate in known if candidate.endswith(f"_{name}")]:
        return prefixed[0]
    return misspelt(name, known)


def objects_by_kind(spec: StackSpec) -> dict[str, Mapping[str, Network | Content]]:
    """Returns the stack's networks, secrets and configs by kind, external ones included."""
    return {"networks": spec.networks, "secrets": spec.secrets, "configs": spec.configs}


def _object_keys(spec: StackSpec, *, is_created: bool) -> Iterator[ObjectKey]:
    """Yields the networks, secrets and configs that a stack creates, or those that it only uses."""
    for kind, items in objects_by_kind(spec).items():
        for item in items.values():
            if item.external != is_created:
                yield kind, item.name


def _dependencies(stacks: Mapping[str, StackSpec]) -> Iterator[tuple[str, str, str]]:
    for name, spec in stacks.items():
        for service in spec.services.values():
            for wanted in service.depends_on_outside:
                yield name, service.name, wanted


def _dependency_path(needs: Mapping[str, list[str]], start: str, end: str) -> list[str]:
    paths = [[start]]
    seen: set[str] = set()
    while paths:
        path = paths.pop(0)
        for other in needs[path[-1]]:
            if other == end:
                return [*path, end]
            if other not in seen:
                seen.add(other)
                paths.append([*path, other])
    return []


def in_dependency_order(services: Mapping[str, Service]) -> Iterable[Service]:
    """Returns the services, each after its dependencies. The parser has refused cycles."""
    needs = {name: service.depends_on for name, service in services.items()}
    return [services[name] for name in topological_order(needs)]


def topological_order(needs: Mapping[str, Iterable[str]]) -> Iterator[str]:
    """Yields each name after its dependencies. Unlike ``graphlib``, it keeps the given order."""
    done: set[str] = set()

    def visit(name: str) -> Iterator[str]:
        if name not in done:
            done.add(name)
            for other in needs[name]:
                yield from visit(other)
            yield name

    for name in needs:
        yield from visit(name)


def _describe_cycle(
    cycle: list[str], stacks: Mapping[str, StackSpec], makers: Mapping[ObjectKey, str]
) -> str:
    links: list[str] = []
    for user, maker in pairwise(cycle):
        used = _object_keys(stacks[user], is_created=False)
        kind, name = next(key for key in used if makers.get(key) == maker)
        links.append(f"{user} uses the {kind.removesuffix('s')} {name} of {maker}")
    return (
        f"stacks: {', '.join(sorted(set(cycle)))} wait for each other: {'; '.join(links)}. "
        "Define all of these objects in one stack, and write external: true for them in the other "
        "stacks"
    )
