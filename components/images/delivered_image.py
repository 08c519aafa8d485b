"""Downloads an image of another registry than Docker Hub once, for all phones that run a service.

Docker uses the lab's cache for Docker Hub only. So this computer downloads the image, puts it into
the lab's registry, and the phones pull it there before the service starts. The service keeps the
image's own name and digest: when Docker pulls by that name, it finds every layer on the phone. If
the lab's registry is off, the phones download the image themselves.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Collection, Generator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.compose.image_names import registry_of, untagged
from components.dynamic import Provider, echo, echo_once
from components.remote.engine_api import EngineError, engine
from components.remote.ssh import Host, PhoneError, connect
from components.services.activity import at_work

from . import arrivals, manifests, registry_login
from .manifests import Manifest, for_platforms
from .registry import ONE_AT_A_TIME, PULL_SECONDS, Registry, place_of, pull, sweep
from .registry_api import RegistryApi
from .upstream import RefusedError, Upstream, places

PARALLEL = 16
Phone = Mapping[str, Any]


class DeliveredImageProvider(Provider):
    """Inputs ``reference`` (with its digest), ``phones`` (hosts' properties, each with its
    ``platform``), ``names`` (of those), ``mirror`` (the lab's, or empty), ``auth`` (the login of
    the image's registry, secret), and of the lab's registry ``place`` and ``phone``."""

    updates = ("reference", "names")

    def create(self, props: dict[str, Any]) -> CreateResult:
        _deliver(props)
        return CreateResult(props["reference"], _kept(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        _deliver(_news)
        return UpdateResult(_kept(_news))


def _kept(props: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in props.items() if key != "auth"}


class DeliveredImage(Resource, module="cloudlet", name="DeliveredImage"):
    """Done when the phones have the image, or will download it themselves.

    ``auth`` is the text of a :func:`registry_login.header`, or empty.
    """

    def __init__(
        self,
        name: str,
        *,
        reference: pulumi.Input[str],
        phones: pulumi.Input[list[dict[str, Any]]],
        registry: Registry,
        auth: pulumi.Input[str] = "",
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        names = pulumi.Output.from_input(phones).apply(
            lambda known: sorted(phone["name"] for phone in known)
        )
        super().__init__(
            DeliveredImageProvider(),
            name,
            {
                "reference": reference,
                "phones": phones,
                "names": names,
                "mirror": registry.mirror,
                "auth": auth,
                "place": registry.place.to_inputs(),
                "phone": registry.phone,
            },
            opts,
        )


def _deliver(props: Mapping[str, Any]) -> None:
    """Brings the image to the phones that lack it.

    A failure is printed and is no error: the phones then download the image themselves.
    """
    name, _, digest = props["reference"].partition("@")
    if not digest or arrivals.wait_for(name):
        return
    started = time.monotonic()
    wanted, copy = f"{untagged(name)}@{digest}", _repository(name)
    here = f"{place_of(props['place']).images}/{copy}"
    with at_work(), ThreadPoolExecutor(PARALLEL) as pool:
        left = _lacking(pool, props["phones"], [wanted] * len(props["phones"]))
        # A single phone downloads the image only once anyway.
        if len(left) < 2:
            return
        try:
            where = next(places(untagged(name), props["mirror"] or None))
            source = Upstream(*where, login=registry_login.read(props.get("auth", "")))
            made = for_platforms(
                source, manifests.read(source, digest), {phone["platform"] for phone in left}
            )
            with ONE_AT_A_TIME:
                able = [phone for phone in left if phone["platform"] in made]
                theirs = [f"{here}@{made[phone['platform']].digest}" for phone in able]
                # Another service of this run may have brought the same image.
                left = _lacking(pool, able, theirs)
                if len(left) < 2:
                    return
                theirs = [made[phone["platform"]].digest for phone in left]
                with _copied(props, source, copy, set(made.values())):
                    pulls = pool.map(_pull, left, [here] * len(left), theirs)
                    for problem in filter(None, pulls):
                        echo(f"{problem}; it downloads {name} itself")
        except (PhoneError, RefusedError) as error:
            echo(f"{name} is not in the lab's registry, so each phone downloads it itself: {error}")
            return
    echo(f"{name}: downloaded once for {len(left)} phones, {time.monotonic() - started:.1f} s")


def _lacking(
    pool: ThreadPoolExecutor, phones: Sequence[Phone], images: Sequence[str]
) -> list[Phone]:
    """The phones that answer and do not have their image."""
    lacks = pool.map(_lacks, phones, images)
    return [phone for phone, it in zip(phones, lacks, strict=True) if it]


def _lacks(phone: Phone, image: str) -> bool:
    try:
        with engine(Host.from_inputs(phone)) as client:
            client.get(f"/images/{image}/json")
    except EngineError as error:
        return error.status == 404
    except PhoneError as error:
        echo_once(str(error))
    return False


@contextmanager
def _copied(
    props: Mapping[str, Any], source: Upstream, repository: str, made: Collection[Manifest]
) -> Generator[None]:
    """Keeps these builds in the lab's registry during the block. After that the phones have them,
    and the registry must not fill up."""
    with connect(Host.from_inputs(props["phone"])) as session:
        api = RegistryApi(session, place_of(props["place"]).push_port)
        try:
            for build in made:
                _copy_blobs(source, api, repository, build.document)
                api.put_manifest(repository, build.digest, build.body, build.kind)
            yield
        finally:
            with suppress(PhoneError):
                for build in made:
                    api.remove(repository, build.digest)
                api.close()
                sweep(session)


def _copy_blobs(
    source: Upstream, api: RegistryApi, repository: str, manifest: Mapping[str, Any]
) -> None:
    for blob in (manifest["config"], *manifest["layers"]):
        if not api.has(repository, blob["digest"]):
            with tempfile.TemporaryFile() as file:
                # An idle connection may be closed by the time we need it again.
                api.close()
                source.download(blob["digest"], file)
                file.seek(0)
                api.put_blob(repository, blob["digest"], blob["size"], file)


def _pull(phone: Phone, image: str, digest: str) -> str:
    """Makes the phone pull its build from the lab's registry. Returns the reason if it fails, or an
    empty text."""
    try:
        with engine(Host.from_inputs(phone), PULL_SECONDS) as client:
            reason = pull(client, image, digest)
    except PhoneError as error:
        return str(error)
    return reason and f"{phone['name']}: {reason}"


def _repository(image: str) -> str:
    """The image's name in the lab's registry, ``from/ghcr.io/shop/web``, which no built image
    has."""
    host = registry_of(image)
    return f"from/{host.replace(':', '-').lower()}{untagged(image).removeprefix(host)}"
