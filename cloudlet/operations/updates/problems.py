"""Finds the updates that have not ended or have failed, for `status`."""

from collections.abc import Iterator
from contextlib import suppress

from cloudlet.operations.problems import Problem
from components.config.lab import LabConfig
from components.images import lock_file
from components.images.image_lock import LockError
from components.images.lock_file import StackLock
from components.names import proxy
from components.project import user_files


def unfinished(lab: LabConfig) -> Iterator[Problem]:
    """Yields a problem for each unfinished update."""
    for stack, stack_lock in _stack_locks(lab).items():
        if stack_lock.update:
            message = lock_file.unfinished(stack, stack_lock.update)
            yield Problem(kind="update-unfinished", subject=stack, message=message)


def failed(lab: LabConfig) -> Iterator[Problem]:
    """Yields a problem for each stack that unattended runs keep from a version that has failed."""
    for stack, stack_lock in _stack_locks(lab).items():
        if stack_lock.is_held_back and not stack_lock.update:
            message = lock_file.held_back(stack, stack_lock)
            yield Problem(kind="update-failed", subject=stack, message=message)


def _stack_locks(lab: LabConfig) -> dict[str, StackLock]:
    """Ignores lock file errors, which `up` reports."""
    with suppress(OSError, LockError):
        locks = lock_file.read(user_files.read_text(lab.lock) if lab.lock else "", source="")
        return {
            name: locks.own(name) for name in (*lab.stacks, *(proxy.STACKS if lab.names else ()))
        }
    return {}
