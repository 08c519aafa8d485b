"""Reads from a registry which builds of an image the phones need."""

import hashlib
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from .architecture import choose_platforms, digests_by_platform
from .upstream import Upstream, parsed


@dataclass(frozen=True, kw_only=True)
class Manifest:
    """The manifest of one build of an image, or the list of its builds."""

    digest: str
    kind: str
    body: bytes

    @property
    def document(self) -> dict[str, Any]:
        return parsed(self.body)


def read(source: Upstream, reference: str) -> Manifest:
    """The manifest, or the list of all builds, that the registry has for a tag or a digest."""
    headers, body = source.get(f"manifests/{reference}")
    kind = parsed(body).get("mediaType") or headers.get_content_type()
    return Manifest(digest=f"sha256:{hashlib.sha256(body).hexdigest()}", kind=kind, body=body)


def for_platforms(
    source: Upstream, top: Manifest, platforms: Collection[str]
) -> dict[str, Manifest]:
    """The image's build for each of the platforms that has one."""
    if "config" in top.document:
        return dict.fromkeys(platforms, top)
    there = digests_by_platform(top.document)
    chosen = {each: own for each in platforms for own in choose_platforms([each], there)}
    made = {own: read(source, there[own]) for own in set(chosen.values())}
    return {each: made[own] for each, own in chosen.items()}
