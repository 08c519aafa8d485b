"""Keeps a stack on the build to which it was rolled back, until the build's files change."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from cloudlet.operations.errors import OperationError
from components.compose.keys.build import users_by_build
from components.images.versions.lock_file import EarlierBuild, StackLock
from components.images.versions.update_record import Update
from components.state.stacks import DeployedBuild
from components.storage.downgrades.image_history import is_same_image

from .running_lab import RunningLab


def pinned(app: RunningLab, stack_lock: StackLock, update: Update) -> StackLock:
    """Returns the lock with the old builds of an update that is rolled back. It drops the entries
    that an edit has ended, because the `up` of an undo obeys all."""
    saved, builds = _last_builds(app), _in_force(app, stack_lock)
    for owner, users in users_by_build(app.spec.services).items():
        name, names = f"{app.stack}_{owner}", [f"{app.stack}_{user.name}" for user in users]
        old = next((update.old[user].reference() for user in names if user in update.old), "")
        last = saved.get(name, {})
        # The lock file has the time of a build that `update` has made.
        if not old or name in update.rebuilt or is_same_image(old, last.get("reference", "")):
            continue
        undone = builds.get(name) or EarlierBuild.instead_of(last.get("digest", ""), old)
        builds[name] = replace(undone, image=old)
    return replace(stack_lock, builds=builds)


def try_again(app: RunningLab) -> bool:
    """Deploys the builds that an undo has taken back. Returns false if there is none. Raises
    OperationError."""
    before = app.own_lock()
    if not (builds := _in_force(app, before)):
        return False
    built = {f"{app.stack}_{key}" for key, service in app.spec.services.items() if service.build}
    failed = {name: version for name, version in before.failed.items() if name not in built}
    app.save(replace(before, builds={}, failed=failed))
    app.allow_start()
    app.up()
    running = app.services()
    if any(name not in running or running[name].image == old.image for name, old in builds.items()):
        app.save(before)
        raise OperationError(f"{app.stack} keeps its earlier build, for the reason above")
    app.echo(f"{app.stack} runs the build of its files again. Commit {app.lock_name}")
    return True


def _in_force(app: RunningLab, stack_lock: StackLock) -> dict[str, EarlierBuild]:
    saved = _last_builds(app) if stack_lock.builds else {}
    return {
        name: build
        for name, build in stack_lock.builds.items()
        if name in saved and not build.has_ended(saved[name])
        if saved[name].get("pinned") or build.replaces(saved[name]["digest"])
    }


def _last_builds(app: RunningLab) -> dict[str, Mapping[str, Any]]:
    """Returns the outputs of the stack's builds, by the service that builds each."""
    builds = DeployedBuild.all(app.lab.stack.resources())
    return {f"{one.stack}_{one.service}": one.settings for one in builds if one.stack == app.stack}
