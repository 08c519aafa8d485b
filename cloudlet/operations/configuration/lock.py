"""The command `lock`, and the reading and writing of the lab's image lock file."""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from cloudlet.lab_file import lab_files
from cloudlet.operations import last_deployed, recorded
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import stack_files
from components import compose
from components.base import atomic_file, line_ends, user_files
from components.compose.image_references import familiar
from components.config.lab import LabConfig
from components.config.paths import portable
from components.images import lab_images
from components.images.versions import image_lock, lock_file, released_together, tag_versions
from components.images.versions.image_lock import Lock, Locked, LockError
from components.images.versions.lock_file import LockFile
from components.project.hints import hint
from components.storage.folders.image_mounts import ImageMounts

from .image_tags import LabReleases, query_all, resolve

_SHORT = len("sha256:") + 12
_UNFINISHED = re.compile(r"\bstage: (?!done\b)")
_IN_EVERY_ENTRY = b"digest: sha256:"


@dataclass(frozen=True, kw_only=True)
class _Damage:
    reason: str
    text: str


def lock(stack: PulumiStack, lab: LabConfig, echo: Callable[[str], None]) -> None:
    """Writes the lock file, which pins each image to a digest. Contacts no phone.

    A deployed image that is not in the lock file yet is pinned to the running digest. Every other
    image gets its tag's current digest, unless the lock file pins it for one stack separately. If
    there are errors, writes nothing and raises OperationError with a line for each.
    """
    before, damage = _read_for_overwrite(stack, lab)
    specs, deployed = stacks_of(lab), recorded.read(stack).versions
    kept = keep_running(before, specs, deployed)
    if damage:
        kept = _rebuilt(kept, damage, specs, deployed)
    images = {
        image
        for name, spec in specs.items()
        for image in map(familiar, lab_images.pulled_images({name: spec}))
        if "@" not in image and image not in kept.own(name).images
    }
    running = {image: kept.shared[image] for image in kept.shared.keys() - before.shared.keys()}
    pins = dict(sorted((running | _resolved(sorted(images - running.keys()), lab)).items()))
    for image, partners in dict(_waiting(specs, kept.shared, pins, lab)).items():
        pins[image] = kept.shared[image]
        echo(released_together.why_waiting(image, partners))
    if _read_for_overwrite(stack, lab) != (before, damage):
        raise OperationError(
            f"{name_of(stack, lab)} has changed while this command ran; run the command again"
        )
    save(stack, lab, replace(kept, shared=pins))
    if damage:
        echo(
            f"warning: {damage.reason}. The new file has the deployed versions. It lacks removed "
            "stacks and earlier updates, so only a stack with volumes can undo its last update"
        )
    for line in changes(before.shared, pins):
        echo(line + (", which runs now" if line.partition(": ")[0] in running else ""))
    for name in (name for name in specs if kept.own(name).images):
        echo(f"{name} keeps versions of its own; `{hint('update', app=name)}` changes them")
    echo(f"wrote {name_of(stack, lab)}: {len(pins)} image{'s' * (len(pins) != 1)}")
    name_in_lab(stack, lab, echo)


def keep_running(
    file: LockFile, specs: Mapping[str, compose.StackSpec], running: Mapping[str, Locked]
) -> LockFile:
    """Returns the lock file's content, with the images that it lacks pinned to their ``running``
    version. Does no I/O."""
    shared = dict(file.shared)
    for name, spec in specs.items():
        stack_pins = dict(file.own(name).images)
        for key, service in spec.services.items():
            image, runs = familiar(service.image), running.get(f"{name}_{key}")
            if runs is None or service.build or "@" in image or image in file.of(name):
                continue
            plain = replace(runs, image="")
            if runs.image == image and shared.setdefault(image, plain).digest == runs.digest:
                continue
            # Another stack resolved the tag at a different time, or a lock file was lost.
            if runs.image == image or tag_versions.is_newer(runs.image, image):
                stack_pins.setdefault(image, runs)
        if stack_pins:
            file = file.with_own(name, replace(file.own(name), images=stack_pins))
    return replace(file, shared=shared)


def _rebuilt(
    file: LockFile, damage: _Damage, specs: Mapping[str, compose.StackSpec], deployed: Lock
) -> LockFile:
    """Completes the replacement of a damaged file. Raises OperationError if it would lose a pin."""
    if _UNFINISHED.search(damage.text):
        raise OperationError(
            f"{damage.reason}. Only this file says how far an unfinished update has come, so "
            "nothing was written; repair the file"
        )
    for name, spec in specs.items():
        for key, service in spec.services.items():
            image, runs = familiar(service.image), deployed.get(f"{name}_{key}")
            if service.build or image in file.of(name) or f"{image}:" not in damage.text:
                continue
            if runs is None or runs.digest not in damage.text:
                raise OperationError(
                    f"{damage.reason}. This computer's Pulumi state lacks the version that it pins "
                    f"for {image}, so nothing was written; repair the file, or delete it to get "
                    "each tag's current version"
                )
            # An update was undone.
            file = file.with_own(name, file.own(name).with_versions(spec, {f"{name}_{key}": runs}))
    return file


def _waiting(
    specs: Mapping[str, compose.StackSpec], before: Lock, after: Lock, lab: LabConfig
) -> Iterator[tuple[str, set[str]]]:
    """Yields each image whose tag has moved before those that are released with it, and those."""
    for spec in specs.values():
        for group in released_together.groups(spec):
            images = {familiar(spec.services[key].image) for key in group} & {*before} & {*after}
            old, new = (
                {image: pins[image].reference(image) for image in images}
                for pins in (before, after)
            )
            agreed = released_together.agree(old, new, LabReleases(lab, lab.engine.registry_mirror))
            yield from (
                (image, images - {image}) for image in sorted(images) if agreed[image] != new[image]
            )


def changes(before: Lock, after: Lock) -> Iterable[str]:
    """Yields a line for each image that was added to the lock, changed or removed."""
    for image, locked in after.items():
        was = before.get(image)
        if was is None:
            yield f"{image}: {_short(locked)} for {', '.join(locked.platforms)}"
        elif was != locked:
            yield f"{image}: {_short(was)} → {_short(locked)} for {', '.join(locked.platforms)}"
    yield from (
        f"{image}: removed, because no stack uses it" for image in before if image not in after
    )


def _short(locked: Locked) -> str:
    return locked.digest[:_SHORT]


def stacks_of(lab: LabConfig) -> dict[str, compose.StackSpec]:
    """Loads the lab's stacks. Raises ComposeError if a compose file is invalid."""
    return stack_files.stacks(lab, ROOT, last_deployed.read(lab))[0]


def stacks_around(lab: LabConfig, stack: str) -> dict[str, compose.StackSpec]:
    """Like :func:`stacks_of`, for a command that changes only ``stack``. It leaves out the other
    stacks that have a mistake, as `up APP` does."""
    try:
        return stacks_of(lab)
    except compose.ComposeError:
        if stack not in lab.stacks:
            raise
    mounts = ImageMounts(last=last_deployed.read(lab))

    def read(names: Collection[str]) -> stack_files.LabStacks:
        return stack_files.read_stacks(lab, ROOT, mounts, only=names)

    others = stack_files.valid_stacks([stack, *sorted(lab.stacks.keys() - {stack})], read)
    return read([stack, *others]).specs


def name_of(stack: PulumiStack, lab: LabConfig) -> str:
    """Returns the lock file's path, as messages and the lab's config file show it."""
    return portable(_path(stack, lab), ROOT)


def name_in_lab(stack: PulumiStack, lab: LabConfig, echo: Callable[[str], None]) -> None:
    """Sets the config key ``cloudlet:lock`` to the lock file's path, unless it is already set."""
    if lab.lock is None:
        stack.set("cloudlet:lock", name_of(stack, lab))
        echo(f"wrote cloudlet:lock: {name_of(stack, lab)} into {stack.file.name}")


def load(stack: PulumiStack, lab: LabConfig) -> LockFile:
    """Reads the lock file; empty if it does not exist. Raises CloudletError if it is damaged."""
    file = _path(stack, lab)
    text = stack_files.text_of(file, ROOT) if file.exists() else ""
    return lock_file.read(text, source=name_of(stack, lab))


def save(stack: PulumiStack, lab: LabConfig, content: LockFile) -> None:
    """Replaces the lock file atomically and durably."""
    file = _path(stack, lab).resolve()
    try:
        file.parent.mkdir(exist_ok=True)
        with line_ends.kept(file):
            atomic_file.edit(file, lock_file.write(content))
    except OSError as error:
        raise OperationError(
            f"{name_of(stack, lab)}: cannot be written: {error.strerror}"
        ) from None


def _path(stack: PulumiStack, lab: LabConfig) -> Path:
    return lab.lock or ROOT / "stacks" / f"{stack.name}.lock.yml"


def _read_for_overwrite(stack: PulumiStack, lab: LabConfig) -> tuple[LockFile, _Damage | None]:
    """Reads the lock file that is about to be replaced; empty if it is damaged.

    Raises OperationError if the path holds some other file, which the user would lose.
    """
    name = name_of(stack, lab)
    lab_files.check_limits(_path(stack, lab), name)
    try:
        content = user_files.read_bytes(_path(stack, lab))
    except FileNotFoundError, NotADirectoryError, IsADirectoryError:
        return LockFile(), None
    except OSError as error:
        raise OperationError(
            f"{name}: cannot be read: {error.strerror}; make it readable, or delete it"
        ) from None
    try:
        return lock_file.read(content.decode(), source=name), None
    except UnicodeDecodeError:
        reason = f"{name}: is not UTF-8 text"
    except LockError as error:
        reason = str(error).partition(image_lock.remedy())[0].rsplit(";", 1)[0]
    if _IN_EVERY_ENTRY in content:
        return LockFile(), _Damage(reason=reason, text=content.decode(errors="replace"))
    raise OperationError(
        f"lock: {name} is not a lock file, and this command would overwrite it; delete it, "
        "or set lock to the path of a new file"
    )


def _resolved(images: list[str], lab: LabConfig) -> dict[str, Locked]:
    answers = query_all(resolve, images, lab, lab.engine.registry_mirror)
    if problems := [
        str(answer) for answer in answers.values() if isinstance(answer, OperationError)
    ]:
        raise OperationError("\n".join(sorted(problems)))
    return {image: answer for image, answer in answers.items() if isinstance(answer, Locked)}
