"""Finds the images of a stack that must have the same version, and chooses it. Does no I/O.

A publisher pushes such images one after the other, so a registry may have only a part of a release.
"""

from collections.abc import Collection, Mapping
from typing import Protocol

from components.compose import StackSpec
from components.compose.image_references import familiar, tag_of, untagged

from .release_order import EXACT_NUMBERS
from .tag_versions import parse


class ReleaseSource(Protocol):
    """What registries know of releases. An answer is empty if they do not know."""

    def find(self, image: str) -> str:
        """Returns the image with its digest."""
        ...

    def version_of(self, image: str) -> tuple[int, ...]:
        """Returns the numbers of the version tag that has the image's digest."""
        ...


def groups(spec: StackSpec, held: Collection[str] = ()) -> list[list[str]]:
    """Returns the keys of the services that move together: those with one image, one variable in
    their tags, or one publisher and exact version. The last may be chance, so it does not tie a
    service to one of the ``held`` ones."""
    ties: dict[object, set[str]] = {}
    for key, service in spec.services.items():
        image = familiar(service.image)
        if service.build or "@" in image:
            continue
        ties.setdefault(image, set()).add(key)
        if key in spec.tag_variables:
            ties.setdefault(spec.tag_variables[key], set()).add(key)
        publisher = untagged(image).rpartition("/")[0]
        if publisher and _is_exact(image) and key not in held:
            ties.setdefault((publisher, _release(image)), set()).add(key)
    merged: list[set[str]] = []
    for tie in ties.values():
        linked = [group for group in merged if group & tie]
        merged = [*(group for group in merged if group not in linked), tie.union(*linked)]
    return sorted(sorted(group) for group in merged if len(group) > 1)


def agree(
    present: Mapping[str, str], newest: Mapping[str, str], source: ReleaseSource
) -> dict[str, str]:
    """Returns the image that each member of a group gets, from its ``present`` image and the
    ``newest`` one that it could get alone."""
    if all(tag_of(newest[key]) == tag_of(image) for key, image in present.items()):
        return dict(newest if have_all_moved(present, newest, source) else present)
    lowest = min(newest.values(), key=_release)

    def follow(key: str) -> str:
        if _release(newest[key]) == _release(lowest):
            return newest[key]
        if _release(present[key]) >= _release(lowest):
            return present[key]
        tag = tag_of(newest[key]).replace(_numbers(newest[key]), _numbers(lowest), 1)
        image = f"{untagged(newest[key])}:{tag}"
        return source.find(image) if _release(image) == _release(lowest) else ""

    agreed = {key: follow(key) for key in present}
    return agreed if all(agreed.values()) else dict(present)


def have_all_moved(
    present: Mapping[str, str], newest: Mapping[str, str], source: ReleaseSource
) -> bool:
    """Whether tags such as ``release`` point to one release. An exact tag is only rebuilt."""
    floating = [key for key, image in newest.items() if not _is_exact(image)]
    moved = [key for key in floating if newest[key] != present[key]]
    if not moved or len({newest[key] for key in floating}) == 1:
        return True
    if all(later := {source.version_of(newest[key]) for key in floating}):
        # Images that had different versions before do not share their numbers.
        return len(later) == 1 or len({source.version_of(present[key]) for key in floating}) > 1
    return moved == floating


def why_waiting(image: str, partners: Collection[str]) -> str:
    """Returns the message about a newer ``image`` that :func:`agree` has not chosen."""
    return (
        f"the newer {image.partition('@')[0]} waits for the same release of "
        f"{', '.join(sorted(partners))}; to get it alone, write its tag into the compose file"
    )


def _release(image: str) -> tuple[tuple[int, ...], ...]:
    version = parse(tag_of(image))
    return (version.numbers, version.stage) if version else ((), ())


def _is_exact(image: str) -> bool:
    return len(_release(image)[0]) >= EXACT_NUMBERS


def _numbers(image: str) -> str:
    return ".".join(map(str, _release(image)[0]))
