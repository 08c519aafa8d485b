"""Compares the versions in images' tags. Pure.

Two tags are comparable if they differ only in their numbers: ``1.24-alpine`` and ``1.25-alpine``,
but not ``1.25`` or ``1.25.1-alpine``. A number after the version belongs to the variant, because
``2.14-pg16`` and ``2.14-pg17`` have different databases.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from components.compose.image_references import familiar, untagged

# LinuxServer and Bitnami count their builds of one version at the end.
_TAG = re.compile(r"([A-Za-z-]*)([0-9]+(?:\.[0-9]+)*)([-_].*?)??(?:(-ls|-r)([0-9]+))?")


class _Version(NamedTuple):
    shape: tuple[object, ...]
    numbers: tuple[int, ...]


def tag_of(image: str) -> str:
    """Empty for an image that has only a digest."""
    return familiar(image).partition("@")[0].removeprefix(untagged(familiar(image)))[1:]


def has_version(tag: str) -> bool:
    """False for ``latest``, ``stable`` and their like."""
    return _parse(tag) is not None


def newest(tag: str, tags: Iterable[str]) -> str:
    """The newest of ``tag`` and ``tags`` within the major version of ``tag``."""
    own, newer = _parse(tag), _newer(tag, tags)
    within = [it for it, numbers in newer.items() if own and numbers[0] == own.numbers[0]]
    return max(within, key=newer.__getitem__, default=tag)


def next_major(tag: str, tags: Iterable[str]) -> str:
    """The newest tag of the next major version, or nothing. Some applications cannot skip one."""
    own, newer = _parse(tag), _newer(tag, tags)
    beyond = [it for it, numbers in newer.items() if own and numbers[0] > own.numbers[0]]
    return newest(min(beyond, key=newer.__getitem__), beyond) if beyond else ""


def is_newer(image: str, other: str) -> bool:
    """Whether ``image`` is a later version of ``other``, by their tags."""
    is_same = untagged(familiar(image)) == untagged(familiar(other))
    return is_same and bool(_newer(tag_of(other), [tag_of(image)]))


def is_lower(image: str, other: str) -> bool:
    """Whether ``image`` is an earlier version of ``other``, also across variants: ``16-alpine`` is
    lower than ``17.2``. ``17`` is not, because it may mean any 17.x."""
    tags = [_TAG.fullmatch(tag_of(it)) for it in (image, other)]
    if not tags[0] or not tags[1] or untagged(familiar(image)) != untagged(familiar(other)):
        return False
    own, others = ([*map(int, tag[2].split("."))] for tag in tags if tag)
    common = min(len(own), len(others))
    is_same_series = tags[0][1].removesuffix("v") == tags[1][1].removesuffix("v")
    return (is_same_series and own[:common] < others[:common]) or is_newer(other, image)


def _newer(tag: str, tags: Iterable[str]) -> dict[str, tuple[int, ...]]:
    own = _parse(tag)
    return {
        other: version.numbers
        for other in tags
        if own and (version := _parse(other))
        if version.shape == own.shape and version.numbers > own.numbers
    }


def _parse(tag: str) -> _Version | None:
    found = _TAG.fullmatch(tag)
    if not found:
        return None
    prefix, version, variant, counter, build = found.groups("")
    numbers = tuple(map(int, version.split(".")))
    return _Version((prefix, len(numbers), variant, counter), (*numbers, int(build or 0)))
