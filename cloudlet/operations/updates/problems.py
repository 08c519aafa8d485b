"""Finds the updates that have not ended or have failed, for `status`."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress

from cloudlet.operations.problems import Problem
from components.base import user_files
from components.compose.identifiers import ROLLED_BACK_LABEL
from components.config.lab import LabConfig
from components.images.versions import lock_file
from components.images.versions.image_lock import LockError
from components.images.versions.lock_file import LockFile, StackLock
from components.images.versions.update_record import Stage
from components.names import proxy
from components.project.hints import hint
from components.remote.swarm_objects import ServiceObject
from components.services.specs.docker_spec import stack_of
from components.storage.unfinished.decision import decide
from components.storage.unfinished.snapshot import Snapshot
from components.storage.updates.journal import Journal

# It loads Pulumi's SDK, which `status` needs only for an unfinished update.
lazy from components.storage.unfinished.updates import Keep


def unfinished(
    lab: LabConfig, journals: Mapping[str, Journal], services: Collection[ServiceObject]
) -> Iterator[Problem]:
    """Yields a problem for each unfinished update of a stack that is deployed."""
    deployed = {stack_of(service["Spec"]) for service in services}
    in_lock = {stack for stack, stack_lock in _stack_locks(lab).items() if stack_lock.update}
    for stack in sorted(in_lock | {stack for stack in journals if stack in deployed}):
        message = f"the update of {stack} has not ended; `{hint('up')}` ends it"
        if stack in in_lock:
            message = lock_file.unfinished(stack)
        # Only in a trial does the decision not depend on the tasks, which the snapshot lacks.
        elif journals[stack].update.stage is Stage.TRYING:
            actions = decide(Snapshot.of(services, {stack: journals[stack]}))
            if any(isinstance(action, Keep) for action in actions):
                message += ", and keeps what users have written since"
        yield Problem(kind="update-unfinished", subject=stack, message=message)


def failed(
    lab: LabConfig, services: Iterable[ServiceObject], held_back: Mapping[str, str] | None = None
) -> Iterator[Problem]:
    """Yields a problem for each stack that does not have the version that it should get, because
    that was rolled back. ``held_back`` comes from the record of deployments, and replaces this
    computer's lock file, which may be older."""
    messages: dict[str, str] = {}
    for spec in (service["Spec"] for service in services):
        if ROLLED_BACK_LABEL in (spec.get("Labels") or ()):
            stack = stack_of(spec)
            messages[stack] = (
                f"the last update of {stack} was rolled back; take the edit of its files back, "
                f"or correct it, and run `{hint('up')}`"
            )
    if held_back is None:
        locks = {stack: lock for stack, lock in _stack_locks(lab).items() if not lock.update}
        held_back = LockFile(stacks=locks).held_back(locks)
    for stack, images in held_back.items():
        messages[stack] = lock_file.not_tried_again(stack, images)
    for stack, message in messages.items():
        yield Problem(kind="update-failed", subject=stack, message=message)


def _stack_locks(lab: LabConfig) -> dict[str, StackLock]:
    """Ignores lock file errors, which `up` reports."""
    with suppress(OSError, LockError):
        locks = lock_file.read(user_files.read_text(lab.lock) if lab.lock else "", source="")
        return {
            name: locks.own(name) for name in (*lab.stacks, *(proxy.STACKS if lab.names else ()))
        }
    return {}
