"""Resolves image tags to digests through the registry API, without Docker.

If the registry requires a login, the one from the lab's config file is used.
"""

import hashlib
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from cloudlet.operations.errors import OperationError, RegistryOutageError
from components.compose.image_references import familiar, registry_of, tag_of, untagged
from components.config.lab import LabConfig
from components.images.architecture import is_described, platform_name
from components.images.media_types import INDEXES
from components.images.registry_login import login_for
from components.images.upstream import (
    HUB,
    DeniedError,
    NotFoundError,
    RefusedError,
    Upstream,
    endpoints,
    parsed,
)
from components.images.versions import image_facts, version_choice
from components.images.versions.image_lock import Locked
from components.remote.parallel import REGISTRY_LIMIT, map_all


class MissingImageError(OperationError):
    """The image's own registry reports that the image does not exist, or denies access to it."""


def resolve(image: str, mirror: str | None = None, login: tuple[str, str] | None = None) -> Locked:
    """Returns the digest and platforms of an image. Queries ``mirror`` before Docker Hub.

    ``login`` is a user and a password for the image's own registry; a mirror does not get it.

    Raises:
        OperationError: no registry has the image; the message has each one's error.
    """
    version = image.partition("@")[2] or tag_of(image)
    return _query_registries(image, mirror, login, lambda upstream: _locked(upstream, version))


def digest_of(image: str, mirror: str | None, login: tuple[str, str] | None) -> str:
    """Returns only the tag's digest, with no request that counts for Docker Hub's rate limit."""
    tag = tag_of(image)
    return _query_registries(
        image, mirror, login, lambda upstream: upstream.digest(tag) or _locked(upstream, tag).digest
    )


def newer(
    image: str,
    mirror: str | None,
    login: tuple[str, str] | None,
    built_before: datetime | None = None,
    fits: Callable[[Sequence[str]], bool] | None = None,
) -> version_choice.VersionChoice:
    """Chooses the tag to update ``image`` to. Raises OperationError if no registry has the image.

    It skips an image if ``fits`` says that the phones can run none of its platforms.
    Each tag whose creation date is needed counts as one pull for Docker Hub's rate limit.
    """

    def choose(upstream: Upstream) -> version_choice.VersionChoice:
        repository = _CachedRepository(upstream)
        choice = _fitting_choice(image, repository, built_before, fits)
        # A mirror may lack the tag, and then the registry behind it is asked.
        if choice.tag == tag_of(image) and not repository.digest(choice.tag):
            raise NotFoundError("does not have this image")
        return choice

    return _query_registries(image, mirror, login, choose)


def _fitting_choice(
    image: str,
    repository: _CachedRepository,
    built_before: datetime | None,
    fits: Callable[[Sequence[str]], bool] | None,
) -> version_choice.VersionChoice:
    running, unfit = image.partition("@")[2], list[str]()
    choice = version_choice.choose(image, repository, built_before)
    while fits and choice.digest != running and not fits(repository.platforms(choice.digest)):
        unfit.append(choice.tag)
        if choice.tag == tag_of(image):
            choice = replace(choice, digest=running)
        elif len(unfit) == version_choice.MAX_DATE_LOOKUPS:
            doubt = f"cloudlet has not checked the tags below {choice.tag}"
            choice = replace(choice, tag=tag_of(image), digest=running, doubt=doubt)
        else:
            choice = version_choice.choose(image, repository, built_before, unfit)
    if not unfit:
        return choice
    lack = f"the registry has no image of {', '.join(unfit)} for the phones' processors"
    return replace(choice, remark="; ".join(filter(None, (lack, choice.remark))))


def query_all[T](
    query: Callable[[str, str | None, tuple[str, str] | None], T],
    images: Iterable[str],
    lab: LabConfig,
    mirror: str | None,
) -> dict[str, T | OperationError]:
    """Returns the result or the error of a query such as :func:`resolve` for each image."""

    def ask(image: str) -> tuple[str, T | OperationError]:
        try:
            return image, query(image, mirror, login_for(image, lab.logins))
        except OperationError as error:
            return image, error

    return dict(map_all(ask, images, REGISTRY_LIMIT))


class LabReleases:
    """A ``released_together.ReleaseSource``. None of its requests counts as a pull."""

    def __init__(self, lab: LabConfig, mirror: str | None) -> None:
        self._logins, self._mirror = lab.logins, mirror

    def find(self, image: str) -> str:
        with suppress(OperationError):
            return f"{image}@{digest_of(image, self._mirror, login_for(image, self._logins))}"
        return ""

    def version_of(self, image: str) -> tuple[int, ...]:
        def ask(upstream: Upstream) -> tuple[int, ...]:
            return version_choice.version_of(image.partition("@")[2], _CachedRepository(upstream))

        with suppress(OperationError):
            return _query_registries(image, self._mirror, login_for(image, self._logins), ask)
        return ()


class _CachedRepository:
    """A registry's repository that caches each digest and creation date."""

    def __init__(self, upstream: Upstream) -> None:
        self._upstream = upstream
        self._digests: dict[str, str] = {}
        self._dates: dict[str, datetime | None] = {}

    def tags(self) -> list[str]:
        return self._upstream.tags()

    def digest(self, tag: str) -> str:
        if tag not in self._digests:
            self._digests[tag] = ""
            with suppress(NotFoundError):
                upstream = self._upstream
                self._digests[tag] = upstream.digest(tag) or _locked(upstream, tag).digest
        return self._digests[tag]

    def platforms(self, digest: str) -> Sequence[str]:
        return _locked(self._upstream, digest).platforms

    def created(self, digest: str) -> datetime | None:
        if digest not in self._dates:
            self._dates[digest] = None
            with suppress(NotFoundError):
                if built := image_facts.last_built(self._upstream, digest):
                    self._dates[digest] = datetime.fromtimestamp(built, UTC)
        return self._dates[digest]


def _query_registries[T](
    image: str, mirror: str | None, login: tuple[str, str] | None, ask: Callable[[Upstream], T]
) -> T:
    reasons: list[str] = []
    kind = OperationError
    for base, repository in endpoints(untagged(familiar(image)), mirror, HUB):
        try:
            is_own_registry = base == HUB or registry_of(image)
            return ask(Upstream(base, repository, login if is_own_registry else None))
        except RefusedError as error:
            reasons.append(f"{base.partition('://')[2]}: {error}")
            # The image's own registry is the last one.
            is_missing = isinstance(error, NotFoundError | DeniedError)
            kind = MissingImageError if is_missing else RegistryOutageError
    raise kind(f"image {familiar(image)}: {'; '.join(reasons)}")


def _locked(upstream: Upstream, tag: str) -> Locked:
    headers, body = upstream.get(f"manifests/{tag}")
    digest = headers.get("Docker-Content-Digest") or f"sha256:{hashlib.sha256(body).hexdigest()}"
    manifest = parsed(body)
    if manifest.get("mediaType", headers.get_content_type()) in INDEXES:
        builds: list[dict[str, Any]] = [
            build.get("platform") or {} for build in manifest.get("manifests", [])
        ]
    elif "config" in manifest:
        builds = [parsed(upstream.get(f"blobs/{manifest['config']['digest']}")[1])]
    else:
        raise RefusedError("answers with an old kind of manifest, which Docker no longer uses")
    platforms = {platform_name(build) for build in builds if is_described(build)}
    return Locked(digest=digest, platforms=tuple(sorted(platforms)))
