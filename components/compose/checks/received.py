"""Finds out whether a secret value is passed to any service of a stack."""

import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress

from components.compose.model import Content, StackSpec
from components.compose.templates import literal

_GZIP = b"\x1f\x8b"
# More than the largest unpacked archive of a mounted folder.
_MAX_UNPACKED_BYTES = 32 * 1024**2


def received(spec: StackSpec, values: Iterable[str]) -> set[str]:
    """Returns those of ``values`` that occur in any service's environment, command, secrets,
    configs or build arguments."""
    parts = [*_parts(spec)]
    return {
        value
        for value in values
        if any(form.encode() in part for form in {value, literal(value)} for part in parts)
    }


def _parts(spec: StackSpec) -> Iterator[bytes]:
    for service in spec.services.values():
        texts = [*service.environment.values(), *service.entrypoint, *service.command]
        files = [spec.configs[config.source] for config in service.configs]
        files += [spec.secrets[secret.source] for secret in service.secrets]
        if service.build:
            texts += service.build.args.values()
            files += service.build.secrets.values()
        yield "\0".join(texts).encode()
        yield from map(_unpacked, files)


def _unpacked(file: Content) -> bytes:
    """Returns a Swarm config's content, decompressed if it is a bind-mounted folder's archive."""
    data = file.data or b""
    if data.startswith(_GZIP):
        with suppress(zlib.error):
            return zlib.decompressobj(zlib.MAX_WBITS | 16).decompress(data, _MAX_UNPACKED_BYTES)
    return data
