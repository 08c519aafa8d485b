"""Sends image archives from this computer to one phone's Docker, one after another."""

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from components.remote.engine_api import Engine, EngineError, auth_headers, engine
from components.remote.ssh import Host, PhoneError, connect

from . import image_archive, image_cleanup
from .architecture import platform_of
from .manifests import Manifest
from .shared_download import BrokenDownloadError, SharedDownload
from .upstream import parsed

# After this long without progress, the transfer fails and the phone pulls the image directly.
STALL_TIMEOUT_SECONDS = 120.0


@dataclass(frozen=True, kw_only=True)
class PlatformImage:
    """An image for one platform. ``top`` is the digest of its multi-platform index."""

    top: str
    manifest: Manifest
    config: bytes

    @property
    def layers(self) -> list[Mapping[str, Any]]:
        return self.manifest.document["layers"]

    @property
    def chains(self) -> list[tuple[str, ...]]:
        """Returns each layer's chain (its id and those below it), by which Docker identifies it."""
        return _chains(parsed(self.config)["rootfs"]["diff_ids"])

    @property
    def names(self) -> set[str]:
        """The digests by which Docker may identify the image, depending on its image store."""
        return {self.top, self.manifest.digest, self.manifest.document["config"]["digest"]}


class Receiver:
    """One phone's queue of images to send. A layer that is already queued is not sent again."""

    def __init__(self, host: Host) -> None:
        self.name = host.name
        self.platform = ""
        self._host = host
        self._images: set[str] = set()
        self._layers: set[tuple[str, ...]] = set()
        self._queue = ThreadPoolExecutor(1)
        self._due = self._received = 0

    def read_inventory(self) -> bool:
        """Reads the phone's platform, images and layers. Returns false if it is unreachable."""
        try:
            with engine(self._host, STALL_TIMEOUT_SECONDS) as client:
                self.platform = platform_of(client.get("/info")["Architecture"])
                for image in client.get("/images/json"):
                    known: list[str] = image.get("RepoDigests") or []
                    self._images |= {
                        image["Id"],
                        *(reference.rpartition("@")[2] for reference in known),
                    }
                    details = client.get(f"/images/{image['Id']}/json")
                    self._layers |= {*_chains(details["RootFS"].get("Layers") or [])}
        except PhoneError:
            return False
        return True

    def has(self, build: PlatformImage) -> bool:
        return bool(build.names & self._images)

    def lacks(self, build: PlatformImage) -> list[Mapping[str, Any]]:
        pairs = zip(build.layers, build.chains, strict=True)
        return [layer for layer, chain in pairs if chain not in self._layers]

    def claim(self, build: PlatformImage) -> None:
        """Marks the image on the phone as managed by cloudlet, before it arrives."""
        names = (f"{name}={build.top}" for name in build.names)
        self._queue.submit(image_cleanup.run, self._host, "claim", "", *names)

    def enqueue(self, build: PlatformImage, downloads: Mapping[str, SharedDownload]) -> Future[str]:
        """Queues the image for sending. The future's result is an error message, or empty."""
        layers = self.lacks(build)
        self._layers |= {*build.chains}
        self._images |= build.names
        size = image_archive.size(build.manifest, build.config, layers)
        self._due += size
        archive = image_archive.content(
            build.manifest, build.config, layers, lambda digest: downloads[digest].read()
        )
        return self._queue.submit(self._load, archive, size)

    def pull(self, reference: str, login: str) -> None:
        """Makes the phone pull an image directly. If that fails, Swarm's task pulls it again."""

        def pull() -> None:
            with suppress(PhoneError), engine(self._host, STALL_TIMEOUT_SECONDS) as client:
                query = {"fromImage": reference}
                client.request("POST", "/images/create", query, headers=auth_headers(login))

        self._queue.submit(pull)

    @property
    def progress(self) -> float:
        return self._received / self._due if self._due else 1.0

    def close(self) -> None:
        self._queue.shutdown()

    def _load(self, archive: Iterator[bytes], size: int) -> str:
        try:
            # Requests over the same login would wait behind the archive.
            with connect(self._host) as session:
                return Engine(session, STALL_TIMEOUT_SECONDS).load(self._count_bytes(archive), size)
        except BrokenDownloadError:
            return "the download ended too early"
        except EngineError as error:
            return error.reason
        except PhoneError as error:
            return str(error)

    def _count_bytes(self, archive: Iterator[bytes]) -> Iterator[bytes]:
        for data in archive:
            yield data
            self._received += len(data)


def _chains(layers: Sequence[str]) -> list[tuple[str, ...]]:
    return [tuple(layers[: number + 1]) for number in range(len(layers))]
