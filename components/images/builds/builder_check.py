"""Finds out that this computer has no image builder, before a run changes anything."""

from collections.abc import Iterator
from itertools import product

import pulumi
from pulumi.runtime import settings

from components.compose import ComposeError
from components.dynamic import program_state
from components.project import run_limit
from components.pulumi_compat import is_mocked
from components.state.records import Saved
from components.state.stacks import DeployedBuild

from . import builder
from .build_context import Contexts


def check(contexts: Contexts) -> None:
    """Raises ComposeError if this run must build an image, but cannot. A preview builds nothing, so
    it only warns."""
    # Without the state, nothing tells which builds are deployed.
    if not contexts or not _is_real() or (saved := program_state.if_readable()) is None:
        return
    pending = [*_pending(contexts, saved)]
    if pending and (reason := builder.why_missing()):
        line = f"cloudlet must build {', '.join(pending)}, but {reason}"
        if not pulumi.runtime.is_dry_run():
            raise ComposeError((line,))
        pulumi.warn(line)


def _is_real() -> bool:
    return settings.get_monitor() is not None and not is_mocked()


def _pending(contexts: Contexts, saved: Saved) -> Iterator[str]:
    """Yields the services of this run that have no deployed, promoted or pinned build."""
    built = {(old.stack, old.service, old.settings["digest"]) for old in DeployedBuild.all(saved)}
    for stack in filter(run_limit.current().names, contexts):
        for service, context in contexts[stack].items():
            owners = [stack, context.source.stack] if context.source else [stack]
            builds = product(owners, [service], [context.digest, *context.former])
            if not context.pinned and built.isdisjoint(builds):
                yield f"{stack}_{service}"
