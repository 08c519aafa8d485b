"""Orders two images by evidence: digest, version, and then build date. Does no I/O.

The date comes last, because publishers also rebuild their old series.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import Enum, auto
from typing import Any

from components.compose.image_references import familiar, registry_of, tag_of, untagged

from .tag_versions import is_lower, parse

# Reproducible builds have a fixed date, such as 1970 or 1980.
_FIRST_YEAR = 2013
_LABEL = "org.opencontainers.image.version"
_VARIABLE = re.compile(r"(?:[A-Z0-9_]{1,40}_)?VERSION")
# MariaDB's version begins with Debian's epoch.
_NUMBERS = re.compile(r"(?:[0-9]:)?v?([0-9]{1,9}(?:\.[0-9]{1,9}){1,4})")
# Ubuntu's images set the label, and many applications inherit it.
_UBUNTU = re.compile(r"[0-9]{2}\.(04|10)")
_MAX_VERSIONS = 8
# A tag with fewer numbers may name a whole series.
EXACT_NUMBERS = 3


class Order(Enum):
    """How one image relates to another."""

    OLDER = auto()
    SAME = auto()
    NEWER = auto()
    UNKNOWN = auto()


@dataclass(frozen=True, kw_only=True)
class ImageFacts:
    """What an image says about itself. ``built`` is a Unix time, or 0. ``versions`` has the numbers
    in its version label, and in variables such as ``PG_VERSION``."""

    built: int = 0
    versions: Mapping[str, str] = frozendict()

    def __bool__(self) -> bool:
        return bool(self.built or self.versions)


NO_FACTS = ImageFacts()


def facts_of(created: object, settings: Mapping[str, Any] | None) -> ImageFacts:
    """Reads the keys ``created`` and ``config`` of an image's configuration."""
    labels: Mapping[str, str] = (settings or {}).get("Labels") or {}
    variables: list[str] = (settings or {}).get("Env") or []
    # The application's variables follow those of its base image.
    pairs = (variable.partition("=") for variable in reversed(variables))
    texts = {_LABEL: labels.get(_LABEL, "")}
    texts |= {key: text for key, _, text in pairs if _VARIABLE.fullmatch(key)}
    versions = [(key, match[1]) for key, text in texts.items() if (match := _NUMBERS.match(text))]
    return ImageFacts(built=_unix_time(created), versions=dict(versions[:_MAX_VERSIONS]))


def is_same_application(one: str, other: str) -> bool:
    """Whether the images differ at most in tag, digest, and the registry that serves them."""
    if not one or not other:
        return False
    short, long = sorted((one, other), key=lambda image: len(_path(image)))
    is_mirrored = registry_of(short) != registry_of(long)
    return _path(short) == _path(long) or (is_mirrored and _path(long).endswith(f"/{_path(short)}"))


def compare(
    one: str, other: str, facts: ImageFacts = NO_FACTS, others: ImageFacts = NO_FACTS
) -> Order:
    """Returns how the image ``one``, with its ``facts``, relates to ``other``."""
    if "@" in one and one.partition("@")[2] == other.partition("@")[2]:
        return Order.SAME
    if not is_same_application(one, other):
        return Order.UNKNOWN
    tags = tag_of(one), tag_of(other)
    by_version = _by_tags(*tags)
    if by_version is Order.UNKNOWN:
        by_version = _by_declared(tags, facts, others)
    # Variants of a version are built in any order. But nightly builds share a tag and a version.
    is_rebuilt = by_version is Order.SAME and tags[0] == tags[1]
    has_dates = facts.built and others.built and facts.built != others.built
    if has_dates and not any(map(_numbers, tags)) and _may_be_inherited(facts, others):
        by_date = Order.NEWER if facts.built > others.built else Order.OLDER
        return by_date if by_version in (by_date, Order.UNKNOWN) else Order.UNKNOWN
    if not has_dates or not (by_version is Order.UNKNOWN or is_rebuilt):
        return by_version
    if facts.built > others.built:
        return Order.NEWER
    is_variant = tags[0] != tags[1] and _numbers(tags[0]) == _numbers(tags[1]) != ()
    return Order.UNKNOWN if is_variant else Order.OLDER


def tag_numbers(image: str) -> tuple[int, ...]:
    """Returns the numbers of the version in the image's tag; empty if it has none."""
    return _numbers(tag_of(image))


def _by_tags(one: str, other: str) -> Order:
    first, second = f"app:{one}", f"app:{other}"
    if is_lower(first, second) or is_lower(second, first):
        return Order.OLDER if is_lower(first, second) else Order.NEWER
    is_exact = len(_numbers(one)) >= EXACT_NUMBERS
    return Order.SAME if is_exact and _numbers(one) == _numbers(other) else Order.UNKNOWN


def _by_declared(tags: tuple[str, str], facts: ImageFacts, others: ImageFacts) -> Order:
    """Compares the versions inside two images. These may be a base image's, so a label or variable
    counts only if it agrees with a tag. If no tag has a version, only a changed label counts."""
    tagged = [*map(_numbers, tags)]
    for key in (key for key in facts.versions if key in others.versions):
        first, second = declared = _numbers(facts.versions[key]), _numbers(others.versions[key])
        agrees = all(
            version[: len(tag)] == tag for version, tag in zip(declared, tagged, strict=True)
        )
        if agrees and first != second and (any(tagged) or key == _LABEL):
            return Order.OLDER if first < second else Order.NEWER
        # A single number may agree by chance.
        if agrees and (any(len(version) > 1 for version in tagged) or all(tagged)):
            return Order.SAME
    return Order.UNKNOWN


def _may_be_inherited(*facts: ImageFacts) -> bool:
    """Whether the images' version labels may count different things."""
    labels = [image_facts.versions.get(_LABEL, "") for image_facts in facts]
    return len({label.count(".") for label in labels}) > 1 or any(map(_UBUNTU.fullmatch, labels))


def _numbers(tag: str) -> tuple[int, ...]:
    version = parse(tag)
    return version.numbers if version else ()


def _path(image: str) -> str:
    return untagged(familiar(image)).removeprefix(f"{registry_of(image)}/").removeprefix("library/")


def _unix_time(created: object) -> int:
    try:
        date = datetime.fromisoformat(str(created))
    except ValueError:
        return 0
    is_real = date.year >= _FIRST_YEAR
    return int(date.replace(tzinfo=date.tzinfo or UTC).timestamp()) if is_real else 0
