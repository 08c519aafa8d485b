"""The history of the images that ran on a volume, and its JSON format on the phone. Does no I/O."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from typing import Any, Self

from components.compose import build_names
from components.compose.image_references import familiar
from components.images.versions.release_order import NO_FACTS, ImageFacts, Order, compare

from .data_paths import DataPath

# This prefix plus a stack's name is a pseudo-volume for the stack's unpinned data, such as bind
# mounts and NFS. No real volume's name can begin with it.
OTHER_DATA = "@"

# Per service. A downgrade to an image beyond this limit is detected only by its version or date.
MAX_RUNS = 20
_SHORT_DIGEST = len("sha256:") + 12


class ImageOrigin(StrEnum):
    """How an image that ran on a volume was deployed. The phones store these values."""

    FILES = "files"
    UPDATE = "update"
    MANUAL = "manual"
    # The image ran before the volume had a record, and its compose file named a different tag.
    UNKNOWN = "unknown"


@dataclass(frozen=True, kw_only=True)
class ImageRun:
    """One entry of an image history. ``update`` is the time in the names of the backups that were
    made before the image started, or 0."""

    image: str
    origin: ImageOrigin = ImageOrigin.FILES
    update: int = 0
    facts: ImageFacts = NO_FACTS


@dataclass(frozen=True, kw_only=True)
class History:
    """The images that one service has run on a volume, oldest first. ``target`` is the mount path;
    it is empty if the service reaches the data only through another service, such as a database.
    ``beside`` has other services' newer images beside which the service may already run. It
    ``is_retired`` if the service was removed, or has left the volume, before its swarm ended.
    ``paths`` has all mounts of a service that writes the volume."""

    runs: tuple[ImageRun, ...] = ()
    target: str = ""
    beside: tuple[str, ...] = ()
    is_retired: bool = False
    paths: tuple[DataPath, ...] = ()

    def ends_with(self, image: str) -> bool:
        return bool(self.runs) and is_same_image(self.runs[-1].image, image)

    def has(self, image: str) -> bool:
        return any(is_same_image(run.image, image) for run in self.runs)

    def after(self, image: str, facts: ImageFacts = NO_FACTS) -> list[ImageRun]:
        """Returns the history's entries with a newer version than ``image``. If there is no other
        evidence, and ``image`` has run here, an image that ran later counts as newer."""
        if self.ends_with(image):
            return []
        positions = [
            index for index, run in enumerate(self.runs) if is_same_image(run.image, image)
        ]
        position = max(positions, default=len(self.runs))
        return [
            run
            for index, run in enumerate(self.runs)
            if (order := compare(image, run.image, facts, run.facts)) is Order.OLDER
            or (index > position and order is Order.UNKNOWN)
            or (index > position and order is Order.SAME and is_same_tag(image, run.image))
        ]

    def with_run(self, run: ImageRun) -> Self:
        """Returns the history with ``run`` as its last entry. It drops images newer than that one,
        so an accepted downgrade is reported only once. No image is listed twice in a row."""
        later = self.after(run.image, run.facts)
        kept = replace(self, runs=tuple(earlier for earlier in self.runs if earlier not in later))
        return kept.followed_by(run)

    def followed_by(self, run: ImageRun) -> Self:
        """Works like :meth:`with_run`, but drops no image that is newer."""
        if self.ends_with(run.image):
            return self
        return replace(self, runs=(*self.runs, run)[-MAX_RUNS:])


# By the service's name in Swarm.
ImageRecord = Mapping[str, History]


def is_same_image(one: str, other: str) -> bool:
    """Whether two image references have the same digest. If one has no digest, compares their
    names and tags, because Portainer may drop the digest whenever it edits a service."""
    digests = [image.partition("@")[2] for image in (one, other)]
    return digests[0] == digests[1] if all(digests) else _name(one) == _name(other)


def is_same_tag(one: str, other: str) -> bool:
    """Whether the images differ at most in their digest."""
    return _name(one) == _name(other)


def contrast(one: str, other: str) -> list[str]:
    """Formats two images for comparison, a build by its commit. Short digests are shown only if
    the names are equal."""
    names = [build_names.shown(image) for image in (one, other)]
    if names[0] != names[1]:
        return names
    parts = (image.partition("@") for image in (one, other))
    return [f"{names[0]}{at}{digest[:_SHORT_DIGEST]}" for _, at, digest in parts]


def facts_in(records: Iterable[ImageRecord]) -> dict[str, ImageFacts]:
    """Returns the facts that the image histories have, by image."""
    histories = (history for record in records for history in record.values())
    return {run.image: run.facts for history in histories for run in history.runs if run.facts}


def with_facts(record: ImageRecord, facts: Mapping[str, ImageFacts]) -> ImageRecord:
    """Returns the image history with the ``facts`` that its entries lack."""

    def completed(run: ImageRun) -> ImageRun:
        return replace(run, facts=run.facts or facts.get(run.image, NO_FACTS))

    return {
        name: replace(history, runs=tuple(map(completed, history.runs)))
        for name, history in record.items()
    }


def as_retired(record: ImageRecord) -> ImageRecord:
    """Returns the image history with each service marked as removed."""
    return {name: replace(history, is_retired=True) for name, history in record.items()}


def dump(record: ImageRecord) -> str:
    """Serializes a volume's image history as one line of ASCII JSON."""
    services = {name: _document(history) for name, history in sorted(record.items())}
    return json.dumps({"services": services}, separators=(",", ":"))


def parse(text: str) -> ImageRecord:
    """Parses a volume's image history. A damaged one reads as empty, so `up` rebuilds it."""
    try:
        return {name: _history(history) for name, history in json.loads(text)["services"].items()}
    except AttributeError, KeyError, TypeError, ValueError:
        return {}


def _document(history: History) -> dict[str, Any]:
    runs = [
        {"image": run.image, "origin": run.origin, "update": run.update}
        | {key: value for key, value in asdict(run.facts).items() if value}
        for run in history.runs
    ]
    beside = {"beside": history.beside} if history.beside else {}
    retired = {"retired": True} if history.is_retired else {}
    paths = {"paths": [*map(asdict, history.paths)]} if history.paths else {}
    return {"runs": runs, "target": history.target, **beside, **retired, **paths}


def _history(written: Mapping[str, Any]) -> History:
    runs, beside = map(_run, written["runs"]), map(str, written.get("beside", ()))
    return History(
        runs=tuple(runs),
        target=str(written["target"]),
        beside=tuple(beside),
        is_retired=bool(written.get("retired")),
        paths=tuple(map(DataPath.parse, written.get("paths", ()))),
    )


def _run(written: Mapping[str, Any]) -> ImageRun:
    versions = {str(key): str(version) for key, version in written.get("versions", {}).items()}
    return ImageRun(
        image=str(written["image"]),
        origin=ImageOrigin(written["origin"]),
        update=int(written["update"]),
        facts=ImageFacts(built=int(written.get("built", 0)), versions=versions),
    )


def _name(image: str) -> str:
    return familiar(image).partition("@")[0]
