"""The tags of the images that cloudlet builds, and the names that users read. Does no I/O.

The commit is in the tag and not in the image, so it changes no digest, and each reference has it.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Self

from .image_references import tag_of

HASH_LENGTH: Final = 12
_SHORT_HASH: Final = 6
_COMMIT_LENGTH: Final = 8
# With hyphens or without a word in front, some tags would read as versions.
_TAG: Final = re.compile(r"(?:commit_([0-9a-f]{8})_(edited_)?|build_)([0-9a-f]{12})")


@dataclass(frozen=True, kw_only=True)
class BuildName:
    """Names a build. ``hash`` covers all that decides the image. ``commit`` was checked out when
    these files were first built, and is empty if git knows none."""

    hash: str
    commit: str = ""
    has_edits: bool = False

    @classmethod
    def of_tag(cls, tag: str) -> Self:
        """Also reads the tag of an earlier release, which is only the hash."""
        if found := _TAG.fullmatch(tag):
            return cls(hash=found[3], commit=found[1] or "", has_edits=bool(found[2]))
        return cls(hash=tag)

    @property
    def tag(self) -> str:
        if not self.commit:
            return f"build_{self.hash}"
        return f"commit_{self.commit[:_COMMIT_LENGTH]}_{'edited_' * self.has_edits}{self.hash}"

    @property
    def exact(self) -> str:
        """A name that also tells the builds of one commit apart."""
        short = self.hash[:_SHORT_HASH]
        return f"{self._origin} ({short})" if self.commit else f"build {short}"

    @property
    def _origin(self) -> str:
        return commit_name(self.commit, has_edits=self.has_edits)

    def __str__(self) -> str:
        return self._origin if self.commit and not self.has_edits else self.exact


def commit_name(commit: str, *, has_edits: bool) -> str:
    """Returns the words for the files of a commit."""
    return f"commit {commit[:_COMMIT_LENGTH]}{' + edits' * has_edits}"


def name_of(reference: str) -> BuildName | None:
    """Returns the name of a built image; None if its tag does not show that cloudlet built it."""
    tag = tag_of(reference)
    return BuildName.of_tag(tag) if _TAG.fullmatch(tag) else None


def shown(reference: str) -> str:
    """Returns a build's name, or any other image's name and tag."""
    return str(name_of(reference) or reference.partition("@")[0])


def tag_with(build_hash: str, tags: Iterable[str]) -> str:
    """Returns the first of the tags that has this hash, or ""."""
    return next((tag for tag in tags if BuildName.of_tag(tag).hash == build_hash), "")
