"""Downloads each image to this computer once, and streams it to many phones.

This saves the lab's internet bandwidth. Images are sent in the order of their services, so the
first services can start before the last image has arrived.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

from components.compose.image_references import untagged
from components.dynamic import echo, show

from . import arrivals, manifests, registry_login
from .receiver import PlatformImage, Receiver
from .shared_download import SharedDownload
from .upstream import NoResponseError, RefusedError, Upstream, endpoints
from .wanted import ImageTransfer

_MEGABYTE = 1_000_000
# The phones may reach a registry that this computer does not reach.
_LOOKUP_TIMEOUT_SECONDS = 5.0
# An image up to this size is downloaded before it is sent. If that shows that all phones together
# can pull it within _QUICK_SECONDS, they pull it directly, which is less work.
_SMALL = 20 * _MEGABYTE
_QUICK_SECONDS = 3.0


def send(images: Sequence[ImageTransfer], receivers: Mapping[str, Receiver], mirror: str) -> None:
    """Sends the images to the phones, and waits until they have arrived.

    A failed transfer raises no error, because the phones then pull the image themselves. The
    registry ``mirror``, if set, is tried before Docker Hub.
    """
    if not images:
        return
    with ThreadPoolExecutor(max(len(images), len(receivers))) as pool:
        results = pool.map(Receiver.read_inventory, receivers.values())
        reachable = {name for name, answers in zip(receivers, results, strict=True) if answers}
        sender = _Sender(pool=pool, mirror=mirror)
        for wanted in images:
            if sender.is_worthwhile:
                sender.send(
                    wanted, [receivers[name] for name in wanted.phones if name in reachable]
                )
            else:
                arrivals.resolve(wanted.image, is_there=False)


@dataclass(kw_only=True)
class _Sender:
    """Sends images to the phones. Skips registries that were unreachable, to avoid timeouts."""

    pool: ThreadPoolExecutor
    mirror: str
    is_worthwhile: bool = True
    unreachable: set[str] = field(default_factory=set[str])

    def send(self, wanted: ImageTransfer, phones: Sequence[Receiver]) -> None:
        """Downloads one image and queues it for the phones, without waiting for them."""
        started = time.monotonic()
        try:
            source, builds = self._find(wanted, {phone.platform for phone in phones})
        except RefusedError:
            # If the phones cannot pull it either, the rollout prints the reason.
            arrivals.resolve(wanted.image, is_there=False)
            return
        able = [phone for phone in phones if phone.platform in builds]
        lacking = [phone for phone in able if not phone.has(builds[phone.platform])]
        enough_have_it = len(able) - len(lacking) >= wanted.tasks
        # For a single phone, a download through this computer saves nothing.
        if enough_have_it or len(lacking) < 2:
            arrivals.resolve(wanted.image, is_there=not lacking)
            return

        layers = _claim_layers(lacking, builds)
        size = sum(layers.values())
        downloads = {digest: SharedDownload() for digest in layers}
        show(f"{wanted.image}: downloading {size / _MEGABYTE:.0f} MB for {len(lacking)} phones")

        def start_transfers() -> None:
            jobs = {
                phone.name: phone.enqueue(builds[phone.platform], downloads) for phone in lacking
            }
            self.pool.submit(_await_transfers, wanted.image, jobs, downloads, started)

        if size > _SMALL:
            # The phones receive a large image while it is still downloading.
            start_transfers()
            _download(wanted.image, source, downloads, layers)
            # If the wifi is the slow part, phones that will not run an image should not get it.
            slowest = min(phone.progress for phone in lacking)
            self.is_worthwhile = wanted.tasks >= len(able) or slowest * wanted.tasks >= 1
            return
        seconds = _download(wanted.image, source, downloads, layers)
        if seconds * len(lacking) < _QUICK_SECONDS:
            _close(downloads)
            _pull_directly(wanted, lacking, builds)
        else:
            start_transfers()

    def _find(
        self, wanted: ImageTransfer, platforms: Collection[str]
    ) -> tuple[Upstream, dict[str, PlatformImage]]:
        """Returns a registry that has the image, and the image's build for each supported platform.
        Raises RefusedError if there is none."""
        name, _, digest = wanted.image.partition("@")
        login = registry_login.read(wanted.login)
        refused = RefusedError("does not answer")
        for base, repository in endpoints(untagged(name), self.mirror or None):
            if base in self.unreachable:
                continue
            quick = Upstream(base, repository, login, _LOOKUP_TIMEOUT_SECONDS)
            try:
                builds = _builds(quick, digest or name.rpartition(":")[2], platforms)
            except RefusedError as error:
                refused = error
                if isinstance(error, NoResponseError):
                    self.unreachable.add(base)
            else:
                return Upstream(base, repository, login), builds
        raise refused


def _builds(
    source: Upstream, reference: str, platforms: Collection[str]
) -> dict[str, PlatformImage]:
    top = manifests.read(source, reference)
    chosen = manifests.for_platforms(source, top, platforms)
    builds = {
        manifest.digest: PlatformImage(
            top=top.digest,
            manifest=manifest,
            config=source.get(f"blobs/{manifest.document['config']['digest']}")[1],
        )
        for manifest in chosen.values()
    }
    return {platform: builds[manifest.digest] for platform, manifest in chosen.items()}


def _claim_layers(
    phones: Sequence[Receiver], builds: Mapping[str, PlatformImage]
) -> dict[str, int]:
    """Claims each phone's build of an image. Returns the missing layers' sizes by digest."""
    for phone in phones:
        phone.claim(builds[phone.platform])
    return {
        layer["digest"]: layer["size"]
        for phone in phones
        for layer in phone.lacks(builds[phone.platform])
    }


def _pull_directly(
    wanted: ImageTransfer, phones: Sequence[Receiver], builds: Mapping[str, PlatformImage]
) -> None:
    repository = untagged(wanted.image.partition("@")[0])
    for phone in phones:
        phone.pull(f"{repository}@{builds[phone.platform].top}", wanted.login)
    arrivals.resolve(wanted.image, is_there=False)


def _download(
    image: str, source: Upstream, downloads: Mapping[str, SharedDownload], sizes: Mapping[str, int]
) -> float:
    """Downloads the layers, checks their ``sizes``, and returns the duration in seconds."""
    started = time.monotonic()
    try:
        for digest, download in downloads.items():
            source.download(digest, download)
            # Python's HTTP client reports no error if the connection ends early.
            if download.size != sizes[digest]:
                raise RefusedError(f"a layer has {download.size} instead of {sizes[digest]} bytes")
            download.end(is_whole=True)
    except RefusedError as error:
        echo(f"{image}: {error}")
    finally:
        for download in downloads.values():
            download.end(is_whole=False)
    return time.monotonic() - started


def _close(downloads: Mapping[str, SharedDownload]) -> None:
    for download in downloads.values():
        download.close()


def _await_transfers(
    image: str,
    jobs: Mapping[str, Future[str]],
    downloads: Mapping[str, SharedDownload],
    started: float,
) -> None:
    problems = {name: job.result() for name, job in jobs.items()}
    _close(downloads)
    arrivals.resolve(image, is_there=not any(problems.values()))
    for name, problem in problems.items():
        if problem:
            echo(f"{name}: {problem}; it downloads {image} itself")
    good = sum(not problem for problem in problems.values())
    if good:
        echo(f"{image}: downloaded once for {good} phones, {time.monotonic() - started:.1f} s")
