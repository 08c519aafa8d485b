"""Gives a stack with ``buildsFrom`` the very image that another stack has built of the same files.

The image is copied into the stack's own repository, so it outlives the other stack's builds.
"""

from dataclasses import replace
from typing import Any

from components.compose.build_names import BuildName
from components.dynamic import echo, targeting
from components.project.hints import hint
from components.remote.ssh import PhoneError
from components.run import shared
from components.services.activity import busy
from components.state.stacks import DeployedService

from . import pushing
from .pushing import BuildProps, PushLock, StoredProps


def as_source(props: StoredProps) -> StoredProps:
    """Returns the properties that a build of these files has in the other stack, if any."""
    if not (source := props.get("source")):
        return props
    return {**props, "repository": source["repository"], "rebuilt": source["rebuilt"]}


def promote(
    props: BuildProps, earlier: list[str], *, is_release: bool = False
) -> dict[str, Any] | None:
    """Copies the other stack's build, and returns the resource's outputs; None if it has none.
    Raises PhoneError for a release that has not run there."""
    source, repository = as_source(props), props["repository"]
    with busy(), shared(PushLock), pushing.open_registry(props) as (session, api):
        tested, digest = pushing.find(api, source)
        if not digest:
            return None
        if is_release and _is_untested(source["repository"], digest):
            raise PhoneError(_untested(props))
        # The hash differs if `update` has given only one of the stacks a fresh base.
        name = replace(BuildName.of_tag(tested), hash=pushing.hash_of(props, props["digest"]))
        tag = pushing.known_tag(api, props, earlier) or name.tag
        api.copy(source["repository"], digest, repository, tag)
        pushing.delete_other_tags(session, api, repository, [tag, *earlier])
    echo(f"{props['stack']}: {props['service']}: promoted {name} from {source_stack(props)}")
    return pushing.outputs(props, tag, digest, earlier)


def _is_untested(repository: str, digest: str) -> bool:
    """Returns whether the state shows no successful rollout of a build in ``repository`` with this
    digest. One of this very run may not be saved yet."""
    saved = targeting.state()
    images = (service.image or "" for service in DeployedService.all(saved))
    return bool(saved) and not any(f"/{repository}:" in one and digest in one for one in images)


def _untested(props: StoredProps) -> str:
    stack = source_stack(props)
    return (
        f"stacks.{props['stack']}: services.{props['service']}.build: {stack} has built these "
        f"files, but does not run them. The old version still runs. First deploy them with "
        f"`{hint('up', app=stack)}`"
    )


def source_stack(props: StoredProps) -> str:
    """Returns the stack from which the image comes; empty if it is built."""
    return props["source"]["stack"] if "source" in props else ""


def lack(props: StoredProps) -> str:
    """Returns the sentence that the other stack has no such build."""
    return (
        f"{source_stack(props)} has no build of the files in {props['folder']} for exactly "
        f"{', '.join(props['platforms'])}"
    )


def refusal(props: StoredProps) -> str:
    """Returns the error for new files that the other stack has not built."""
    return (
        f"stacks.{props['stack']}: services.{props['service']}.build: {lack(props)}. The old "
        f"version still runs. Deploy the same files with `{hint('up', app=source_stack(props))}` "
        "first; build arguments count, and so do files that git ignores, unless .dockerignore "
        f"lists them. To build them here instead, remove stacks.{props['stack']}.buildsFrom"
    )
