"""Removes earlier builds of an image from the phones, which would keep them forever."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from components.remote.engine_api import Engine, EngineError, engine
from components.remote.ssh import Host, PhoneError

Phone = Mapping[str, Any]

_PARALLEL = 16


def remove_old_builds(phones: Sequence[Phone], names: Collection[str]) -> None:
    """Removes all images called ``names`` (repositories with their registry) that no container
    uses.

    Phones that do not answer are skipped; the next build tries them again.
    """
    with ThreadPoolExecutor(_PARALLEL) as pool:
        for phone in phones:
            pool.submit(_free, phone, names)


def _free(phone: Phone, names: Collection[str]) -> None:
    with suppress(PhoneError), engine(Host.from_inputs(phone)) as client:
        images: list[dict[str, Any]] = client.get("/images/json")
        for image in images:
            references: list[str] = image.get("RepoDigests") or []
            for reference in references:
                if reference.partition("@")[0] in names:
                    _remove(client, reference)


def _remove(client: Engine, reference: str) -> None:
    # Docker refuses to delete an image that a container uses.
    with suppress(EngineError):
        client.delete(f"/images/{reference}")
