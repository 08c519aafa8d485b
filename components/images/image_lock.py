"""Reads and writes the lock file, which has the build that each image's tag means. Pure.

With a lock file, a plan asks no registry. If somebody moves a tag, nothing changes until the lock
file changes, and everybody can read that in a commit.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, cast

import yaml

from components.compose.image_references import familiar
from components.project.hints import hint

_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_HEAD = """\
# The exact version (digest) of each image. `{0}` wrote this file; run it again to update the
# versions. Commit this file.
"""


class LockError(Exception):
    """A lock file that cannot be used; the text says what to do."""


@dataclass(frozen=True, kw_only=True)
class Locked:
    """``digest`` is the image's digest, ``platforms`` are its builds."""

    digest: str
    platforms: tuple[str, ...]


Lock = Mapping[str, Locked]


def read(text: str, *, source: str) -> dict[str, Locked]:
    """The entries of a lock file, by the images' names as Docker writes them.

    Raises:
        LockError: the text is not a lock file, or is damaged.
    """
    try:
        document: object = yaml.safe_load(text) or {}
    except yaml.YAMLError:
        raise LockError(f"{source}: is not YAML; {_remedy()}") from None
    if not isinstance(document, dict):
        raise LockError(f"{source}: is not a lock file; {_remedy()}")
    found: dict[str, Locked] = {}
    for image, entry in cast("dict[object, object]", document).items():
        known = cast("dict[str, Any]", entry) if isinstance(entry, dict) else {}
        digest, platforms = known.get("digest"), known.get("platforms")
        if (
            not isinstance(digest, str)
            or not _DIGEST.fullmatch(digest)
            or not isinstance(platforms, list)
        ):
            raise LockError(
                f"{source}: {image}: must have a digest (sha256:…) and a list of platforms; "
                f"{_remedy()}"
            )
        builds = tuple(str(build) for build in cast("list[object]", platforms))
        found[str(image)] = Locked(digest=digest, platforms=builds)
    return found


def write(lock: Lock) -> str:
    """The text of a lock file, sorted by the images' names."""
    document = {
        image: {"digest": lock[image].digest, "platforms": list(lock[image].platforms)}
        for image in sorted(lock)
    }
    return _HEAD.format(hint("lock")) + yaml.safe_dump(
        document, sort_keys=False, default_flow_style=False
    )


def find(lock: Lock, image: str) -> Locked | None:
    """The entry of an image, by its name in a compose file."""
    return lock.get(familiar(image))


def missing(lock: Lock, images: Iterable[str]) -> set[str]:
    """Those of ``images`` that the lock file does not have. An image with a digest needs no
    entry."""
    named = {familiar(image) for image in images}
    return {image for image in named if "@" not in image and image not in lock}


def _remedy() -> str:
    return f"write a new one with `{hint('lock')}`"
