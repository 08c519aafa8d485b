"""Fetches an image's manifests for the phones' platforms from a registry."""

import hashlib
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from .architecture import choose_platforms, digests_by_platform
from .upstream import Upstream, parsed


@dataclass(frozen=True, kw_only=True)
class Manifest:
    """An image manifest for one platform, or the index of all platforms."""

    digest: str
    kind: str
    body: bytes

    @property
    def document(self) -> dict[str, Any]:
        return parsed(self.body)


def read(source: Upstream, reference: str) -> Manifest:
    """Fetches the manifest or index for a tag or digest."""
    headers, body = source.get(f"manifests/{reference}")
    kind = parsed(body).get("mediaType") or headers.get_content_type()
    return Manifest(digest=f"sha256:{hashlib.sha256(body).hexdigest()}", kind=kind, body=body)


def for_platforms(
    source: Upstream, top: Manifest, platforms: Collection[str]
) -> dict[str, Manifest]:
    """Returns the image's manifest for each of ``platforms`` that the image supports."""
    if "config" in top.document:
        return dict.fromkeys(platforms, top)
    available = digests_by_platform(top.document)
    chosen = {
        platform: build
        for platform in platforms
        for build in choose_platforms([platform], available)
    }
    fetched = {build: read(source, available[build]) for build in set(chosen.values())}
    return {platform: fetched[build] for platform, build in chosen.items()}
