"""Resolves references from a compose file to the services of other stacks. Does no I/O."""

from collections.abc import Iterator, Mapping

from components.compose import Service, StackSpec
from components.compose.keys.replacement import REPLACED_BY
from components.compose.node import one_of
from components.compose.spelling import misspelt
from components.project.program_terms import stack_setting


def find_service(stacks: Mapping[str, StackSpec], mine: str, wanted: str) -> tuple[str, str] | None:
    """Returns the stack and full name of the service ``wanted``, if exactly one stack other than
    ``mine`` has it."""
    matches = _matching_services(stacks, mine, wanted)
    return matches[0] if len(matches) == 1 else None


def explain_not_found(stacks: Mapping[str, StackSpec], mine: str, wanted: str) -> str:
    """Returns why :func:`find_service` found no service, and what to write instead."""
    if several := [full for _, full in _matching_services(stacks, mine, wanted)]:
        return f"several stacks have a service of that name; write {one_of(several)}"
    own_services = stacks[mine].services
    others = (name for stack, spec in stacks.items() if stack != mine for name in spec.services)
    near = misspelt(wanted, own_services) or misspelt(wanted, others)
    hint = f"did you mean {near}?" if near else "correct the name, or remove it"
    return f"no stack of the lab has this service; {hint}"


def _matching_services(
    stacks: Mapping[str, StackSpec], mine: str, wanted: str
) -> list[tuple[str, str]]:
    """Returns the stack and full name of each service whose full or short name is ``wanted``."""
    named = [
        (stack, f"{stack}_{service}", service)
        for stack, spec in stacks.items()
        if stack != mine
        for service in spec.services
    ]
    return [(stack, full) for stack, full, _ in named if full == wanted] or [
        (stack, full) for stack, full, short in named if short == wanted
    ]


def without_replacement(stacks: Mapping[str, StackSpec]) -> dict[tuple[str, str], str]:
    """Returns a warning wherever a stack cannot reach the service that ``x-cloudlet-replaced-by``
    names as a substitute for one of its own. The result is keyed by stack and substitute."""
    warnings: dict[tuple[str, str], str] = {}
    for name, spec in stacks.items():
        for replaced, by in spec.replaced.items():
            # A name with a dot or colon is an address, so the service may be outside of the lab.
            outside = "." in by.service or ":" in by.service
            if outside or by.service in spec.services:
                continue
            if wrong := _unreachable(stacks, spec, by.service):
                warnings[name, by.service] = (
                    f"stacks.{name}: services.{replaced}.{REPLACED_BY}: {wrong[0]} the service "
                    f"{by.shown}; {wrong[1]}"
                )
    return warnings


def _unreachable(
    stacks: Mapping[str, StackSpec], spec: StackSpec, wanted: str
) -> tuple[str, str] | None:
    """Returns a problem and its fix, if the stack ``spec`` cannot reach the service ``wanted``."""
    own_networks = {name for service in spec.services.values() for name in _networks(spec, service)}
    others = _matching_services(stacks, spec.name, wanted)
    for stack, full in others:
        other = stacks[stack]
        service = other.services[full.removeprefix(f"{stack}_")]
        if own_networks & {*_networks(other, service)}:
            return None
    files = stack_setting(spec.name, "files")
    if others:
        return (
            f"this stack shares no network with the stack {others[0][0]}, which has",
            f"move its file to {files}",
        )
    if near := misspelt(wanted, spec.services):
        return "no stack of the lab has", f"did you mean {near}?"
    return "no stack of the lab has", f"write its file under {files}, or remove the variable"


def _networks(spec: StackSpec, service: Service) -> Iterator[str]:
    for attachment in service.attachments:
        yield spec.networks[attachment.network].name
