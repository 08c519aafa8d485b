"""For `restore`: detects that the lab ran other images at backup time, and restores those, too."""

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from cloudlet.operations import recorded
from cloudlet.operations.backup.archive import Backup
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import volume_files
from components.base.errors import CloudletError
from components.images.versions import image_lock, lock_file
from components.images.versions.update_record import Stage, Update, Versions
from components.project.hints import hint
from components.project.own_program import is_in_code
from components.state.saved_state import resources_in
from components.storage.updates import data, steps
from components.storage.volumes import replacing

from . import journals, renames, rollback, undo
from .running_lab import RunningLab
from .versions import Offer


def versions_in(backup: Backup, stack: str) -> Versions:
    """Returns the image versions that the stack had when the backup was made."""
    state = recorded.parse(resources_in(backup.state))
    return {
        name: version for name, version in state.versions.items() if state.stacks.get(name) == stack
    }


def running_now(lab: DeployedLab) -> dict[str, str]:
    """Returns each service's image reference, as the last `up` deployed it."""
    return {
        name: version.reference() for name, version in recorded.read(lab.stack).versions.items()
    }


def named_in_files(lab: DeployedLab) -> dict[str, str]:
    """Returns the image that the next `up` gives each service; empty if the files are invalid."""
    with suppress(CloudletError):
        locks = lock.load(lab.stack, lab.configured)
        return {
            f"{name}_{key}": image_lock.reference(locks.of(name), service.image)
            for name, spec in lock.stacks_of(lab.configured).items()
            for key, service in spec.services.items()
        }
    return {}


def differences(backup: Backup, stack: str, present: Mapping[str, str]) -> Iterator[str]:
    """Yields a line for each service whose current image, given in ``present``, differs from the
    backup's. Does no I/O."""
    for name, version in sorted(versions_in(backup, stack).items()):
        if present.get(name, version.image) not in (version.image, version.reference()):
            now, then = Offer(
                service=name, runs=present[name], target=version.reference()
            ).in_words()
            yield f"- {name}: {then} in the backup, {now} now"


def offer(
    backup: Backup, file: Path, stacks: Collection[str], present: Mapping[str, str], *, runs: bool
) -> list[str]:
    """Returns warnings for a restore if the stacks' current images, given in ``present``, differ
    from the backup's. The flag ``runs`` says that the lab is running."""
    lines_by_stack = {stack: [*differences(backup, stack, present)] for stack in sorted(stacks)}
    differing = [stack for stack, lines in lines_by_stack.items() if lines]
    if not differing:
        return []
    lines = ["The data comes from different images. The present ones may migrate it, or refuse it:"]
    lines += [line for stack in differing for line in lines_by_stack[stack]]
    if locked := " ".join(stack for stack in differing if not is_in_code(stack)):
        again = hint("restore", file=str(file), volumes=locked if runs else "", images=True)
        lines.append(f"`{again}` also brings back the images of the backup.")
    if in_code := ", ".join(filter(is_in_code, differing)):
        first = ", and first deploy them with `replicas: 0`" if runs else ""
        lines.append(f"For {in_code}, write the backup's images into the Stack's files{first}.")
    return lines


def lock_versions(
    lab: DeployedLab, backup: Backup, stacks: Collection[str], echo: Callable[[str], None]
) -> None:
    """Pins the backup's images for these stacks in the lock file."""
    if not stacks:
        return
    specs, locks = lock.stacks_of(lab.configured), lock.load(lab.stack, lab.configured)
    for stack in sorted(specs.keys() & {*stacks}):
        # The records of updates name copies in the lost lab.
        stack_lock = replace(locks.own(stack), update=None, last_update=None, undone=0)
        images = {f"{stack}_{key}": service.image for key, service in specs[stack].services.items()}
        saved = Update(stage=Stage.DONE, began=0, old=versions_in(backup, stack), new={})
        versions = renames.followed(saved, images).old
        locks = locks.with_own(stack, stack_lock.with_versions(specs[stack], versions))
    lock.save(lab.stack, lab.configured, locks)
    lock.name_in_lab(lab.stack, lab.configured, echo)
    echo(f"wrote the backup's versions into {lock.name_of(lab.stack, lab.configured)}")


def restore_with_images(
    app: RunningLab, backup: Backup, file: Path, secret: str, names: Collection[str], *, yes: bool
) -> None:
    """Rolls a running stack back to the backup's images and data, like `update --undo`.

    Raises:
        OperationError, PhoneError: the backup lacks a volume, or the old version does not run.
    """
    stack, lab = app.stack, app.lab
    if app.own_lock().update or journals.pending(app):
        raise OperationError(lock_file.unfinished(stack))
    volumes, uncopied = rollback.data_of(app)
    saved = {
        volume.name: volume
        for volume in backup.volumes
        if volume.name in names and volume.stack == stack
    }
    if lacking := sorted({*volumes} - saved.keys()):
        raise OperationError(
            f"the old images must not start on the present data of {', '.join(lacking)}; name the "
            f"whole stack {stack}, and a backup that has all its volumes"
        )
    homes = data.locate(lab.hosts, app.manager, volumes).homes
    if lost := sorted({*volumes} - homes.keys()):
        raise OperationError(f"no phone has {', '.join(lost)}; `{hint('up')}` creates it")
    old = versions_in(backup, stack)
    back = Update(
        stage=Stage.DONE,
        began=app.now(),
        old=old,
        new={},
        volumes=volumes,
        copies=homes,
        is_undo=True,
    )
    back = rollback.with_present_names(app, back)
    rollback.check_users(app, back)
    back = undo.from_what_runs(app, back)
    lines = [
        f"This rolls {stack} back to {backup.day}, and sets its present data aside:",
        *differences(
            backup, stack, {name: version.reference() for name, version in back.new.items()}
        ),
        *(f"- {volume} on {home}" for volume, home in homes.items()),
        *(f"{name} stays as it is." for name in sorted({*uncopied, *saved} - {*volumes})),
    ]
    confirm("\n".join(lines), yes=yes)
    targets = {
        saved[name]: replacing.VolumeReplacement(
            volume=steps.copy_name(name, back.began),
            stack=stack,
            host=lab.hosts[homes[name]],
            size=saved[name].size,
        )
        for name in volumes
    }
    stage = partial(volume_files.stage_saved, file, secret, targets)
    replacing.replace([*targets.values()], stage, app.echo)
    app.echo(undo.go_back(app, back))


def before_update(lab: DeployedLab, stack: str, made: float) -> Iterator[str]:
    """Yields a warning if a backup from the time ``made`` predates the stack's last update."""
    with suppress(CloudletError):
        last = lock.load(lab.stack, lab.configured).own(stack).last_update
        if last and made < last.began:
            images = sorted(
                {old.image for name, old in last.old.items() if old != last.new.get(name)}
            )
            yield (
                f"this data is from before the update of {stack}, so the present version may "
                f"migrate it. To get {', '.join(images)} back, first run "
                f"`{hint('update', app=stack, undo=True)}`"
            )
