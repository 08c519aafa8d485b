"""Chooses the version to which an image is updated. A ``TagSource`` does all the I/O.

Like Renovate and What's Up Docker, it keeps the tag's naming pattern and skips prereleases. Like
Renovate, it chooses no version above the one tagged ``latest``. It also skips images that were
built before the running one, because some publishers release old builds under high numbers.
"""

import re
from bisect import bisect_left
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Protocol

from components.compose.image_references import familiar, tag_of, untagged

from . import series
from .tag_versions import Version, last_patch, parse

# Each date lookup counts as a pull at Docker Hub. The limit applies separately to the next series.
MAX_DATE_LOOKUPS = 3
# This many of the highest versions are compared with the digest of a tag such as `latest`.
_MAX_DIGEST_LOOKUPS = 60
_STABLE_TAGS = ("stable", "release", "latest")
_PLAIN_PREFIXES = ("", "version-", "release-", "RELEASE.")
# Publishers rebuild all their series, in any order and not always on the same day.
_SERIES_TOLERANCE = timedelta(days=90)
# A `latest` that is this much older than the running image is no longer maintained.
_ABANDONED = timedelta(days=60)
# A publisher may build `latest` and its version tag separately.
_SAME_RELEASE = timedelta(days=1)
_SYSTEM_NAMES = re.compile(r"buster|bullseye|bookworm|trixie|forky|focal|jammy|noble|resolute")


class TagSource(Protocol):
    """A registry's data about one repository. Callers repeat queries, so cache the answers."""

    def tags(self) -> Sequence[str]: ...

    def digest(self, tag: str) -> str:
        """Returns the tag's digest; empty if the tag does not exist."""
        ...

    def created(self, digest: str) -> datetime | None:
        """Returns the image's build date; ``None`` if it was deleted or has a date like 1970."""
        ...


@dataclass(frozen=True, kw_only=True)
class VersionChoice:
    """The ``tag`` and ``digest`` to update an image to; the running ones if there is no update.
    ``next_series`` is the tag of a larger upgrade (PostgreSQL 16 to 17) that the user must approve.
    ``doubt`` says why an update may have been missed, ``remark`` what was skipped or unchecked."""

    tag: str
    digest: str
    next_series: str = ""
    doubt: str = ""
    remark: str = ""


@dataclass(frozen=True, kw_only=True)
class _Limit:
    tag: str
    version: Version | None
    digest: str


def choose(
    image: str,
    repository: TagSource,
    built_before: datetime | None = None,
    skipped: Collection[str] = (),
) -> VersionChoice:
    """Chooses the update for the running ``image``. If that reference has no digest, the digest to
    which its tag now points counts as the running one. With ``built_before``, it chooses only among
    images whose build date is known, and earlier. It moves to none of the ``skipped`` tags."""
    tag = tag_of(image)
    current = VersionChoice(tag=tag, digest=image.partition("@")[2] or repository.digest(tag))
    if version := parse(tag):
        chooser = _Chooser(untagged(familiar(image)), version, current, repository)
        choice = chooser.choose(built_before, skipped)
    else:
        choice = _follow_tag(current, repository)
        if choice == current and re.search(r"[0-9]{3}|(?:[0-9][a-f]+){2}|^sha-", tag):
            return replace(current, doubt=f"cloudlet finds no version in the tag {tag}")
    if built_before is None or choice.digest == current.digest:
        return choice
    built = repository.created(choice.digest)
    if built is None:
        return replace(current, remark=f"{choice.tag} has no build date, so its age is unknown")
    return choice if built <= built_before else replace(current, remark=_too_new(choice.tag))


def _too_new(tag: str) -> str:
    return f"the image of {tag} is too new for an automatic update"


def version_of(digest: str, repository: TagSource) -> tuple[int, ...]:
    """Returns the numbers of the most exact tag with this digest; empty if no recent tag has it."""
    versions = (
        version for version in map(parse, repository.tags()) if version and len(version.numbers) > 1
    )
    recent = sorted(versions, key=lambda version: version.order, reverse=True)[:_MAX_DIGEST_LOOKUPS]
    return next(
        (version.numbers for version in recent if repository.digest(version.tag) == digest), ()
    )


def _follow_tag(current: VersionChoice, repository: TagSource) -> VersionChoice:
    digest = repository.digest(current.tag)
    if not digest:
        return replace(current, doubt=f"the registry no longer has the tag {current.tag}")
    if _is_older(digest, current.digest, repository):
        return replace(
            current, remark=f"{current.tag} now points to an older image than the running one"
        )
    return replace(current, digest=digest)


def _is_older(digest: str, other: str, repository: TagSource, by: timedelta | None = None) -> bool:
    if digest == other or (other_date := repository.created(other)) is None:
        return False
    date = repository.created(digest)
    return date is not None and date + (by or timedelta()) < other_date


class _Chooser:
    def __init__(
        self, name: str, running: Version, current: VersionChoice, repository: TagSource
    ) -> None:
        self._name, self._own, self._current, self._repository = name, running, current, repository
        self._tags = frozenset(repository.tags())
        versions = filter(None, map(parse, self._tags))
        self._versions = sorted(
            (
                version
                for version in versions
                if (version.prefix, version.is_date) == (running.prefix, running.is_date)
            ),
            key=self._preference,
            reverse=True,
        )
        self._size = series.length(name, running, self._versions)
        self._higher = [version for version in self._versions if self._is_higher(version)]
        self._limit = self._stable() if self._higher else None

    def choose(self, built_before: datetime | None, skipped: Collection[str]) -> VersionChoice:
        stable = [version for version in self._higher if not self._is_ahead(version)]
        updates = self._updates_in_series([each for each in stable if each.tag not in skipped])
        # Otherwise an application with a release every day would never be updated.
        too_new = self._built_after(built_before, updates)
        update, search_doubt = self._first_recent(updates[len(too_new) :])
        choice = self._choice_of(update) if update else self._same_tag()
        if too_new:
            choice = replace(choice, remark=_too_new(too_new[0].tag))

        upgrades = self._larger_upgrades(stable, update or self._own)
        upgrade, why_no_upgrade = self._first_recent(upgrades, _SERIES_TOLERANCE)
        if upgrade:
            choice = replace(choice, next_series=upgrade.tag)
        if choice.digest != self._current.digest:
            return choice

        # The image stays, so the user must learn what may have been missed.
        if search_doubt:
            choice = replace(choice, doubt=search_doubt)
        elif not upgrade and (form_doubt := self._other_form(stable)):
            choice = replace(choice, doubt=form_doubt)
        elif patch := self._patch():
            choice = replace(choice, doubt=f"the tag {patch.tag} may be a later patch")
        elif commit := self._later_commit():
            choice = replace(choice, doubt=f"the tag {commit.tag} is a later build of this version")
        if upgrade or choice.remark:
            return choice
        if why_no_upgrade:
            return replace(choice, remark=f"cloudlet finds no next series: {why_no_upgrade}")
        return replace(choice, remark=self._left_out())

    def _built_after(self, moment: datetime | None, updates: list[Version]) -> list[Version]:
        """Returns the first ``updates``, which are too new. Each date costs a pull, so it takes
        growing steps to an older one, and then searches the last step by halves."""

        def is_older(version: Version) -> bool:
            return not self._is_built_after(moment, version)

        low, high = 0, 0
        while high < len(updates) and not is_older(updates[high]):
            low, high = high + 1, 2 * high + 1
        return updates[: bisect_left(updates, True, low, min(high, len(updates)), key=is_older)]

    def _is_built_after(self, moment: datetime | None, version: Version) -> bool:
        if moment is None or not (digest := self._repository.digest(version.tag)):
            return False
        built = self._repository.created(digest)
        return built is not None and built > moment

    def _updates_in_series(self, stable: Sequence[Version]) -> list[Version]:
        """Returns the versions that need no approval by the user, the best first."""
        return [
            version
            for version in stable
            if version.form == self._own.form and self._is_in_series(version)
        ]

    def _larger_upgrades(self, stable: Sequence[Version], chosen: Version) -> Sequence[Version]:
        """Returns the candidates for the step after ``chosen``, which the user must approve."""
        if other_variants := self._other_variants(stable, chosen):
            return other_variants
        in_later_series = [
            version
            for version in stable
            if version.form == self._own.form and not self._is_in_series(version)
        ]
        if next_series := series.following(self._name, self._own, in_later_series, self._size):
            return next_series
        return self._next_variant(chosen)

    def _preference(self, version: Version) -> tuple[object, ...]:
        running = self._own
        is_spelt_alike = version.tag.startswith(f"{running.prefix}v") == running.tag.startswith(
            f"{running.prefix}v"
        )
        return (
            *(version.numbers, version.stage, version.variant == running.variant, version.build),
            *(version.system == running.system, version.system, is_spelt_alike, version.tag),
        )

    def _is_higher(self, version: Version) -> bool:
        running = self._own
        if version.is_prerelease and not (
            running.is_prerelease and version.numbers == running.numbers
        ):
            return False
        if version.form == running.form:
            return version.order > running.order
        return version.is_above(running)

    def _is_in_series(self, version: Version) -> bool:
        return version.numbers[: self._size] == self._own.numbers[: self._size]

    def _stable(self) -> _Limit | None:
        """Returns the tag that caps updates, such as ``latest``. Ignores abandoned tags."""
        passed: list[_Limit] = []
        for tag in self._stable_tags():
            if not (digest := self._repository.digest(tag)):
                continue
            version = self._version_of(digest)
            limit = _Limit(tag=tag, version=version, digest=digest)
            if version and self._own.is_above(version):
                passed.append(limit)
            elif version or not _is_older(digest, self._current.digest, self._repository):
                return limit
        in_use = (
            limit
            for limit in passed
            if not _is_older(limit.digest, self._current.digest, self._repository, _ABANDONED)
        )
        return next(in_use, None)

    def _stable_tags(self) -> list[str]:
        running = self._own
        if running.prefix not in _PLAIN_PREFIXES:
            # LinuxServer has develop-1.2.3 with develop, and arm64v8-1.2.3 with arm64v8-latest.
            wanted = [f"{running.prefix}latest", running.prefix.removesuffix("-")]
        else:
            wanted = [
                word + running.variant if word + running.variant in self._tags else word
                for word in _STABLE_TAGS
            ]
            # If these are behind the running version, a variant or a major version may have a tag.
            wanted += [
                running.variant.removeprefix("-"),
                f"{running.numbers[0]}",
                f"v{running.numbers[0]}",
            ]
            if not self._tags & {*wanted[: len(_STABLE_TAGS)]}:
                return []
        return [tag for tag in wanted if tag in self._tags and tag != running.tag]

    def _version_of(self, digest: str) -> Version | None:
        firsts: dict[object, Version] = {}
        for version in self._versions:
            if version.variant in (self._own.variant, ""):
                firsts.setdefault((version.numbers, version.stage, version.variant), version)
        tried = [*firsts.values()][:_MAX_DIGEST_LOOKUPS]
        return next(
            (version for version in tried if self._repository.digest(version.tag) == digest), None
        )

    def _is_ahead(self, version: Version) -> bool:
        limit = self._limit
        if limit is None or limit.version is None:
            return False
        is_later_stage = version.numbers == limit.version.numbers and (
            version.stage > limit.version.stage
        )
        return version.is_above(limit.version) or is_later_stage

    def _first_recent(
        self, candidates: Iterable[Version], tolerance: timedelta | None = None
    ) -> tuple[Version | None, str]:
        """Returns the first candidate that was not built before the running image, and why a
        better one may have been missed. If ``latest`` (or a similar tag) matches no version number,
        images built after it are skipped too."""
        repository, doubt = self._repository, ""
        limit = self._limit if self._limit and not self._limit.version else None
        existing = (
            (version, digest)
            for version in candidates
            if (digest := repository.digest(version.tag))
        )
        for count, (version, digest) in enumerate(existing):
            if count == MAX_DATE_LOOKUPS:
                return None, (
                    f"{MAX_DATE_LOOKUPS} higher tags are old builds or not stable, and cloudlet "
                    "has not checked more"
                )
            if _is_older(digest, self._current.digest, repository, tolerance):
                continue
            if limit and _is_older(limit.digest, digest, repository, _SAME_RELEASE):
                doubt = f"{limit.tag} matches no version, and higher tags are newer than it"
                continue
            return version, doubt
        return None, doubt

    def _choice_of(self, version: Version) -> VersionChoice:
        digest, repository = self._repository.digest(version.tag), self._repository
        # Two tags may point to one image, and then a restart gains nothing.
        if digest == self._current.digest:
            return self._current
        choice = VersionChoice(tag=version.tag, digest=digest)
        if repository.created(self._current.digest) and repository.created(digest):
            return choice
        return replace(choice, remark="cloudlet cannot compare the images' dates, only their tags")

    def _same_tag(self) -> VersionChoice:
        """Chooses the digest to which the running tag now points, unless it is a prerelease."""
        running, current = self._own, self._current
        if (digest := self._repository.digest(running.tag)) not in ("", current.digest):
            size = len(running.numbers)
            inside = [
                version
                for version in self._versions
                if version.variant == running.variant and len(version.numbers) > size
                if version.numbers[:size] == running.numbers
            ]
            if any(
                version.is_prerelease and self._repository.digest(version.tag) == digest
                for version in inside[:1]
            ):
                return replace(current, remark=f"{running.tag} now points to a prerelease")
        return _follow_tag(current, self._repository)

    def _other_variants(self, allowed: Sequence[Version], best: Version) -> list[Version]:
        """Returns at most one version above the chosen one (``best``) in the same release series,
        whose tag suffix names another version of the base image or of a dependency."""
        running = self._own
        return [
            version
            for version in allowed
            if self._is_in_series(version)
            and version.is_above(best)
            and version.variant != running.variant
            if len(version.numbers) == len(running.numbers) and _family(version) == _family(running)
        ][:1]

    def _next_variant(self, best: Version) -> list[Version]:
        """Returns ``best`` with a later dependency version: ``2.14-pg17`` for ``2.14-pg16``."""
        later = (
            version
            for version in self._versions
            if (version.numbers, version.stage) == (best.numbers, best.stage)
            and _family(version) == _family(best)
            if best.variant_numbers and version.variant_numbers > best.variant_numbers
        )
        return sorted(later, key=lambda version: version.variant_numbers, reverse=True)[:1]

    def _other_form(self, allowed: Sequence[Version]) -> str:
        """Returns a warning if the image's newer tags follow a different naming pattern."""
        running = self._own
        # Without a limit, a tag with fewer numbers may be a series that has only prereleases.
        others = (
            version
            for version in allowed
            if version.form != running.form
            and (self._limit or len(version.numbers) >= len(running.numbers))
            if not any(
                same.form == running.form and not version.is_above(same) for same in self._higher
            )
        )
        other, _ = self._first_recent([*others][:1], _SERIES_TOLERANCE)
        return f"higher tags, such as {other.tag}, have a different form" if other else ""

    def _patch(self) -> Version | None:
        """Returns the last patch of the running version, if it is a newer image."""
        patch = last_patch(self._own, self._versions)
        if patch is None or self._repository.digest(patch.tag) == self._current.digest:
            return None
        return self._first_recent([patch])[0]

    def _later_commit(self) -> Version | None:
        """Returns the stable tag of the running version, if that has only a different commit. Such
        tags have no order, so the lock file could not tell that update from a rollback."""
        running, repository = self._own, self._repository
        twins = [
            version
            for version in self._versions
            if (version.form, version.order) == (running.form, running.order)
            if version.system == running.system and "#" in version.variant and version != running
        ]
        stable = {repository.digest(tag) for tag in self._stable_tags()} if twins else ()
        return next(
            (
                version
                for version in twins[:_MAX_DIGEST_LOOKUPS]
                if (digest := repository.digest(version.tag)) in stable
                and _is_older(self._current.digest, digest, repository)
            ),
            None,
        )

    def _left_out(self) -> str:
        limit, running = self._limit, self._own
        if limit and any(
            version.form == running.form and self._is_ahead(version) for version in self._higher
        ):
            return f"higher tags are ahead of the tag {limit.tag}, so they do not count as stable"
        return ""


def _family(version: Version) -> str:
    """Returns the tag's suffix without the versions of its base image and dependencies."""
    return re.sub(r"[0-9.#]+", "", _SYSTEM_NAMES.sub("system", version.variant))
