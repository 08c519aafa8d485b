"""Decides what the changed inputs of a ``BuiltImage`` ask for. Does no I/O."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, NotRequired

from components.compose.image_references import tag_of

from .pushing import BuildProps, StoredProps, rebuilt_at

# A service that rolls back needs an earlier build, and a phone may have to pull it again.
_KEPT_BUILDS = 2


class BuildOutputs(StoredProps):
    """What Pulumi's state has of a ``BuiltImage``."""

    reference: str  # with the digest of what was pushed
    tag: str
    earlier: list[str]  # the tags of earlier builds
    earlier_files: NotRequired[dict[str, str]]  # their ``files``, by tag
    unpinned: NotRequired[dict[str, str]]  # the pin that an edit has ended; see ``EarlierBuild``


@dataclass(frozen=True, kw_only=True)
class Pin:
    """Use the build that an undo has pinned. The registry keeps the ``earlier`` tags, and
    ``records`` are further outputs."""

    earlier: list[str]
    records: Mapping[str, Any]


@dataclass(frozen=True, kw_only=True)
class Obtain:
    """Use the registry's build of ``reusable``, or else build or promote one. ``earlier`` and
    ``records`` are as in :class:`Pin`."""

    earlier: list[str]
    records: Mapping[str, Any]
    reusable: BuildProps | None
    is_release: bool
    """Whether the files are new for the stack."""
    wants_older_base: bool
    """Whether a rollback asks for the base image from before an `update`."""


def decide(
    olds: BuildOutputs, news: BuildProps, last_inputs: Mapping[str, Any], deployed: Collection[str]
) -> Pin | Obtain:
    """``last_inputs`` are those in Pulumi's state, and ``deployed`` has the tags of the builds that
    its services run."""
    earlier = _tags_to_keep(olds, deployed)
    files = {**olds.get("earlier_files", {}), olds["tag"]: last_files(olds, last_inputs)}
    records = {"earlier_files": {tag: files[tag] for tag in earlier if files.get(tag)}}
    if pinned := news.get("pinned"):
        # The files may have an edit, which is neither built nor tested yet.
        of_pin = {"files": files.get(tag_of(pinned), ""), "digest": olds["digest"]}
        return Pin(earlier=earlier, records=records | of_pin)
    # A refresh may have overwritten the digest in the outputs. A pin's inputs are not built.
    pin = olds.get("pinned", "")
    last = olds["digest"] if pin else last_inputs.get("digest", olds["digest"])
    is_release = last not in (news["digest"], *news.get("former", ()))
    unpinned = {"image": pin, "digest": last} if pin and is_release else olds.get("unpinned", {})
    return Obtain(
        earlier=earlier,
        records=records | {"unpinned": unpinned},
        reusable=_reusable(olds, news),
        is_release=is_release,
        wants_older_base=rebuilt_at(news) < rebuilt_at(olds),
    )


def is_opened(olds: StoredProps, news: StoredProps) -> bool:
    """Returns whether a chmod has undone a strict umask, which the digest does not show."""
    return news.get("unreadable", 0) < olds.get("unreadable", 0)


def last_files(olds: BuildOutputs, last_inputs: Mapping[str, Any]) -> str:
    """Returns the file list of the last build."""
    # Pulumi saves the outputs only with a change, so an earlier release's build has only inputs.
    return olds.get("files") or last_inputs.get("files", "")


def _reusable(olds: BuildOutputs, news: BuildProps) -> BuildProps | None:
    """`update` has pushed its build already, and a rollback or a revert needs the very image that
    ran."""
    if is_opened(olds, news):
        return None
    if rebuilt_at(olds) != rebuilt_at(news):
        return news
    # A promotion comes first. A former digest does not show an edit of `pull` or `no_cache`.
    return None if "source" in news else {**news, "former": []}


def _tags_to_keep(olds: BuildOutputs, deployed: Collection[str]) -> list[str]:
    """Returns the tags of the last builds that have run. One that has failed does not count, or a
    few tries of a fix would delete the build that an undo needs."""
    last = [] if {*deployed} - {olds["tag"]} else [olds["tag"]]
    kept = [*dict.fromkeys([*last, *olds["earlier"]])][:_KEPT_BUILDS]
    return [*kept, *sorted({*deployed} - {*kept})]
