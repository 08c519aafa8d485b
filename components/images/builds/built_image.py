"""The Pulumi resource for an image that cloudlet builds (``build:``).

It builds only if the build context, the build settings or the phones' platforms have changed.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, cast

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
from components.compose.build_names import commit_name
from components.compose.image_references import tag_of
from components.dynamic import (
    Provider,
    changed_keys,
    echo,
    echo_once,
    for_saved_plan,
    plan_words,
    reporting_phone_errors,
    targeting,
)
from components.dynamic.props import PREVIEW
from components.images.registry import Registry
from components.project import run_options
from components.project.plan_data import PLANNED_TAG
from components.pulumi_compat import recorded_inputs
from components.remote.ssh import PhoneError
from components.state.stacks import DeployedService

from . import build_changes, file_list, promoting
from .build_changes import BuildOutputs, Obtain, Pin, is_opened, last_files
from .build_context import Context
from .pushing import (
    BuildProps,
    build_and_push,
    delete_builds,
    existing_build,
    new_name,
    open_registry,
    pinned_build,
    rebuilt_at,
)


class BuiltImageProvider(Provider):
    """Builds and pushes an image. Its inputs are the fields of :class:`BuiltImageArgs`."""

    updates = ("digest", "platforms", "repository", "storage", "place")
    identified_by = "id"

    def check(self, _olds: dict[str, Any], news: BuildProps) -> CheckResult:
        if not _olds:
            _print_plan(news)
        inputs = for_saved_plan(news)
        # A preview's copy of a commit is no git repository.
        is_named = plan_words.is_for_plan() and not run_options.current().copy_root
        if pinned := is_named and news.get("pinned"):
            inputs[PLANNED_TAG] = tag_of(pinned)
        elif is_named and (known := _with_platforms(news, _olds)):
            inputs[PLANNED_TAG] = new_name(promoting.as_source(known)).tag
        return CheckResult(inputs, [])

    def diff(self, _id: str, _olds: BuildOutputs, _news: BuildProps) -> DiffResult:
        if _olds.get("pinned") or _news.get("pinned"):
            changed = changed_keys(_olds, _news, ("pinned", "repository", "storage", "place"))
            return DiffResult(changes=any(not isinstance(_news.get(k), Unknown) for k in changed))
        changed = changed_keys(_olds, _news, self.updates)
        if "former" not in _olds and _olds["digest"] in _news.get("former", ()):
            changed = [key for key in changed if key != "digest"]
        changes = is_opened(_olds, _news) or rebuilt_at(_olds) != rebuilt_at(_news)
        # A value that is unknown in a preview has usually not changed.
        if changes := changes or any(not isinstance(_news[key], Unknown) for key in changed):
            _print_plan(_news, last_files(_olds, recorded_inputs()))
        return DiffResult(changes=changes)

    def create(self, props: BuildProps) -> CreateResult:
        if props.get("pinned"):
            return CreateResult(props["repository"], pinned_build(props, []))
        return CreateResult(
            props["repository"], existing_build(props, []) or _obtain(props, [], is_release=False)
        )

    def update(self, _id: str, _olds: BuildOutputs, _news: BuildProps) -> UpdateResult:
        match build_changes.decide(_olds, _news, recorded_inputs(), _deployed_tags(_olds)):
            case Pin() as action:
                outputs = pinned_build(_news, action.earlier)
            case Obtain() as action:
                outputs = _reuse_or_obtain(_news, action)
        return UpdateResult({**outputs, **action.records})

    def read(self, id_: str, props: BuildOutputs) -> ReadResult:
        wanted = props["reference"].rpartition("@")[2]
        exists = True
        with reporting_phone_errors(), open_registry(props) as (_, api):
            exists = api.digest(props["repository"], wanted) is not None
        return ReadResult(
            id_, dict(props) if exists else {**props, "digest": "missing in the registry"}
        )

    def delete(self, _id: str, _props: BuildOutputs) -> None:
        with reporting_phone_errors():
            delete_builds(_props)


def _reuse_or_obtain(props: BuildProps, action: Obtain) -> dict[str, Any]:
    if action.reusable and (existing := existing_build(action.reusable, action.earlier)):
        return existing
    if action.wants_older_base:
        echo(
            f"warning: {props['stack']}: {props['service']}: the registry has no build of "
            "these files from before the update, so the new one may keep the newer base image"
        )
    return _obtain(props, action.earlier, is_release=action.is_release)


def _obtain(props: BuildProps, earlier: list[str], *, is_release: bool) -> dict[str, Any]:
    """Builds or promotes the image. Only new files for a deployed stack must have been tested: a
    first deployment, a new registry or a new processor cannot wait for the other stack."""
    if "source" in props:
        # A build that this stack has had before needs no further test.
        own = existing_build(props, earlier)
        if outputs := promoting.promote(props, earlier, is_release=is_release and not own) or own:
            return outputs
        if is_release:
            raise PhoneError(promoting.refusal(props))
        echo(f"warning: {promoting.lack(props)}, so {props['stack']} builds them itself")
    return build_and_push(props, earlier)


def _deployed_tags(olds: BuildOutputs) -> set[str]:
    users = olds.get("users", ())
    services = DeployedService.all(targeting.state())
    return {tag_of(one.image) for one in services if one.name in users and one.image}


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
    logins: Mapping[str, pulumi.Input[str]] = frozendict()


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
            **({"pinned": args.context.pinned} if args.context.pinned else {}),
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
        "files": context.files,
        "unreadable": context.unreadable,
        "withheld": [*context.withheld],
        "rebuilt": context.rebuilt,
        "target": build.target,
        "pull": build.pull,
        "no_cache": build.no_cache,
        **({"source": asdict(context.source)} if context.source else {}),
    }


def rebuild(
    saved: Mapping[str, Any], context: Context, build: Build, secret: Mapping[str, Any]
) -> str:
    """Builds the image of the outputs ``saved`` on a fresh base, for a later `up`. Returns its
    reference, or "" if the image is the same. ``secret`` has the inputs that are no outputs."""
    props = cast("BuildProps", {**saved, **_recipe(context, build), **secret})
    remedy = (
        f"Correct this and update again, or write hold: [{saved['service']}] under "
        f"stacks.{saved['stack']} to update the other services."
    )
    earlier = [saved["tag"], *saved["earlier"]]
    if context.source is None:
        reference = build_and_push(props, earlier, remedy)["reference"]
    elif promoted := promoting.promote(props, earlier):
        reference = promoted["reference"]
    else:
        name = f"{saved['stack']}_{saved['service']}"
        echo(f"warning: {name} keeps its base image, because {promoting.lack(props)}")
        return ""
    with open_registry(props) as (_, api):
        old, new = (
            api.image_ids(props["repository"], image.partition("@")[2])
            for image in (saved["reference"], reference)
        )
    return "" if old == new else reference


def _with_platforms(news: BuildProps, olds: Mapping[str, Any]) -> BuildProps | None:
    """Returns the inputs with the last platforms, if a preview does not know the new ones."""
    known = (side["platforms"] for side in (news, olds) if isinstance(side.get("platforms"), list))
    return {**news, "platforms": platforms} if (platforms := next(known, None)) else None


def _print_plan(news: Mapping[str, Any], files_before: str = "") -> None:
    if news[PREVIEW] is False:
        return
    platforms = news["platforms"]
    if isinstance(platforms, Unknown):
        what = "the processors that its phones report at first contact"
    else:
        what = ", ".join(platforms)
    line = f"{news['stack']}: would build {news['service']} for {what}"
    if source := news.get("source"):
        line = f"{news['stack']}: would promote {news['service']} from {source['stack']}"
    # cloudlet's own plan has these facts in the rows of the services.
    if not plan_words.is_for_plan():
        name = new_name(cast("BuildProps", {**news, "platforms": []}))
        if name.commit and not source:
            line += f", from {commit_name(name.commit, has_edits=name.has_edits)}"
        if changed := file_list.changes(files_before, news.get("files", "")):
            line += f"; changed since its last build: {changed}"
    echo_once(line)
