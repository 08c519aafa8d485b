"""Reads and compares the versions in images' tags. Does no I/O.

Two tags are comparable if they have the same form: ``1.24-alpine`` and ``v1.25-alpine``, but not
``1.25`` or ``1.25.1-alpine``. Most numbers in the suffix must match too, because ``2.14-pg16`` and
``2.14-pg17`` have different databases.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache

from components.compose.image_references import familiar, tag_of, untagged

_DAY = r"(20[0-9]{2}|2[0-9](?=[0-9]{4}$))(-?)(0[1-9]|1[0-2])\3([0-3][0-9])"
_TIME = r"[T._-]?([0-9][0-9-]{0,7}(?<!-))Z?"
_DATED = re.compile(rf"([A-Za-z]+[._-]|v|){_DAY}(?:{_TIME})?([._-].*)?")
_NUMBERED = re.compile(r"((?:[A-Za-z][A-Za-z0-9]*-)*?[A-Za-z]*)([0-9]+(?:\.[0-9]+)*)(.*)")
_COMMIT = r"(?:(?:sha|git|commit)-?|g)?[0-9a-f]{7,64}"
_ONLY_COMMIT = re.compile(rf"(?:[a-z]+-)?{_COMMIT}|sha(?:256)?-.*")
_WITH_COMMIT = re.compile(rf"[._-]{_COMMIT}(?![a-z0-9])")
_STAGES = {"dev": 0, "alpha": 1, "a": 1, "beta": 2, "b": 2, "pre": 3, "preview": 3, "rc": 4}
_PRERELEASE = re.compile(
    r"(?:[._-]?(alpha|beta|preview|pre|rc)(?:[._-]?([0-9]+(?:\.[0-9]+)*))?"
    r"|(?:[._-](?=dev))?(dev|a|b)\.?([0-9]+))(?![a-z0-9])",
    re.IGNORECASE,
)
# LinuxServer, Bitnami and others count their builds of one version.
_BUILD = re.compile(r"(?:-ls|-r|-build[.-]?|-(?=20[0-9]{6}(?![0-9]))|^[-_])([0-9]+)(?![a-z0-9])")
# Publishers move to a newer Alpine or Ubuntu base within a series.
_SYSTEM = re.compile(r"(?<=alpine)-?([0-9]+(?:\.[0-9]+)*)|(?<=ubu)([0-9]{4})")
_PATCH = re.compile(r"(?:([a-z])|[._-]?(?:p|patch|post|hotfix)[.-]?([0-9]+))(?![a-z0-9])")
_RELEASED = (len(_STAGES),)


@dataclass(frozen=True, kw_only=True)
class Version:
    """A parsed image tag. ``prefix`` is the text before the numbers, without a ``v``. ``variant``
    is the text after them, with ``#`` in place of a commit hash, build number or base image
    release. ``system`` is that release. ``is_date`` is true if the numbers are a timestamp."""

    tag: str
    prefix: str
    numbers: tuple[int, ...]
    stage: tuple[int, ...] = _RELEASED
    variant: str = ""
    build: tuple[int, ...] = ()
    system: tuple[int, ...] = ()
    is_date: bool = False

    @property
    def form(self) -> tuple[object, ...]:
        return self.prefix, len(self.numbers), self.variant, self.is_date

    @property
    def order(self) -> tuple[tuple[int, ...], ...]:
        return self.numbers, self.stage, self.build

    @property
    def is_prerelease(self) -> bool:
        return self.stage != _RELEASED

    @property
    def begins_with_year(self) -> bool:
        return 2000 <= self.numbers[0] < 2100

    @property
    def variant_numbers(self) -> tuple[int, ...]:
        return _numbers(self.variant)

    def is_above(self, other: Version) -> bool:
        """Returns whether this version is higher. Extra numbers are ignored: 17.2 ties with 17."""
        common = min(len(self.numbers), len(other.numbers))
        return self.numbers[:common] > other.numbers[:common]


@cache
def parse(tag: str) -> Version | None:
    """Parses a tag. Returns ``None`` if it has no version, like ``latest`` or ``sha-12ab34f``."""
    if dated := _DATED.fullmatch(tag):
        prefix, year, _, month, day, time, rest = dated.groups("")
        return Version(
            tag=tag,
            prefix=_without_v(prefix),
            numbers=(
                int(year) % 2000 + 2000,
                int(month),
                int(day),
                int(time.replace("-", "") or 0),
            ),
            variant=_WITH_COMMIT.sub("-#", rest),
            is_date=True,
        )
    numbered = _NUMBERED.fullmatch(tag)
    if not numbered or _ONLY_COMMIT.fullmatch(tag):
        return None
    prefix, numbers, rest = _without_v(numbered[1]), _numbers(numbered[2]), numbered[3]
    stage = _RELEASED
    if early := _PRERELEASE.match(rest):
        stage = (_STAGES[(early[1] or early[3]).lower()], *_numbers(early[2] or early[4] or ""))
        rest = rest[early.end() :]
    if rest[:1].isalpha() and len(numbers) == 1:
        return None
    # A commit may have only digits, too, and a date has eight.
    rest, commits = re.subn(rf"(?!-20[0-9]{{6}}\b){_WITH_COMMIT.pattern}", "-#", rest)
    return Version(
        tag=tag,
        prefix=prefix,
        numbers=numbers,
        stage=stage,
        variant=_SYSTEM.sub(
            "#", _BUILD.sub(lambda match: match[0].removesuffix(match[1]) + "#", rest)
        ),
        build=tuple(map(int, _BUILD.findall(rest))),
        system=_numbers(" ".join(map("".join, _SYSTEM.findall(rest)))),
        is_date=bool(commits) and len(numbers) == 3 and 2000 <= numbers[0] < 2100,
    )


def has_version(tag: str) -> bool:
    """Returns whether the tag has a version number, unlike ``latest`` or ``stable``."""
    return parse(tag) is not None


def is_newer(image: str, other: str) -> bool:
    """Returns whether ``image`` is a later version of ``other``, by their tags."""
    both = _versions(image, other)
    return both is not None and both[0].form == both[1].form and both[0].order > both[1].order


def is_lower(image: str, other: str) -> bool:
    """Returns whether ``image`` is an earlier version of ``other``, also across variants:
    ``16-alpine`` is lower than ``17.2``. ``17`` is not, because it may mean any 17.x."""
    if (both := _versions(image, other)) is None:
        return False
    version, later = both
    is_same_kind = (version.prefix, version.is_date) == (later.prefix, later.is_date)
    is_below = later.is_above(version) or _has_lower_patch(version, later)
    return (is_same_kind and is_below) or is_newer(other, image)


def _has_lower_patch(version: Version, later: Version) -> bool:
    """Compares tags such as ``2.4.1-p1`` and ``2.4.1-p2``. A letter may be a variant instead."""
    rest, (_, letter, number) = _patch_level(version)
    later_rest, (_, later_letter, later_number) = _patch_level(later)
    is_same_release = (version.order, rest) == (later.order, later_rest)
    return is_same_release and not (letter or later_letter) and number < later_number


def last_patch(running: Version, versions: Iterable[Version]) -> Version | None:
    """Returns the highest later tag such as ``2.4.1.1``, ``2.4.1-p2`` or ``2.4.1b`` for ``2.4.1``.
    Its form differs, so it may also be a variant."""
    size, (variant, level) = len(running.numbers), _patch_level(running)
    later = (
        version
        for version in versions
        if size > 2 and version.numbers[:size] == running.numbers and not version.is_prerelease
        if _patch_level(version)[0] == variant and _patch_level(version)[1] > level
    )
    return max(later, key=_patch_level, default=None)


def _patch_level(version: Version) -> tuple[str, tuple[tuple[int, ...], str, int]]:
    """Returns a tag's variant without a patch level, and a key that sorts its patches."""
    patch = _PATCH.match(version.variant)
    rest = version.variant[patch.end() :] if patch else version.variant
    letter, number = (patch[1] or "", int(patch[2] or 0)) if patch else ("", 0)
    return rest, (version.numbers, letter, number)


def _versions(image: str, other: str) -> tuple[Version, Version] | None:
    first, second = parse(tag_of(image)), parse(tag_of(other))
    is_same = untagged(familiar(image)) == untagged(familiar(other))
    return (first, second) if first and second and is_same else None


def _without_v(prefix: str) -> str:
    return prefix[:-1] if prefix.endswith(("v", "V")) else prefix


def _numbers(text: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall("[0-9]+", text)))
