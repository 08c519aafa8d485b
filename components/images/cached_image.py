"""Warms the lab's registry cache with a Docker Hub image, before the phones pull it.

A pull-through cache downloads a missing image once for each concurrent request, and all phones of a
service pull at the same moment.
"""

import shlex
from collections.abc import Sequence
from contextlib import closing
from typing import TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.base.polling import Deadline, clock
from components.compose.image_references import hub_repository
from components.dynamic import Provider, echo
from components.dynamic.props import HostProps
from components.remote.ssh import Host, PhoneError, Session, connect
from components.services.activity import busy

from . import arrivals
from .architecture import choose_platforms, digests_by_platform
from .registry import Registry, place_of
from .registry_api import RegistryApi
from .registry_container import CONTAINER
from .registry_place import PlaceProps

# A slow download may take any time, as long as it makes progress.
STALL_TIMEOUT_SECONDS = 60.0
_POLL_SECONDS = 0.5
# Prints the blobs that the cache lacks, and then the cache's disk usage as a sign of progress.
_POLL_SCRIPT = r"""
cd /var/lib/registry/cache
for each; do
	[ -e "docker/registry/v2/blobs/sha256/$(printf %.2s "$each")/$each/data" ] || echo "$each"
done
du -sk .
"""


class _Props(TypedDict):
    reference: str  # with its digest
    platforms: list[str]  # of the phones
    place: PlaceProps  # this and the next two are the registry's
    phone: HostProps
    storage: str


class CachedImageProvider(Provider):
    """Pulls an image into the registry cache, and again if the registry's volume is recreated."""

    updates = ("reference", "platforms", "storage")

    def create(self, props: _Props) -> CreateResult:
        _fetch(props)
        return CreateResult(props["reference"], dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        _fetch(_news)
        return UpdateResult(dict(_news))


class CachedImage(Resource, module="cloudlet", name="CachedImage"):
    """An image in the lab's cache. If caching fails, the phones download the image directly."""

    def __init__(
        self,
        name: str,
        *,
        reference: pulumi.Input[str],
        platforms: pulumi.Input[list[str]],
        registry: Registry,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "reference": reference,
            "platforms": platforms,
            "place": registry.place.to_inputs(),
            "phone": registry.phone,
            "storage": registry.storage,
        }
        super().__init__(CachedImageProvider(), name, inputs, opts)


def _fetch(props: _Props) -> None:
    name, _, digest = props["reference"].partition("@")
    repository = hub_repository(name)
    # Phones that have the image will not ask the cache.
    if not digest or repository is None or arrivals.wait_for(name):
        return
    host, port = Host.from_inputs(props["phone"]), place_of(props["place"]).cache_port
    try:
        with busy(), connect(host) as session, closing(RegistryApi(session, port)) as api:
            blobs = _blobs(api, repository, digest, props["platforms"])
            _await_blobs(session, port, repository, blobs)
    except PhoneError as error:
        echo(f"{name} is not in the lab's cache, so each phone downloads it itself: {error}")


def _blobs(api: RegistryApi, repository: str, digest: str, platforms: Sequence[str]) -> list[str]:
    index = api.manifest(repository, digest)
    available = digests_by_platform(index)
    wanted = {available[platform] for platform in choose_platforms(platforms, available)}
    manifests = (
        [api.manifest(repository, build_digest) for build_digest in sorted(wanted)]
        if available
        else [index]
    )
    blobs = (blob for manifest in manifests for blob in (manifest["config"], *manifest["layers"]))
    return list(dict.fromkeys(blob["digest"] for blob in blobs))


def _await_blobs(session: Session, port: int, repository: str, blobs: Sequence[str]) -> None:
    """Makes the cache download the missing blobs, and waits. Raises PhoneError if it stalls."""
    missing, size = _poll_cache(session, blobs)
    for digest in missing:
        # Registry 3 drops a blob that its client does not read to the end. The phone reads it, so
        # that it does not cross the wifi again.
        url = shlex.quote(f"http://127.0.0.1:{port}/v2/{repository}/blobs/{digest}")
        session.run(f"busybox wget -q -Y off -O /dev/null {url} </dev/null >/dev/null 2>&1 &")
    stall = Deadline(STALL_TIMEOUT_SECONDS)
    while missing:
        clock.sleep(_POLL_SECONDS)
        before = (missing, size)
        missing, size = _poll_cache(session, blobs)
        if (missing, size) != before:
            stall.restart()
        elif stall.expired:
            raise PhoneError(f"no data came for {STALL_TIMEOUT_SECONDS:.0f} s")


def _poll_cache(session: Session, blobs: Sequence[str]) -> tuple[list[str], str]:
    words = " ".join(digest.removeprefix("sha256:") for digest in blobs)
    done = session.run(f"docker exec -i {CONTAINER} sh -s -- {words}", _POLL_SCRIPT)
    if done.status != 0:
        raise PhoneError(f"{session.host.name}: {done.stderr.strip() or 'no answer'}")
    *missing, size = done.stdout.splitlines()
    return [f"sha256:{digest}" for digest in missing], size
