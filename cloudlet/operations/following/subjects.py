"""Says what a commit of `follow` changes in the lock file. Does no I/O."""

from collections.abc import Iterator
from typing import Final

from components.compose.image_references import tag_of
from components.images.versions.image_lock import Locked, LockError
from components.images.versions.lock_file import StackLock, read

_ANY_CHANGE: Final = "record the deployed versions"
# `sha256:` and the twelve digits that Docker shows.
_SHORT_DIGEST_LENGTH: Final = 19


def describe(old: str, new: str) -> str:
    """Returns the words for the subject, from the lock file's two texts."""
    try:
        before, after = (read(text, source="") for text in (old, new))
    except LockError:
        return _ANY_CHANGE
    changes = [
        f"{name} {words}"
        for name, lock in sorted(after.stacks.items())
        for words in dict.fromkeys(_changes(before.own(name), lock))
    ]
    return ", ".join(changes) or _ANY_CHANGE


def _changes(old: StackLock, new: StackLock) -> Iterator[str]:
    if (update := new.last_update) and update != old.last_update:
        for service in update.changed:
            yield _step(update.old.get(service), update.new[service])
    for service, version in new.failed.items():
        if version != old.failed.get(service):
            yield f"rolled back from {_label(version)}"
    if old.is_held_back and not new.is_held_back:
        yield "is no longer held back"


def _step(old: Locked | None, new: Locked) -> str:
    if old is None or _label(old) == _label(new):
        return f"gets a new image of {_label(new)}"
    return f"{_label(old)} → {_label(new)}"


def _label(version: Locked) -> str:
    """Returns the version's tag, or else the start of its digest."""
    return tag_of(version.reference()) or version.digest[:_SHORT_DIGEST_LENGTH]
