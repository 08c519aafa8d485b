"""Parses and serializes the image lock file, with lab-wide and per-stack versions. Does no I/O."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any, Self

from components.compose import StackSpec
from components.compose.image_references import familiar, is_reference
from components.project.hints import hint
lazy from components.images import lab_images

from . import image_lock, tag_versions
from .image_lock import STACKS, Lock, Locked
from .update_record import Stage, Update, Versions

_SOURCE_LENGTH = 12


@dataclass(frozen=True, kw_only=True)
class EarlierBuild:
    """The ``image`` that runs after an undo, in place of the build of the files whose digest begins
    with ``source``."""

    image: str
    source: str

    @classmethod
    def instead_of(cls, digest: str, image: str) -> Self:
        return cls(image=image, source=digest[:_SOURCE_LENGTH])

    def replaces(self, digest: str) -> bool:
        return self.source == digest[:_SOURCE_LENGTH]

    def has_ended(self, outputs: Mapping[str, Any]) -> bool:
        """Returns whether the ``outputs`` of a build show an edit since the undo. No `up` writes
        the lock file, so this entry would apply again if the undone files come back."""
        ended: Mapping[str, str] = outputs.get("unpinned", {})
        return ended.get("image") == self.image and self.replaces(ended["digest"])


@dataclass(frozen=True, kw_only=True)
class StackLock:
    """One stack's section of the image lock file. ``images`` override the lab-wide entries.
    ``update`` was left unfinished by a release up to 0.10.0. ``last_update`` is kept for an undo.
    ``undone`` is the start time of the last update that was undone at the user's request.
    ``rebuilt`` has, by service, the start time of the update that last rebuilt its image.
    ``failed`` has, by service, the version that was last rolled back, which no unattended run tries
    again. ``is_held_back`` is set while such a run would otherwise install it. ``builds`` has what
    an undo has pinned, by the service that builds the image."""

    images: Lock = field(default_factory=dict[str, Locked])
    update: Update | None = None
    last_update: Update | None = None
    undone: int = 0
    rebuilt: Mapping[str, int] = frozendict()
    failed: Versions = field(default_factory=dict[str, Locked])
    is_held_back: bool = False
    builds: Mapping[str, EarlierBuild] = field(default_factory=dict[str, EarlierBuild])

    @property
    def failed_images(self) -> str:
        return ", ".join(sorted({version.shown for version in self.failed.values()}))

    def with_result(self, update: Update) -> Self:
        """Returns a copy in which the services of a successful update have no failed version."""
        failed = {name: old for name, old in self.failed.items() if name not in update.changed}
        return replace(self, failed=failed, is_held_back=self.is_held_back and bool(failed))

    def rolled_back(self, spec: StackSpec, update: Update) -> Self:
        """Returns a copy with the old versions of an update whose rollback has begun."""
        last = self.last_update
        # An update that is being undone cannot be undone a second time.
        last = None if last and last.began >= update.began else last
        lock = replace(
            self.at_stage(spec, replace(update, stage=Stage.RESTARTING)), last_update=last
        )
        # If only the backup has failed, the new version has not had its trial.
        if not update.undone:
            return lock
        return replace(
            lock,
            failed={**self.failed, **{name: update.new[name] for name in update.changed}},
            is_held_back=self.is_held_back or (update.is_unattended and not update.is_undo),
            undone=update.began if update.is_undo else self.undone,
        )

    def at_stage(self, spec: StackSpec, update: Update) -> Self:
        """Returns a copy with the images and builds that may run at the update's stage."""
        rebuilt = {
            key: time for key, time in {**self.rebuilt, **update.build_times}.items() if time
        }
        return replace(self.with_versions(spec, update.versions), rebuilt=rebuilt)

    def with_versions(self, spec: StackSpec, versions: Versions) -> Self:
        """Returns a copy with the image ``versions`` added. Entries for images that the stack no
        longer uses stay, because a git revert of its compose file may bring those images back."""
        images = {
            familiar(service.image): versions[name]
            for key, service in spec.services.items()
            if service.build is None and (name := f"{spec.name}_{key}") in versions
        }
        return replace(self, images={**self.images, **images})


@dataclass(frozen=True, kw_only=True)
class LockFile:
    """A parsed lock file. ``stacks`` may include removed stacks: their volumes remain, so a stack
    that is added again needs the image versions that wrote its data."""

    shared: Lock = field(default_factory=dict[str, Locked])
    stacks: Mapping[str, StackLock] = frozendict()

    @property
    def rebuilt(self) -> dict[str, int]:
        return {key: time for lock in self.stacks.values() for key, time in lock.rebuilt.items()}

    def held_back(self, stacks: Iterable[str]) -> dict[str, str]:
        """Returns the failed images of each of these stacks that unattended runs skip."""
        locks = {name: self.own(name) for name in stacks}
        return {name: lock.failed_images for name, lock in locks.items() if lock.is_held_back}

    def own(self, stack: str) -> StackLock:
        return self.stacks.get(stack, StackLock())

    def of(self, stack: str) -> Lock:
        return {**self.shared, **self.own(stack).images}

    def with_own(self, stack: str, lock: StackLock) -> Self:
        return replace(self, stacks={**self.stacks, stack: lock})


def read(text: str, *, source: str) -> LockFile:
    """Parses a lock file. Raises LockError if it is invalid."""
    document = image_lock.load(text, source=source)
    try:
        written: dict[object, Any] = document.pop(STACKS, None) or {}
        stacks = {str(name): _stack_lock(lock, source) for name, lock in written.items()}
    except AttributeError, KeyError, OverflowError, TypeError, ValueError:
        raise image_lock.LockError(
            f"{source}: {STACKS}: is damaged; revert your edit, or {image_lock.remedy()}"
        ) from None
    return LockFile(shared=image_lock.entries(document, source=source), stacks=stacks)


def write(file: LockFile) -> str:
    """Serializes a lock file as YAML."""
    stacks = {
        name: _omit_empty(
            images=image_lock.document(lock.images),
            update=lock.update and _update_document(lock.update),
            lastUpdate=lock.last_update and _update_document(lock.last_update),
            undone=lock.undone,
            rebuilt={**lock.rebuilt},
            failed=image_lock.document(lock.failed),
            heldBack=lock.is_held_back,
            builds={name: asdict(build) for name, build in sorted(lock.builds.items())},
        )
        for name, lock in sorted(file.stacks.items())
    }
    return image_lock.write(file.shared, _omit_empty(**{STACKS: stacks}))


def unfinished(stack: str) -> str:
    """Returns the message about an unfinished update that the lock file has."""
    return f"the update of {stack} has not ended; `{hint('update', app=stack)}` ends it"


def held_back(stack: str, lock: StackLock) -> str:
    """Returns the message about the failed versions that unattended runs skip."""
    return not_tried_again(stack, lock.failed_images)


def not_tried_again(stack: str, images: str) -> str:
    """Like :func:`held_back`, for the ``failed_images`` of a stack's lock."""
    return (
        f"{stack} was rolled back from {images}, which is not tried again automatically; "
        f"`{hint('update', app=stack)}` tries it"
    )


def rolled_back(file: LockFile, spec: StackSpec) -> dict[str, str]:
    """Returns, by the image that a stack's files name, the earlier one that runs in its place."""
    lock = file.own(spec.name)
    written = {familiar(service.image) for service in spec.services.values() if not service.build}
    return {
        image: runs
        for image in sorted(written & lock.images.keys())
        if (runs := lock.images[image].name(image)) != image.partition("@")[0]
        and not tag_versions.is_newer(runs, image)
    }


def warnings(file: LockFile, specs: Mapping[str, StackSpec], *, source: str) -> Iterator[str]:
    """Yields warnings about images that were rolled back or have no entry in the lock file."""
    missing: set[str] = set()
    for name, spec in specs.items():
        missing |= image_lock.missing(file.of(name), lab_images.pulled_images({name: spec}))
        for image, runs in rolled_back(file, spec).items():
            yield (
                f"lock: {name} runs {runs} in place of {image}, because it was rolled back to "
                f"that version; `{hint('update', app=name)}` tries {image}"
            )
    # A file that only `update` has written is not meant to have the other stacks.
    if missing and (file.shared or not file.stacks):
        yield (
            f"lock: {source} does not have {', '.join(sorted(missing))}; run `{hint('lock')}` to "
            "add them"
        )


def _stack_lock(written: dict[str, Any], source: str) -> StackLock:
    update, last = written.get("update"), written.get("lastUpdate")
    return StackLock(
        images=image_lock.entries(written.get("images") or {}, source=source),
        update=_update(update, source) if update else None,
        last_update=_update(last, source) if last else None,
        undone=int(written.get("undone", 0)),
        rebuilt=_rebuilt(written),
        failed=image_lock.entries(written.get("failed") or {}, source=source),
        is_held_back=bool(written.get("heldBack")),
        builds={str(name): _build(**build) for name, build in written.get("builds", {}).items()},
    )


def _build(image: str, source: object) -> EarlierBuild:
    if "@" not in image or not is_reference(image):
        raise ValueError(image)
    return EarlierBuild(image=image, source=str(source))


def _rebuilt(written: dict[str, Any]) -> dict[str, int]:
    return {str(service): int(time) for service, time in written.get("rebuilt", {}).items()}


def _update(written: dict[str, Any], source: str) -> Update:
    def names(key: str) -> list[str]:
        return [str(name) for name in written.get(key, ())]

    def phones(key: str) -> dict[str, str]:
        return {str(volume): str(phone) for volume, phone in written.get(key, {}).items()}

    return Update(
        stage=Stage(written["stage"]),
        began=int(written["began"]),
        old=image_lock.entries(written.get("old", {}), source=source),
        new=image_lock.entries(written.get("new", {}), source=source),
        volumes=names("volumes"),
        copies=phones("copies"),
        undone=int(written.get("undone", 0)),
        set_aside=phones("setAside"),
        is_undo=bool(written.get("isUndo")),
        is_unattended=bool(written.get("unattended")),
        intact=names("intact"),
        serving=names("serving"),
        pages=names("pages"),
        health_checked=names("healthChecked"),
        rebuilt=_rebuilt(written),
    )


def _update_document(update: Update) -> dict[str, Any]:
    return {"stage": update.stage.value, "began": update.began} | _omit_empty(
        old=image_lock.document(update.old),
        new=image_lock.document(update.new),
        volumes=[*update.volumes],
        copies={**update.copies},
        undone=update.undone,
        setAside={**update.set_aside},
        isUndo=update.is_undo,
        unattended=update.is_unattended,
        intact=[*update.intact],
        serving=[*update.serving],
        pages=[*update.pages],
        healthChecked=[*update.health_checked],
        rebuilt={**update.rebuilt},
    )


def _omit_empty(**values: object) -> dict[str, Any]:
    return {key: value for key, value in values.items() if value}
