"""Asks a registry which build an image's tag means, without Docker.

If the registry wants a login, it gets the one from the lab's file.
"""

import hashlib
from collections.abc import Callable
from typing import Any, TypeVar

from cloudlet.operations.errors import OperationError
from components.compose.image_references import familiar, registry_of, untagged
from components.images.architecture import is_described, platform_name
from components.images.image_lock import Locked
from components.images.media_types import INDEXES
from components.images.tag_versions import tag_of
from components.images.upstream import HUB, RefusedError, Upstream, endpoints, parsed

T = TypeVar("T")


def resolve(image: str, mirror: str | None = None, login: tuple[str, str] | None = None) -> Locked:
    """The digest and the builds of an image. It asks ``mirror`` before Docker Hub.

    ``login`` is a user and a password for the image's own registry; a mirror does not get it.

    Raises:
        OperationError: nobody has it; the text has each one's reason.
    """
    version = image.partition("@")[2] or tag_of(image)
    return _ask(image, mirror, login, lambda upstream: _locked(upstream, version))


def digest_of(image: str, mirror: str | None, login: tuple[str, str] | None) -> str:
    """As :func:`resolve`, for the digest alone, and with no request that Docker Hub counts."""
    tag = tag_of(image)
    return _ask(image, mirror, login, lambda it: it.digest(tag) or _locked(it, tag).digest)


def tags_of(image: str, mirror: str | None, login: tuple[str, str] | None) -> list[str]:
    """All tags of the image's repository. Raises as :func:`resolve`."""
    return _ask(image, mirror, login, Upstream.tags)


def _ask(
    image: str, mirror: str | None, login: tuple[str, str] | None, ask: Callable[[Upstream], T]
) -> T:
    reasons: list[str] = []
    for base, repository in endpoints(untagged(familiar(image)), mirror, HUB):
        try:
            own = base == HUB or registry_of(image)
            return ask(Upstream(base, repository, login if own else None))
        except RefusedError as error:
            reasons.append(f"{base.partition('://')[2]}: {error}")
    raise OperationError(f"image {familiar(image)}: {'; '.join(reasons)}")


def _locked(upstream: Upstream, tag: str) -> Locked:
    headers, body = upstream.get(f"manifests/{tag}")
    digest = headers.get("Docker-Content-Digest") or f"sha256:{hashlib.sha256(body).hexdigest()}"
    manifest = parsed(body)
    if manifest.get("mediaType", headers.get_content_type()) in INDEXES:
        builds: list[dict[str, Any]] = [
            each.get("platform") or {} for each in manifest.get("manifests", [])
        ]
    elif "config" in manifest:
        builds = [parsed(upstream.get(f"blobs/{manifest['config']['digest']}")[1])]
    else:
        raise RefusedError("answers with an old kind of manifest, which Docker no longer uses")
    platforms = {platform_name(build) for build in builds if is_described(build)}
    return Locked(digest=digest, platforms=tuple(sorted(platforms)))
