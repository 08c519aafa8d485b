"""Decides about a lab-wide secret that a stack gets, unasked, in place of its own. Does no I/O.

A database keeps the password with which it first started. So the lab's secret applies only if the
last deployment shows that the stack has it.
"""

from collections.abc import Callable, Mapping, Sequence

from components.compose import ComposeError, StackSpec
from components.compose.report import one_line


def review(
    spec: StackSpec,
    used: Sequence[str],
    without: Callable[[str], StackSpec],
    deployed: Callable[[], Mapping[str, Sequence[str]]],
) -> list[str]:
    """Returns a warning for each such secret that the stack runs with, and raises ComposeError for
    any other. ``used`` names the lab's secrets that the stack uses, ``without`` loads it without
    one of them, and ``deployed`` returns each service's ``NAME=value`` lines."""
    line = f"labSecrets: [{', '.join(used)}] under stacks.{spec.name}"
    others = [name for name in used if name not in spec.shadowing]
    own = f"labSecrets: [{', '.join(others)}]" if others else "labSecrets: false"
    warnings: list[str] = []
    problems: list[str] = []
    for name in (name for name in spec.shadowing if name in used):
        differs = f"{spec.shadowing[name]}: {name} differs from the lab's secret of that name"
        if _runs_with(spec, without, name, deployed()):
            warnings.append(
                f"stacks.{spec.name}: {differs}. The stack runs with the lab's secret, and keeps "
                f"it; to record that, write {line}"
            )
        else:
            problems.append(
                f"{differs}, which would replace it. If {spec.name} has run with the lab's secret, "
                f"its data needs that one: write {line}. For this file's value, write {own}"
            )
    if problems:
        raise ComposeError(tuple(map(one_line, problems)))
    return [*map(one_line, warnings)]


def _runs_with(
    spec: StackSpec,
    without: Callable[[str], StackSpec],
    secret: str,
    deployed: Mapping[str, Sequence[str]],
) -> bool:
    """Returns whether a deployed variable has the lab's secret, and none has the stack's own."""
    try:
        of_lab, own = _variables(spec), _variables(without(secret))
    except ComposeError:
        return False
    running = {(service, line) for service, lines in deployed.items() for line in lines}
    return bool(running & (of_lab - own)) and not running & (own - of_lab)


def _variables(spec: StackSpec) -> set[tuple[str, str]]:
    return {
        (f"{spec.name}_{key}", f"{name}={value}")
        for key, service in spec.services.items()
        for name, value in service.environment.items()
    }
