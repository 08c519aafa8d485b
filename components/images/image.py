"""Resolves an image's tag to a digest and saves it in Pulumi's state, for the next `up` to reuse.

Services get this digest. With a tag alone, the official docker provider would report a diff and
restart every task.
"""

import json
import re
from collections.abc import Callable
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.compose.image_references import familiar
from components.dynamic import Provider, echo, echo_once
from components.dynamic.memo import cached
from components.dynamic.props import SwarmProps
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote.engine_api import Engine, EngineError, auth_headers
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.state.identities import in_swarm
from components.state.records import Records, Saved
from components.state.stacks import DeployedImage

from . import pull_errors
from .architecture import is_described, platform_name
from .registry_login import host_of

# Services with the same image share one lookup, and so get the same digest.
CACHE_SECONDS = 60.0
# A restore writes this key into the state, so that the next `up` checks the recorded digests.
RESTORED = "restored"
# Matches registry errors that ask for credentials.
_PRIVATE = re.compile(r"unauthorized|denied|authentication required|no basic auth")


class ImageNotFoundError(PhoneError):
    """Neither a registry nor the Swarm manager's Docker has the image."""


class _Inputs(SwarmProps):
    image: str
    key: str  # its place in the file
    auth: NotRequired[str]  # secret, and so no output
    running: NotRequired[str]


class _Outputs(_Inputs):
    reference: str
    platforms: list[str]


class ImageProvider(Provider):
    """Resolves an image's digest, so a missing image fails `up` before any service changes."""

    updates = ("image", RESTORED)

    def predecessors(self, olds: object, news: _Inputs, state: Callable[[], Saved], /) -> Records:
        # Otherwise a refused rename would leave a newer digest for the next `up`.
        images = in_swarm(() if olds else state(), DeployedImage, news["swarm_id"])
        return [image for image in images if image.key == news["key"]]

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult(props["image"], _running_version(props) or _resolve(props))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        if _olds["image"] != _news["image"]:
            return UpdateResult(_resolve(_news))
        recorded = _olds["reference"]
        # A digest in the compose file is the user's decision.
        if "@" in _news["image"] or not is_digest_deleted(_news, recorded, _news.get("auth", "")):
            return UpdateResult({key: value for key, value in _olds.items() if key != RESTORED})
        present = _resolve(_news)
        echo_once(
            f"warning: the registry no longer has {recorded}, which the backup recorded. cloudlet "
            f"uses the tag's current version, {present['reference']}"
        )
        return UpdateResult(present)


class Image(Resource, module="cloudlet", name="Image"):
    """A resolved image. ``reference`` is ``name:tag@sha256:…``, or has no digest for a manually
    loaded image. ``platforms`` lists names such as ``linux/arm/v7``, or is empty if unknown.

    ``auth`` is an ``X-Registry-Auth`` header, or empty. If the service named by the argument
    ``running`` already runs the image's tag, that service's digest is kept.
    """

    reference: pulumi.Output[str]
    platforms: pulumi.Output[list[str]]

    def __init__(
        self,
        name: str,
        *,
        image: pulumi.Input[str],
        key: str,
        access: Access,
        service: str = "",
        auth: pulumi.Input[str] = "",
        running: pulumi.Input[str | None] = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "image": image,
            "key": key,
            "service": service,
            "auth": auth,
            "running": running,
            **access.to_inputs(),
            "reference": None,
            "platforms": None,
        }
        super().__init__(ImageProvider(), name, inputs, opts)


def is_digest_deleted(props: SwarmProps, reference: str, auth: str) -> bool:
    """Returns whether the registry is reachable, but no longer has the digest in ``reference``."""
    tagged, _, digest = reference.partition("@")

    def look_up() -> bool:
        with manager_of(props) as manager:
            try:
                _inspect_distribution(manager, reference, auth)
            except EngineError as error:
                reason = error.reason
            else:
                return False
            if pull_errors.UNKNOWN.search(reason):
                return True
            # If a mirror lacks the digest, Docker reports only the error from Docker Hub.
            try:
                present = _inspect_distribution(manager, tagged, auth)["Descriptor"]["digest"]
            except EngineError:
                return False
            return present != digest and not pull_errors.RATE_LIMITED.search(reason)

    return bool(digest) and cached(("lost", props["swarm_id"], reference), look_up, CACHE_SECONDS)


def _inspect_distribution(manager: Engine, image: str, auth: str) -> dict[str, Any]:
    path = f"/distribution/{image}/json"
    return json.loads(manager.request("GET", path, {}, headers=auth_headers(auth)))


def _running_version(props: _Inputs) -> dict[str, Any] | None:
    """Returns the outputs of an ``Image`` with the digest that the service ``props["running"]``
    uses, or ``None`` if that service does not exist or uses a different image name or tag."""
    if not (running := props.get("running")):
        return None
    with manager_of(props) as manager:
        services = manager.get("/services", filters={"name": [running]})
    for spec in (service["Spec"] for service in services if service["Spec"]["Name"] == running):
        reference: str = spec["TaskTemplate"]["ContainerSpec"]["Image"]
        if familiar(reference.partition("@")[0]) == familiar(props["image"]):
            outputs = _resolve({**props, "image": reference})
            return {**outputs, "image": props["image"], "reference": reference}
    return None


def _resolve(props: _Inputs) -> dict[str, Any]:
    tagged = familiar(props["image"])
    kept = {key: value for key, value in props.items() if key != "auth"}
    try:
        resolved = cached(
            ("image", props["swarm_id"], tagged),
            lambda: _look_up_digest(props, tagged),
            CACHE_SECONDS,
        )
    except ImageNotFoundError as error:
        raise PhoneError(f"{props['key']}: {error}") from None
    return {**kept, **resolved}


def _look_up_digest(props: _Inputs, tagged: str) -> dict[str, Any]:
    pinned = "@" in tagged
    auth = props.get("auth", "")
    with manager_of(props) as manager:
        try:
            answer = _inspect_distribution(manager, tagged, auth)
        except EngineError as error:
            loaded = _local_platforms(manager, tagged)
            if not pinned and not loaded:
                message = _not_found_message(
                    tagged, manager.phone, error.reason, has_login=bool(auth)
                )
                raise ImageNotFoundError(message) from None
            if not pinned:
                echo(
                    f"{tagged}: {_deduplicate(error.reason)}; cloudlet uses the image that "
                    "somebody loaded onto the phones"
                )
            return {"reference": tagged, "platforms": loaded}
    digest = answer["Descriptor"]["digest"]
    builds: list[dict[str, Any]] = answer.get("Platforms") or []
    return {
        "reference": tagged if pinned else f"{tagged}@{digest}",
        "platforms": [platform_name(build) for build in builds if is_described(build)],
    }


def _not_found_message(tagged: str, phone: str, reason: str, *, has_login: bool) -> str:
    unknown = pull_errors.UNKNOWN.search(reason)
    what = f"there is no {tagged}" if unknown else f"{phone} cannot pull {tagged}"
    if advice := pull_errors.advice(reason):
        return f"{what} ({_deduplicate(reason)})\n{advice}"
    advice = (
        f"if both are right, `{hint('shell', phone=phone, cmd=f'docker pull {tagged}')}` shows "
        "the problem"
    )
    if _PRIVATE.search(reason):
        host = host_of(tagged)
        advice = (
            f"if both are right, correct the login for {host} under "
            f"{setting_name('cloudlet:logins')}"
            if has_login
            else (
                "if both are right, the image is private: write a login under "
                f"{setting_name('cloudlet:logins')}, as in "
                f"{{{host}: {{username: me, password: …}}}}"
            )
        )
    return f"{what} ({_deduplicate(reason)})\nCorrect the name or the tag; {advice}"


def _deduplicate(reason: str) -> str:
    """Puts an error on one line, without repeats like ``manifest unknown: manifest unknown``."""
    parts = " ".join(reason.split()).split(": ")
    return ": ".join(dict.fromkeys(parts))


def _local_platforms(manager: Engine, image: str) -> list[str]:
    try:
        details = manager.get(f"/images/{image}/json")
    except EngineError:
        return []
    return [
        platform_name({key.lower(): details.get(key) for key in ("Os", "Architecture", "Variant")})
    ]
