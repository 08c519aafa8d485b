"""Reads an image's build date and declared versions from a phone that has it, or its registry."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from components.compose.image_references import familiar, registry_of, untagged
from components.images.architecture import is_described, platform_name
from components.images.upstream import HUB, NotFoundError, RefusedError, Upstream, endpoints, parsed
from components.remote.engine_api import EngineError, engine
from components.remote.parallel import query_reachable
from components.remote.ssh import Host
lazy from components.images.registry_login import login_for

from .release_order import NO_FACTS, ImageFacts, facts_of

if TYPE_CHECKING:
    from components.config import RegistryLogin

_CREATED = "org.opencontainers.image.created"


@dataclass(frozen=True, kw_only=True)
class Registries:
    """How this computer reaches registries: Docker Hub's ``mirror``, and the ``logins`` by host."""

    mirror: str | None = None
    logins: Mapping[str, RegistryLogin] = frozendict()


def look_up(
    images: Collection[str], hosts: Mapping[str, Host], registries: Registries | None = None
) -> dict[str, ImageFacts]:
    """Returns the facts of the images that it finds. The phones come first, because Docker Hub
    counts each lookup as a pull. Without ``registries``, it asks only the phones."""
    # A tag alone may mean a different image by now.
    pinned = {image for image in images if "@" in image}
    facts_by_image: dict[str, ImageFacts] = {}
    if pinned:
        for phone_facts in query_reachable(partial(_on_phone, pinned), hosts).values():
            facts_by_image |= phone_facts
    if registries:
        facts_by_image |= {
            image: _in_any_registry(image, registries)
            for image in sorted(pinned - facts_by_image.keys())
        }
    return facts_by_image


def in_registry(upstream: Upstream, digest: str) -> ImageFacts:
    """Returns an image's facts. Raises RefusedError."""
    config = configuration(upstream, digest)
    return facts_of(config.get("created"), config.get("config"))


def last_built(upstream: Upstream, digest: str) -> int:
    """Returns the latest build date that an image states, or 0. In a reproducible build, the
    configuration has the date of the source. Raises RefusedError."""
    config, dates = _read(upstream, digest)
    return max(facts_of(date, None).built for date in (config.get("created"), *dates))


def configuration(upstream: Upstream, digest: str) -> dict[str, Any]:
    """Returns the config of the image's arm64 build, or else of another. Raises RefusedError."""
    return _read(upstream, digest)[0]


def _read(upstream: Upstream, digest: str) -> tuple[dict[str, Any], list[object]]:
    """Returns that config, and the dates in the annotations on the way to it."""
    try:
        manifest = parsed(upstream.get(f"manifests/{digest}")[1])
        annotated = [manifest]
        builds = {
            platform_name(build["platform"]): build
            for build in manifest.get("manifests") or ()
            if is_described(build.get("platform") or {})
        }
        if builds:
            chosen = builds.get("linux/arm64") or builds[min(builds)]
            manifest = parsed(upstream.get(f"manifests/{chosen['digest']}")[1])
            annotated += [chosen, manifest]
        dates = [part["annotations"].get(_CREATED) for part in annotated if part.get("annotations")]
        return {**parsed(upstream.get(f"blobs/{manifest['config']['digest']}")[1])}, dates
    except AttributeError, KeyError, TypeError:
        raise NotFoundError("has no configuration of this image") from None


def _on_phone(images: Collection[str], host: Host) -> dict[str, ImageFacts]:
    facts_by_image: dict[str, ImageFacts] = {}
    with engine(host) as client:
        for image in images:
            with suppress(EngineError):
                details = client.get(f"/images/{image}/json")
                facts_by_image[image] = facts_of(details.get("Created"), details.get("Config"))
    return facts_by_image


def _in_any_registry(image: str, registries: Registries) -> ImageFacts:
    for base, repository in endpoints(untagged(familiar(image)), registries.mirror):
        login = login_for(image, registries.logins) if base == HUB or registry_of(image) else None
        with suppress(RefusedError):
            return in_registry(Upstream(base, repository, login), image.partition("@")[2])
    return NO_FACTS
