"""Checks that the image digests in the lock file still exist, before a stack changes.

Swarm would accept a deleted digest, and its tasks would fail for minutes with "No such image".
"""

from collections.abc import Sequence
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.base.errors import CloudletError
from components.dynamic import Provider, echo_once
from components.dynamic.props import HostProps, SwarmProps
from components.images.image import RESTORED, is_digest_deleted
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.parallel import REGISTRY_LIMIT, map_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import Access


class _Inputs(SwarmProps):
    images: list[str]  # with their digests; the only output
    logins: list[str]  # one for each image (secret)
    phones: list[HostProps]


class LockedImagesProvider(Provider):
    """Checks that pinned digests exist: on create, on a change, and after a backup is restored."""

    updates = ("images", RESTORED)

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult("locked-images", _check_images(props))

    def update(self, _id: str, _olds: object, _news: _Inputs) -> UpdateResult:
        return UpdateResult(_check_images(_news))


class LockedImages(Resource, module="cloudlet", name="LockedImages"):
    """Fails `up` if a pinned image is gone from its registry and all phones. A preview skips it."""

    def __init__(
        self,
        name: str,
        *,
        images: Sequence[pulumi.Input[str]],
        logins: Sequence[pulumi.Input[str]],
        phones: Sequence[pulumi.Input[dict[str, Any]]],
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {"images": list(images), "logins": list(logins), "phones": list(phones)}
        super().__init__(LockedImagesProvider(), name, {**inputs, **access.to_inputs()}, opts)


def _check_images(props: _Inputs) -> dict[str, Any]:
    images = zip(props["images"], props["logins"], strict=True)
    lines = map_all(
        lambda image_and_login: _problem(props, *image_and_login), images, REGISTRY_LIMIT
    )
    if any(lines):
        raise CloudletError("\n".join(filter(None, lines)))
    return {"images": props["images"]}


def _problem(props: _Inputs, reference: str, login: str) -> str:
    if not is_digest_deleted(props, reference, login):
        return ""
    lost = f"lock: the registry no longer has {reference}"
    remedy = f"run `{hint('lock')}` to record the tag's current version, then `{hint('up')}`"
    if not any(_has_image(Host.from_inputs(phone), reference) for phone in props["phones"]):
        return f"{lost}; {remedy}"
    echo_once(f"warning: {lost}, so it runs only on phones that have it already; {remedy}")
    return ""


def _has_image(host: Host, reference: str) -> bool:
    try:
        with engine(host) as client:
            client.get(f"/images/{reference}/json")
    except PhoneError:
        return False
    return True
