"""Builds a service's image (``build:``) on this computer, and pushes it to the lab's registry.

It builds only if the build context, the build settings or the phones' platforms have changed.
"""

import base64
import hashlib
import json
import time
from collections.abc import Generator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NotRequired, TypedDict, cast

import pulumi
from pulumi.dynamic import (
    CheckResult,
    CreateResult,
    DiffResult,
    ReadResult,
    Resource,
    UpdateResult,
)
from pulumi.output import Unknown

from components.compose import Build
from components.dynamic import (
    Provider,
    changed_keys,
    echo,
    echo_once,
    for_saved_plan,
    reporting_phone_errors,
    show,
)
from components.dynamic.props import PREVIEW, HostProps
from components.project.errors import CloudletError
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError, Session, UnreachableError, connect
from components.remote.tunnel import tunnel
from components.run import RunLock, shared
from components.services.activity import busy

from . import builder
from .build_context import Context
from .builder import BuildRequest, TunnelPorts
from .registry import Registry, collect_garbage, place_of
from .registry_api import RegistryApi
from .registry_container import CONTAINER
from .registry_place import PlaceProps, unreachable_hint

# Inputs that may contain secrets. They must not be outputs, because outputs are not secret.
_SECRET = ("args", "secrets", "logins", "hidden")
_MIN_FREE_MB = 64
# A service that rolls back needs an earlier build, and a phone may have to pull it again.
_KEPT_BUILDS = 2


class PushLock(RunLock):
    """Allows one build or cleanup at a time. A cleanup of the registry could delete layers that are
    being pushed, and one build already uses all of this computer's processors."""


class _Stored(TypedDict):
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
    unreadable: NotRequired[float]
    withheld: NotRequired[list[str]]
    rebuilt: NotRequired[float]
    pull: NotRequired[bool]
    no_cache: NotRequired[bool]


class _Inputs(_Stored):
    args: dict[str, str]
    secrets: dict[str, str]
    logins: NotRequired[dict[str, str]]
    hidden: list[str]


class _Outputs(_Stored):
    reference: str  # with the digest of what was pushed
    tag: str
    earlier: list[str]  # the tags of earlier builds


class BuiltImageProvider(Provider):
    """Builds and pushes an image. Its inputs are the fields of :class:`BuiltImageArgs`."""

    updates = ("digest", "platforms", "repository", "storage", "place")
    identified_by = "id"

    def check(self, _olds: dict[str, Any], news: _Inputs) -> CheckResult:
        if not _olds:
            _print_plan(news)
        return CheckResult(for_saved_plan(news), [])

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        changed = changed_keys(_olds, _news, self.updates)
        if "former" not in _olds and _olds["digest"] in _news.get("former", ()):
            changed = [key for key in changed if key != "digest"]
        # The digest does not show a chmod that undoes a strict umask.
        is_opened = _news.get("unreadable", 0) < _olds.get("unreadable", 0)
        changes = is_opened or _rebuilt(_olds) != _rebuilt(_news)
        # A value that is unknown in a preview has usually not changed.
        if changes := changes or any(not isinstance(_news[key], Unknown) for key in changed):
            _print_plan(_news)
        return DiffResult(changes=changes)

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult(
            props["repository"], _existing_build(props, []) or _build_and_push(props, [])
        )

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        before = [_olds["tag"], *_olds["earlier"]][:_KEPT_BUILDS]
        # `update` has pushed its build already, and its rollback needs the very image that ran.
        found = _rebuilt(_olds) != _rebuilt(_news) and _existing_build(_news, before)
        if not found and _rebuilt(_news) < _rebuilt(_olds):
            echo(
                f"warning: {_news['stack']}: {_news['service']}: the registry has no build of "
                "these files from before the update, so the new one may keep the newer base image"
            )
        return UpdateResult(found or _build_and_push(_news, before))

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        wanted = props["reference"].rpartition("@")[2]
        exists = True
        with reporting_phone_errors(), _registry(props) as (_, api):
            exists = api.digest(props["repository"], wanted) is not None
        return ReadResult(
            id_, dict(props) if exists else {**props, "digest": "missing in the registry"}
        )

    def delete(self, _id: str, _props: _Outputs) -> None:
        with reporting_phone_errors(), shared(PushLock), _registry(_props) as (session, api):
            _delete_other_tags(session, api, _props["repository"], [])


@dataclass(frozen=True, kw_only=True)
class BuiltImageArgs:
    """The arguments of :class:`BuiltImage`. Paths are relative to the folder of ``Pulumi.yaml``.

    ``logins`` are for private registries with images that the Dockerfile uses. ``users`` are the
    services that run the image, by their names in Swarm.
    """

    stack: str
    service: str
    repository: str
    context: Context
    build: Build
    users: Sequence[str]
    args: Mapping[str, pulumi.Input[str]]
    secrets: Mapping[str, pulumi.Input[str]]
    hidden: pulumi.Input[list[str]]
    platforms: pulumi.Input[list[str]]
    registry: Registry
    logins: Mapping[str, pulumi.Input[str]] = field(default_factory=dict[str, pulumi.Input[str]])


class BuiltImage(Resource, module="cloudlet", name="BuiltImage"):
    """A built image. Phones pull its ``reference``, ``ADDRESS:5080/hello/web:…@sha256:…``."""

    reference: pulumi.Output[str]
    platforms: pulumi.Output[list[str]]

    def __init__(
        self, name: str, args: BuiltImageArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        inputs = {
            "stack": args.stack,
            "service": args.service,
            "repository": args.repository,
            "users": [*args.users],
            **_recipe(args.context, args.build),
            "args": dict(args.args),
            "secrets": dict(args.secrets),
            "logins": dict(args.logins),
            "hidden": args.hidden,
            "platforms": args.platforms,
            "place": args.registry.place.to_inputs(),
            "phone": args.registry.phone,
            "storage": args.registry.storage,
            PREVIEW: pulumi.runtime.is_dry_run(),
            "reference": None,
            "tag": None,
            "earlier": None,
        }
        super().__init__(BuiltImageProvider(), name, inputs, opts)


def _recipe(context: Context, build: Build) -> dict[str, Any]:
    return {
        "folder": str(context.folder),
        "dockerfile": str(context.dockerfile),
        "ignore": str(context.ignore or ""),
        "digest": context.digest,
        "former": [*context.former],
        "unreadable": context.unreadable,
        "withheld": [*context.withheld],
        "rebuilt": context.rebuilt,
        "target": build.target,
        "pull": build.pull,
        "no_cache": build.no_cache,
    }


def rebuild(
    saved: Mapping[str, Any], context: Context, build: Build, secret: Mapping[str, Any]
) -> str:
    """Builds the image of the outputs ``saved`` on a fresh base, for a later `up`. Returns its
    reference, or "" if the image is the same. ``secret`` has the inputs that are no outputs."""
    props = cast("_Inputs", {**saved, **_recipe(context, build), **secret})
    remedy = (
        f"Correct this and update again, or write hold: [{saved['service']}] under "
        f"stacks.{saved['stack']} to update the other services."
    )
    reference = _build_and_push(props, [saved["tag"], *saved["earlier"]], remedy)["reference"]
    with _registry(props) as (_, api):
        old, new = (
            api.image_ids(props["repository"], it.partition("@")[2])
            for it in (saved["reference"], reference)
        )
    return "" if old == new else reference


def _rebuilt(props: _Stored) -> int:
    return int(props.get("rebuilt", 0))


def _print_plan(news: Mapping[str, Any]) -> None:
    if news[PREVIEW] is False:
        return
    platforms = news["platforms"]
    if isinstance(platforms, Unknown):
        what = "the processors that its phones report at first contact"
    else:
        what = ", ".join(platforms)
    echo_once(f"{news['stack']}: would build {news['service']} for {what}")


def _existing_build(props: _Inputs, earlier: list[str]) -> dict[str, Any] | None:
    """Returns the resource's outputs if the registry already has an image of the same files, as
    after a lost Pulumi state. A rebuild would change the digest, and restart the service."""
    with _registry(props) as (_, api):
        for tag in (_tag(props, it) for it in (props["digest"], *props.get("former", ()))):
            if digest := api.digest(props["repository"], tag):
                return _outputs(props, tag, digest, earlier)
    return None


def _outputs(props: _Inputs, tag: str, digest: str | None, earlier: list[str]) -> dict[str, Any]:
    kept = {key: value for key, value in props.items() if key not in (*_SECRET, PREVIEW)}
    reference = f"{place_of(props['place']).images}/{props['repository']}:{tag}@{digest}"
    return {**kept, "reference": reference, "tag": tag, "earlier": earlier}


def _build_and_push(props: _Inputs, earlier: list[str], remedy: str = "") -> dict[str, Any]:
    """Builds and pushes the image, and returns the resource's outputs. Deletes the tags of older
    builds from the registry, except the tags listed in ``earlier``."""
    what = f"{props['stack']}: {props['service']}"
    tag = _tag(props, props["digest"])
    place = place_of(props["place"])

    def step(line: str) -> None:
        show(f"{what}: {line}")

    with busy(), shared(PushLock), _registry(props) as (session, api):
        started = time.monotonic()
        request = BuildRequest(
            folder=Path(props["folder"]).expanduser(),
            dockerfile=Path(props["dockerfile"]).expanduser(),
            ignore=Path(props["ignore"]).expanduser() if props["ignore"] else None,
            withheld=props.get("withheld", ()),
            # This computer may still have the base that `update` has replaced on another one.
            pull=props.get("pull", False) or bool(_rebuilt(props)),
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
        _delete_other_tags(session, api, props["repository"], [tag, *earlier])
    seconds = time.monotonic() - started
    echo(f"{what}: built for {platforms} and in the registry after {seconds:.1f} s")
    return _outputs(props, tag, digest, earlier)


def _tag(props: _Stored, digest: str) -> str:
    text = json.dumps([digest, sorted(props["platforms"]), *filter(None, [_rebuilt(props)])])
    return hashlib.sha256(text.encode()).hexdigest()[:12]


@contextmanager
def _registry(props: _Stored) -> Generator[tuple[Session, RegistryApi]]:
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


def _delete_other_tags(
    session: Session, api: RegistryApi, repository: str, tags: list[str]
) -> None:
    if api.keep(repository, tags):
        collect_garbage(session)


def _explain_failure(props: _Inputs, host: Host, error_text: str, refused: str, advice: str) -> str:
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
            f"{message}\n{host.name} has only {free} MB left for Docker, so its registry cannot "
            "store the image; free some space on the phone (`docker system prune`), or write a "
            "different phone into cloudlet:registry"
        )
    return f"{message}\n{advice}"
