"""`up --unattended` and `update --unattended`: updates of several stacks that nobody watches."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace

from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from components.base.errors import CloudletError
from components.compose import StackSpec
from components.images.versions import lock_file
from components.images.versions.lock_file import StackLock
from components.project.hints import hint
from components.remote.swarm_api import any_manager
from components.services import stack_order
from components.stacks.loading import variables_without_value
from components.storage.downgrades import downgrade_inputs
from components.storage.updates import journal

from . import services, update, versions
from .running_lab import RunningLab
from .services import RunningService

OpenStack = Callable[[str], AbstractContextManager[RunningLab]]
# The error of each stack whose update has failed or was refused.
Failures = dict[str, CloudletError]


def install_edited_tags(
    lab: DeployedLab, open_stack: OpenStack, echo: Callable[[str], None]
) -> Failures:
    """Ends the unfinished updates, and updates each stack with data that has a new image. A
    tag that is skipped, because it was rolled back before, counts as a failure again."""
    specs = _checked_specs(lab)
    failed = _end_unfinished(lab, specs, open_stack, echo)
    locks = lock.load(lab.stack, lab.configured)
    with any_manager(lab.managers, lab.swarm_id) as manager:
        running = services.read(manager)
    edited: dict[str, Mapping[str, str]] = {}
    for name in _started_stacks(lab, specs, running):
        stack_lock, asked = (
            locks.own(name),
            versions.asked_images(specs[name], locks.of(name), running),
        )
        if name in failed and _is_superseded(stack_lock, asked):
            del failed[name]
        if any(asked.values()) and (downgrade_inputs.has_data(specs[name]) or stack_lock.failed):
            edited[name] = asked
        elif stack_lock.is_held_back and not lab.configured.stacks[name].auto_update:
            # The files no longer ask for the version that has failed.
            with open_stack(name) as app:
                app.save(replace(app.own_lock(), is_held_back=False))
    failed |= _update_each([name for name in edited if name not in failed], open_stack, echo)
    locks = lock.load(lab.stack, lab.configured)
    for name, asked in edited.items():
        if _is_skipped(locks.own(name), asked):
            failed.setdefault(name, OperationError(lock_file.held_back(name, locks.own(name))))
    return failed


def install_releases(
    lab: DeployedLab, open_stack: OpenStack, echo: Callable[[str], None], only: str = ""
) -> Failures:
    """Ends the unfinished updates, and updates the stacks with ``autoUpdate``, or ``only`` one of
    them."""
    wanted = [name for name, stack in lab.configured.stacks.items() if stack.auto_update]
    if only and only not in wanted:
        raise OperationError(
            f"{lab.stack.file.name} has no stack {only!r} with autoUpdate: true; write that under "
            f"stacks.{only}, or run `{hint('update', app=only)}`"
        )
    if not wanted:
        echo(f"No stack in {lab.stack.file.name} has autoUpdate: true")
    specs = _checked_specs(lab)
    failed = _end_unfinished(lab, specs, open_stack, echo)
    with any_manager(lab.managers, lab.swarm_id) as manager:
        started = _started_stacks(lab, specs, services.read(manager))
    wanted = [name for name in wanted if only in ("", name) and name not in failed]
    for name in wanted:
        if name not in started:
            echo(f"{name} does not run, so it gets no update")
    return failed | _update_each((name for name in started if name in wanted), open_stack, echo)


def _is_superseded(stack_lock: StackLock, asked: Mapping[str, str]) -> bool:
    """Returns whether an update was rolled back, and the files name a different tag by now."""
    tags = {name: image.partition("@")[0] for name, image in asked.items() if image}
    tried = stack_lock.failed.items()
    return any(tags.get(name, old.image) != old.image for name, old in tried)


def _is_skipped(stack_lock: StackLock, asked: Mapping[str, str]) -> bool:
    """Returns whether the files ask for a tag that was rolled back."""
    tried = stack_lock.failed.items()
    is_asked = any(asked.get(name, "").partition("@")[0] == old.image for name, old in tried)
    return stack_lock.is_held_back and is_asked


def _checked_specs(lab: DeployedLab) -> dict[str, StackSpec]:
    """Loads the stacks. The program makes the same check, but only after a stack has stopped."""
    specs = lock.stacks_of(lab.configured)
    if problems := variables_without_value(specs.values()):
        raise OperationError("\n".join(problems))
    return specs


def _started_stacks(
    lab: DeployedLab, specs: Mapping[str, StackSpec], running: Mapping[str, RunningService]
) -> list[str]:
    """Returns the user's deployed stacks, each after those that it needs. It leaves out those with
    ``stopped``, which an update would start."""
    deployed, settings = {service.stack for service in running.values()}, lab.configured.stacks
    order = stack_order.arrange(specs).order
    return [name for name in order if name in deployed & {*settings} and not settings[name].stopped]


def _end_unfinished(
    lab: DeployedLab,
    specs: Mapping[str, StackSpec],
    open_stack: OpenStack,
    echo: Callable[[str], None],
) -> Failures:
    locks, order = lock.load(lab.stack, lab.configured), stack_order.arrange(specs).order
    with any_manager(lab.managers, lab.swarm_id) as manager:
        in_swarm = journal.read_all(manager)
    pending = [name for name in order if name in in_swarm or locks.own(name).update]
    return _update_each(pending, open_stack, echo)


def _update_each(
    stacks: Iterable[str], open_stack: OpenStack, echo: Callable[[str], None]
) -> Failures:
    failed: Failures = {}
    for name in stacks:
        try:
            with open_stack(name) as app:
                update.update(replace(app, is_unattended=True), yes=False)
        except CloudletError as error:
            echo(f"error: {name}: {error}")
            failed[name] = error
    return failed
