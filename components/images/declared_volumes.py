"""Asks registries for the paths that images declare with ``VOLUME``."""

import hashlib
import json
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import Lock

from components.base import atomic_file
from components.compose.image_references import familiar, registry_of, untagged
from components.project import ignored_folders

from .upstream import HUB, NoResponseError, RefusedError, Upstream, endpoints
from .versions.image_facts import configuration

_TIMEOUT_SECONDS = 10.0


class DeclaredVolumes:
    """Looks up images, and keeps the answers in the folder ``cache``, because Docker Hub counts
    each manifest as a pull. ``login`` returns the credentials for an image's registry."""

    def __init__(
        self, cache: Path, mirror: str | None, login: Callable[[str], tuple[str, str] | None]
    ) -> None:
        self._cache, self._mirror, self._login = cache, mirror, login
        self._unreachable: set[str] = set()
        self._mutex = Lock()

    def cached(self, image: str) -> list[str] | None:
        """Returns the last answer for the image, without any request."""
        try:
            return [str(path) for path in json.loads(self._file(image).read_bytes())]
        except OSError, TypeError, ValueError:
            return None

    def query(self, image: str) -> list[str] | None:
        """Returns the image's paths; ``None`` if no registry answers, or ever has."""
        tagged, _, digest = familiar(image).partition("@")
        if digest and (cached_paths := self.cached(image)) is not None:
            return cached_paths
        name = untagged(tagged)
        for base, repository in endpoints(name, self._mirror):
            if base in self._unreachable:
                continue
            # A mirror must not get the password for Docker Hub.
            login = self._login(image) if base == HUB or registry_of(name) else None
            source = Upstream(base, repository, login, _TIMEOUT_SECONDS)
            try:
                return self._store(
                    image, self._fetch(source, name, tagged[len(name) + 1 :], digest)
                )
            except NoResponseError:
                self._unreachable.add(base)
            except RefusedError:
                continue
        return self.cached(image)

    def _fetch(self, source: Upstream, name: str, tag: str, digest: str) -> list[str]:
        digest = digest or source.digest(tag)
        if digest and (cached_paths := self.cached(f"{name}@{digest}")) is not None:
            return cached_paths
        image = configuration(source, digest or tag)
        paths: list[str] = (
            sorted(image["config"].get("Volumes") or ()) if image.get("config") else []
        )
        return self._store(f"{name}@{digest}", paths) if digest else paths

    def _store(self, image: str, paths: list[str]) -> list[str]:
        with self._mutex, suppress(OSError):
            ignored_folders.make_generated(self._cache)
            atomic_file.write(self._file(image), json.dumps(paths))
        return paths

    def _file(self, image: str) -> Path:
        key = image.partition("@")[2] or familiar(image)
        return self._cache / hashlib.sha256(key.encode()).hexdigest()[:32]
