"""Builds an image on this computer, and pushes it to the lab's registry."""

import base64
import hashlib
import json
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NotRequired, TypedDict

from components.base.errors import CloudletError
from components.compose.build_names import HASH_LENGTH, BuildName, tag_with
from components.compose.image_references import tag_of
from components.dynamic import (
    echo,
    show,
)
from components.dynamic.props import PREVIEW, HostProps
from components.images.registry import collect_garbage, place_of
from components.images.registry_api import RegistryApi
from components.images.registry_container import CONTAINER
from components.images.registry_place import PlaceProps, unreachable_hint
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote.ssh import Host, PhoneError, Session, UnreachableError, connect
from components.remote.tunnel import tunnel
from components.run import RunLock, shared
from components.services.activity import busy

from . import build_origin, builder
from .builder import BuildRequest, TunnelPorts

# Inputs that may contain secrets. They must not be outputs, because outputs are not secret.
_SECRET = ("args", "secrets", "logins", "hidden")
_MIN_FREE_MB = 64


class PushLock(RunLock):
    """Allows one build or cleanup at a time. A cleanup of the registry could delete layers that are
    being pushed, and one build already uses all of this computer's processors."""


class SourceProps(TypedDict):
    """A :class:`BuildSource` in Pulumi's state."""

    stack: str
    repository: str
    rebuilt: float


class StoredProps(TypedDict):
    """The inputs of a ``BuiltImage`` that are also its outputs."""

    stack: str
    service: str
    repository: str
    folder: str
    dockerfile: str
    ignore: str
    digest: str  # of the context
    target: str
    platforms: list[str]
    place: PlaceProps  # this and the next two are the registry's
    phone: HostProps
    storage: str
    # Earlier releases lack these fields of ``Context`` and ``Build``.
    former: NotRequired[list[str]]
    files: NotRequired[str]
    unreadable: NotRequired[float]
    withheld: NotRequired[list[str]]
    rebuilt: NotRequired[float]
    pull: NotRequired[bool]
    no_cache: NotRequired[bool]
    source: NotRequired[SourceProps]
    pinned: NotRequired[str]
    users: NotRequired[list[str]]


class BuildProps(StoredProps):
    """All inputs of a ``BuiltImage``, including the secret ones."""

    args: dict[str, str]
    secrets: dict[str, str]
    logins: NotRequired[dict[str, str]]
    hidden: list[str]


def rebuilt_at(props: StoredProps) -> int:
    """Returns when `update` last gave the image a fresh base; 0 if never."""
    return int(props.get("rebuilt", 0))


def existing_build(props: BuildProps, earlier: list[str]) -> dict[str, Any] | None:
    """Returns the resource's outputs if the registry already has an image of the same files, as
    after a lost Pulumi state. A rebuild would change the digest, and restart the service."""
    with open_registry(props) as (_, api):
        tag, digest = find(api, props)
    return outputs(props, tag, digest, earlier) if digest else None


def pinned_build(props: BuildProps, earlier: list[str]) -> dict[str, Any]:
    """Returns the resource's outputs for the build that an undo has pinned. Raises PhoneError."""
    image = props.get("pinned", "")
    with open_registry(props) as (_, api):
        digest = api.digest(props["repository"], image.partition("@")[2])
    if not digest:
        raise PhoneError(
            f"{props['stack']}: the registry no longer has the build of {props['service']} to "
            "which it was rolled back. Take the edit of its code back, as with `git revert`, or "
            "delete the stack's `builds` in the lock file to deploy that code again"
        )
    return outputs(props, tag_of(image), digest, earlier)


def find(api: RegistryApi, props: StoredProps) -> tuple[str, str]:
    """Returns the tag and the digest of the registry's build of these files; empty without one."""
    tags = api.tags(props["repository"])
    for context_digest in (props["digest"], *props.get("former", ())):
        tag = tag_with(hash_of(props, context_digest), tags)
        if tag and (digest := api.digest(props["repository"], tag)):
            return tag, digest
    return "", ""


def outputs(props: BuildProps, tag: str, digest: str | None, earlier: list[str]) -> dict[str, Any]:
    """Returns the outputs of a ``BuiltImage`` whose image is in the registry."""
    kept = {key: value for key, value in props.items() if key not in (*_SECRET, PREVIEW)}
    reference = f"{place_of(props['place']).images}/{props['repository']}:{tag}@{digest}"
    return {**kept, "reference": reference, "tag": tag, "earlier": earlier}


def build_and_push(props: BuildProps, earlier: list[str], remedy: str = "") -> dict[str, Any]:
    """Builds and pushes the image, and returns the resource's outputs. Deletes the tags of older
    builds from the registry, except the tags listed in ``earlier``."""
    what = f"{props['stack']}: {props['service']}"
    place = place_of(props["place"])

    def step(line: str) -> None:
        show(f"{what}: {line}")

    with busy(), shared(PushLock), open_registry(props) as (session, api):
        started = time.monotonic()
        tag = known_tag(api, props, earlier) or new_name(props).tag
        folder, dockerfile, ignore = _paths(props)
        request = BuildRequest(
            folder=folder,
            dockerfile=dockerfile,
            ignore=ignore,
            withheld=props.get("withheld", ()),
            # This computer may still have the base that `update` has replaced on another one.
            pull=props.get("pull", False) or bool(rebuilt_at(props)),
            no_cache=props.get("no_cache", False),
            target=props["target"],
            args=props["args"],
            secrets={key: base64.b64decode(data) for key, data in props["secrets"].items()},
            logins=props.get("logins", {}),
            hidden=props["hidden"],
            platforms=props["platforms"],
        )
        platforms = ", ".join(request.platforms)
        show(f"{what}: building for {platforms}")
        host = session.host
        with tunnel(host, place.push_port) as push, tunnel(host, place.cache_port) as cache:
            try:
                by = builder.find(
                    lambda file, _: api.upload(file, props["repository"], tag),
                    lambda line: echo(f"{what}: {line}"),
                )
                reference = f"{props['repository']}:{tag}"
                by.push(request, reference, TunnelPorts(push=push.port, cache=cache.port), step)
                digest = api.digest(props["repository"], tag)
            except CloudletError as error:
                refused = push.refused or cache.refused
                before = "The old version still runs. " if earlier else ""
                advice = before + (remedy or f"Correct this, then `{hint('up')}` builds it.")
                message = _explain_failure(props, host, str(error), refused, advice)
                raise PhoneError(message) from None
        delete_other_tags(session, api, props["repository"], [tag, *earlier])
    seconds = time.monotonic() - started
    echo(
        f"{what}: built for {platforms} and in the registry after {seconds:.1f} s, as "
        f"{BuildName.of_tag(tag)}"
    )
    return outputs(props, tag, digest, earlier)


def new_name(props: StoredProps) -> BuildName:
    """Returns the name that a first build of these files gets."""
    build_hash = hash_of(props, props["digest"])
    return build_origin.name(build_hash, *_paths(props), props.get("withheld", ()))


def _paths(props: StoredProps) -> tuple[Path, Path, Path | None]:
    ignore = Path(props["ignore"]).expanduser() if props["ignore"] else None
    return Path(props["folder"]).expanduser(), Path(props["dockerfile"]).expanduser(), ignore


def known_tag(api: RegistryApi, props: StoredProps, earlier: list[str]) -> str:
    """Returns the tag that these files already have, or "". With the tag of a later commit, the
    same image would restart its services."""
    return tag_with(hash_of(props, props["digest"]), [*earlier, *api.tags(props["repository"])])


def hash_of(props: StoredProps, digest: str) -> str:
    """Returns the hash in the tag of a build whose context has this digest."""
    text = json.dumps([digest, sorted(props["platforms"]), *filter(None, [rebuilt_at(props)])])
    return hashlib.sha256(text.encode()).hexdigest()[:HASH_LENGTH]


@contextmanager
def open_registry(props: StoredProps) -> Generator[tuple[Session, RegistryApi]]:
    """Connects to the registry through its phone. Raises PhoneError with advice."""
    with ExitStack() as cleanup:
        try:
            session = cleanup.enter_context(connect(Host.from_inputs(props["phone"])))
            api = RegistryApi(session, place_of(props["place"]).push_port)
            cleanup.callback(api.close)
            api.ping()
        except UnreachableError as error:
            raise UnreachableError(f"{error} {unreachable_hint(props['place']['name'])}") from None
        except PhoneError as error:
            raise PhoneError(f"{error}. `{hint('refresh up')}` repairs the registry") from None
        # A connection that idles during the build may time out, so it is reopened later.
        api.close()
        yield session, api


def delete_builds(props: StoredProps) -> None:
    """Deletes all builds of this image from the registry."""
    with shared(PushLock), open_registry(props) as (session, api):
        delete_other_tags(session, api, props["repository"], [])


def delete_other_tags(session: Session, api: RegistryApi, repository: str, tags: list[str]) -> None:
    """Deletes the repository's other builds. The caller must hold the ``PushLock``."""
    if api.keep(repository, tags):
        collect_garbage(session)


def _explain_failure(
    props: BuildProps, host: Host, error_text: str, refused: str, advice: str
) -> str:
    """Returns the error message for a failed build or push, and deletes partial uploads.

    The builder's own message does not reveal a full disk or a dead phone. ``refused`` is the SSH
    tunnel's last error. ``advice`` applies if the registry is not at fault.
    """
    message = f"stacks.{props['stack']}: services.{props['service']}.build: {error_text}"
    try:
        with connect(host) as session:
            disk_usage = session.run(f"docker exec {CONTAINER} df -Pm /var/lib/registry")
            with suppress(PhoneError):
                collect_garbage(session)
    except UnreachableError as error:
        return f"{message}\n{error} {unreachable_hint(host.name)}"
    except PhoneError as error:
        return f"{message}\n{error}"
    if refused:
        message += f"\n{refused}"
    if disk_usage.status != 0:
        return (
            f"{message}\n{host.name}: the lab's registry does not run; `{hint('refresh up')}` "
            "repairs it"
        )
    free = (disk_usage.stdout.split() or [""])[-3:][0]
    if free.isdigit() and int(free) < _MIN_FREE_MB:
        return (
            f"{message}\n"
            f"{host.name} has only {free} MB left for Docker, so its registry cannot store the "
            "image; free some space on the phone (`docker system prune`), or write a different "
            f"phone into {setting_name('cloudlet:registry')}"
        )
    return f"{message}\n{advice}"
