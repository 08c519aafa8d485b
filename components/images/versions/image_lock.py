"""Parses and serializes lock file entries, which pin each image tag to a digest. Does no I/O.

With a lock file, a preview queries no registry, and a moved tag changes nothing until the lock file
changes in a commit.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Self, cast

import yaml

from components.base import user_files
from components.base.errors import CloudletError
from components.compose import build_names
from components.compose.image_references import familiar, is_reference
from components.project.hints import hint

# The key of the per-stack section (lock_file.py). It cannot clash with an image, which has a colon.
STACKS = "stacks"
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_CONFLICT = re.compile(r"^(?:<{7}|>{7})(?:\s|$)", re.MULTILINE)
_HEAD = """\
# The exact version (digest) of each image. `{0}` and `{1}` write this file.
# Commit it.
"""


class LockError(CloudletError):
    """The lock file is invalid. The message includes the next steps."""


@dataclass(frozen=True, kw_only=True)
class Locked:
    """A lock file entry. ``image`` is a name and tag that override the compose file's, if set."""

    digest: str
    platforms: tuple[str, ...]
    image: str = ""

    @classmethod
    def of(cls, reference: str) -> Self:
        """Splits a service's image. One that comes from no registry has no digest."""
        image, _, digest = reference.partition("@")
        return cls(image=image, digest=digest, platforms=())

    def name(self, written: str = "") -> str:
        return self.image or familiar(written)

    @property
    def shown(self) -> str:
        """The name for messages. That of a build is its commit."""
        return build_names.shown(self.name())

    def reference(self, written: str = "") -> str:
        """Returns the ``name:tag@digest`` to deploy. ``written`` is the compose file's image."""
        return f"{self.name(written)}@{self.digest}".removesuffix("@")


Lock = Mapping[str, Locked]


def load(text: str, *, source: str) -> dict[object, Any]:
    """Parses the lock file's YAML into a dict. Raises LockError."""
    if _CONFLICT.search(text):
        raise LockError(
            f"{source}: has git's conflict markers; resolve the conflict, or {remedy()}"
        )
    try:
        written: object = user_files.load_yaml(text) or {}
    except user_files.YamlLimitError as error:
        raise LockError(f"{source}: {error}") from None
    except user_files.YamlError as error:
        raise LockError(f"{source}: {error}; {remedy()}") from None
    if not isinstance(written, dict):
        raise LockError(f"{source}: is not a lock file; {remedy()}")
    return cast("dict[object, Any]", written)


def entries(written: Mapping[object, object], *, source: str) -> dict[str, Locked]:
    """Validates and converts the lock file's entries from their YAML form. Raises LockError."""
    lock: dict[str, Locked] = {}
    for key, entry in written.items():
        known = cast("dict[str, Any]", entry) if isinstance(entry, dict) else {}
        digest, platforms = known.get("digest"), known.get("platforms")
        if (
            not isinstance(digest, str)
            or not _DIGEST.fullmatch(digest)
            or not isinstance(platforms, list)
        ):
            raise LockError(
                f"{source}: {key}: must have a digest (sha256:…) and a list of platforms; "
                f"{remedy()}"
            )
        image = str(known.get("image", ""))
        if image and ("@" in image or not is_reference(image)):
            raise LockError(f"{source}: {key}: image must be a name with a tag; {remedy()}")
        builds = tuple(str(build) for build in cast("list[object]", platforms))
        lock[str(key)] = Locked(digest=digest, platforms=builds, image=image)
    return lock


def document(lock: Lock) -> dict[str, Any]:
    """Converts the lock file's entries to their YAML form, sorted by image."""
    return {
        key: ({"image": locked.image} if locked.image else {})
        | {"digest": locked.digest, "platforms": list(locked.platforms)}
        for key, locked in sorted(lock.items())
    }


def write(lock: Lock, more: Mapping[str, Any] | None = None) -> str:
    """Returns the text of an image lock file: its entries, then the YAML keys in ``more``."""
    whole = document(lock) | dict(more or {})
    text = yaml.safe_dump(whole, sort_keys=False, default_flow_style=False)
    return _HEAD.format(hint("lock"), hint("update")) + text


def find(lock: Lock, image: str) -> Locked | None:
    """Returns the lock entry for an image as written in a compose file."""
    return lock.get(familiar(image))


def reference(lock: Lock, image: str) -> str:
    """Returns the image reference to deploy, with its digest if the lock has one."""
    locked = find(lock, image)
    return locked.reference(image) if locked else familiar(image)


def missing(lock: Lock, images: Iterable[str]) -> set[str]:
    """Returns the ``images`` that have neither a lock file entry nor an explicit digest."""
    named = {familiar(image) for image in images}
    return {image for image in named if "@" not in image and image not in lock}


def remedy() -> str:
    """Returns the advice for a damaged lock file."""
    return f"write a new one with `{hint('lock')}`"
