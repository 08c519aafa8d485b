"""Streams an image archive for ``docker load`` while its layers are still being downloaded.

It has the files of ``docker save``: ``manifest.json`` for Docker's own image store, and
``index.json`` for containerd's. The archive may lack layers that the phone has, because Docker
finds them by their digests.
"""

import json
import tarfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

from components.remote.tar_stream import TarMember, tar_pieces

from .manifests import Manifest


def size(build: Manifest, config: bytes, layers: Sequence[Mapping[str, Any]]) -> int:
    """Returns the number of bytes that :func:`content` yields."""
    without_layer_data = content(build, config, layers, lambda _: ())
    return sum(map(len, without_layer_data)) + sum(layer["size"] for layer in layers)


def content(
    build: Manifest,
    config: bytes,
    layers: Sequence[Mapping[str, Any]],
    read: Callable[[str], Iterable[bytes]],
) -> Iterator[bytes]:
    """Yields an archive of the image with only these ``layers``, which ``read`` gets by digest."""
    files = [_member(name, len(data), [data]) for name, data in _files(build, config).items()]
    blobs = (
        _member(_path(layer["digest"]), layer["size"], read(layer["digest"])) for layer in layers
    )
    return tar_pieces(chain(files, blobs))


def _member(name: str, length: int, data: Iterable[bytes]) -> TarMember:
    header = tarfile.TarInfo(name)
    header.size = length
    return header, data


def _files(build: Manifest, config: bytes) -> dict[str, bytes]:
    manifest = build.document
    descriptor = {"mediaType": build.kind, "digest": build.digest, "size": len(build.body)}
    listed = {
        "Config": _path(manifest["config"]["digest"]),
        "RepoTags": None,
        "Layers": [_path(layer["digest"]) for layer in manifest["layers"]],
    }
    return {
        "oci-layout": b'{"imageLayoutVersion": "1.0.0"}',
        "index.json": json.dumps({"schemaVersion": 2, "manifests": [descriptor]}).encode(),
        "manifest.json": json.dumps([listed]).encode(),
        _path(build.digest): build.body,
        _path(manifest["config"]["digest"]): config,
    }


def _path(digest: str) -> str:
    return f"blobs/{digest.replace(':', '/')}"
