"""Finds the builds that the lock file replaces with an earlier one."""

from dataclasses import replace

from components.dynamic import program_state
from components.project import run_options
from components.state.stacks import DeployedBuild

from .builds.build_context import Context, Contexts
from .versions.lock_file import EarlierBuild, LockFile


def apply(contexts_by_stack: Contexts, lock: LockFile) -> dict[str, dict[str, Context]]:
    """Gives each context the build that an undo has pinned in its place. An edit of its files ends
    that, except in the undo's own `up`, which must build nothing."""
    options = run_options.current()

    def pinned(stack: str, key: str, context: Context) -> Context:
        build = lock.own(stack).builds.get(f"{stack}_{key}")
        is_undo = options.is_undoing and options.updating == stack
        if not build:
            return context
        has_same_files = any(map(build.replaces, (context.digest, *context.former)))
        if is_undo or (has_same_files and not _has_ended(build)):
            return replace(context, pinned=build.image)
        return context

    return {
        stack: {key: pinned(stack, key, context) for key, context in stack_contexts.items()}
        for stack, stack_contexts in contexts_by_stack.items()
    }


def _has_ended(pin: EarlierBuild) -> bool:
    builds = DeployedBuild.all(program_state.if_readable() or ())
    return any(pin.has_ended(build.settings) for build in builds)
