"""``make lock``: writes the build that each image's tag means now into the lab's lock file."""

from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pulumi

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import inputs, stack_files
from components import compose
from components.compose.image_references import familiar
from components.config.lab import LabConfig
from components.images import image_lock, lab_images
from components.images.image_lock import Lock, Locked, LockError
from components.images.registry_login import login_for

from .image_tags import resolve

# Registries allow a client only so many requests at a time.
PARALLEL = 8
_SHORT = len("sha256:") + 12
_IN_EVERY_ENTRY = b"digest: sha256:"


def lock(stack: PulumiStack, lab: LabConfig, echo: Callable[[str], None]) -> None:
    """Asks the registries which build each tag means, and writes the lock file. Reaches no phone.

    If the lab's file names no lock file, this adds ``cloudlet:lock`` with
    ``stacks/<lab>.lock.yml``.

    Raises:
        OperationError: nothing was written; one line for each thing that is wrong.
    """
    file = lab.lock or ROOT / "stacks" / f"{stack.name}.lock.yml"
    name = inputs.portable(file, ROOT)
    before = _read(file, name, stack)
    images = {familiar(image) for image in _images(lab)}
    found = _resolved(sorted(image for image in images if "@" not in image), lab)
    try:
        file.write_text(image_lock.write(found), encoding="utf-8")
    except OSError as error:
        raise OperationError(f"{name}: cannot be written: {error.strerror}") from None
    for line in changes(before, found):
        echo(line)
    echo(f"wrote {name}: {len(found)} image{'s' * (len(found) != 1)}")
    if lab.lock is None:
        stack.set("cloudlet:lock", name)
        echo(f"wrote cloudlet:lock: {name} into {stack.file.name}")


def changes(before: Lock, after: Lock) -> Iterable[str]:
    """A line for each image whose tag now means another build."""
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


def _images(lab: LabConfig) -> list[str]:
    try:
        stacks, _ = stack_files.stacks(lab, ROOT)
    except (compose.ComposeError, pulumi.RunError) as error:
        raise OperationError(str(error)) from None
    return sorted(lab_images.pulled_images(stacks))


def _read(file: Path, name: str, stack: PulumiStack) -> Mapping[str, Locked]:
    """The present lock file; empty if it is missing or damaged, because it will be replaced.

    Raises OperationError for any other file, which the user would lose.
    """
    try:
        content = file.read_bytes()
    except OSError:
        return {}
    try:
        return image_lock.read(content.decode(), source=name)
    except (UnicodeDecodeError, LockError):
        if _IN_EVERY_ENTRY in content:
            return {}
    raise OperationError(
        f"lock: {name} is not a lock file, and this command would overwrite it; write the path of "
        f"a new file, such as stacks/{stack.name}.lock.yml"
    )


def _resolved(images: list[str], lab: LabConfig) -> dict[str, Locked]:
    found: dict[str, Locked] = {}
    problems: list[str] = []

    def ask(image: str) -> None:
        try:
            login = login_for(image, lab.logins)
            found[image] = resolve(image, lab.engine.registry_mirror, login)
        except OperationError as error:
            problems.append(str(error))

    with ThreadPoolExecutor(max_workers=PARALLEL) as pool:
        list(pool.map(ask, images))
    if problems:
        raise OperationError("\n".join(sorted(problems)))
    return {image: found[image] for image in images}
