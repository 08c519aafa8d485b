"""Keeps the new and the invalid stacks out of a run that is limited to other ones."""

from collections.abc import Callable, Collection

import pulumi

from components.base.errors import CloudletError
from components.compose.identifiers import PROXY_STACKS
from components.compose.model import services_by_name
from components.images.builds.build_context import Contexts
from components.names.hostnames import Specs
from components.project import run_limit
from components.project.hints import hint
from components.services.stack_order import arrange
from components.stacks.loading import LabStacks

from .stack_files import valid_stacks

Reader = Callable[[Collection[str]], tuple[LabStacks, Contexts]]


def read(names: Collection[str], read_only: Reader) -> tuple[LabStacks, Contexts]:
    """Returns the stacks of the lab's file that this run must know. ``read_only`` loads and checks
    some of them. Raises CloudletError for a mistake in a stack that the user has named."""
    limit = run_limit.current()
    if not limit.stacks:
        return read_only(names)
    named = [name for name in names if limit.names(name)]
    # A new stack comes last, so that it counts as the invalid one of two that conflict.
    rest = sorted({*names} - {*named}, key=lambda name: (name not in limit.deployed, name))
    others = valid_stacks(rest, lambda some: read_only(some)[0])
    for name in (name for name in rest if name not in others):
        pulumi.warn(f"stacks.{name} has a mistake, which `{hint('preview')}` shows")
    stacks, contexts = read_only([*named, *(others.keys() & limit.deployed)])
    _refuse_absent_needs(limit, {**others, **stacks.specs})
    return stacks, contexts


def _refuse_absent_needs(limit: run_limit.Limit, specs: Specs) -> None:
    """Raises CloudletError if a named stack needs a stack or a service that is not deployed."""
    plan, services = arrange(specs), services_by_name(specs)
    for name in filter(limit.names, plan.order):
        needed = {other: other for other in plan.needs[name] if other not in limit.deployed}
        for key in specs[name].services:
            for service in plan.awaited.get((name, key), ()):
                stack = services[service][0].name
                if service not in limit.deployed.get(stack, ()):
                    needed[stack] = service
        if absent := {stack: what for stack, what in needed.items() if _waits(limit, stack)}:
            reason = f"{name} needs {', '.join(absent.values())}, which is not deployed yet"
            raise CloudletError(limit.refusal(reason, absent))


def _waits(limit: run_limit.Limit, stack: str) -> bool:
    # The proxy's stacks come with the first hostname.
    return not limit.names(stack) and stack not in PROXY_STACKS
