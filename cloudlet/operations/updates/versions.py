"""Finds the version that each service of a stack runs, and the one that `update` would give it."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.configuration.lock import PARALLEL
from cloudlet.operations.errors import OperationError
from components.compose import StackSpec
from components.compose.image_references import familiar, untagged
from components.config.lab import LabConfig
from components.images import image_lock, tag_versions
from components.images.image_lock import Lock, Locked
from components.images.registry_login import login_for
from components.images.tag_versions import tag_of
from components.volumes.version_messages import contrast

from .services import RunningService


@dataclass(frozen=True, kw_only=True)
class Offer:
    """What a service ``runs``, and what it would get; both are references with a digest.

    ``is_asked``: the user's files name the ``target``. ``major`` is the image of the next major
    version. ``problem`` says why nobody knows whether there is a newer version.
    """

    service: str
    runs: str
    target: str
    is_asked: bool = False
    major: str = ""
    problem: str = ""

    @property
    def changes(self) -> bool:
        return self.target != self.runs

    @property
    def may_cross_major(self) -> bool:
        """Whether the tag has moved to a version of which it says nothing."""
        is_blind = not tag_versions.has_version(tag_of(self.target))
        return self.changes and is_blind and not self.is_asked

    def in_words(self) -> tuple[str, str]:
        """Both versions, with their digests only if their names are equal."""
        runs = self.runs.partition("@")[0]
        old, new = contrast(self.runs, self.target) if self.changes else (runs, runs)
        return old, new


def asked_for(written: str, lock: Lock, runs: str) -> str:
    """The version that the user's files ask for in place of the one that ``runs``, or nothing. It
    may lack a digest. ``written`` is the image in the compose file. Pure."""
    written, locked = familiar(written), image_lock.find(lock, written)
    if locked and (locked.name(written) == written or tag_versions.is_newer(locked.image, written)):
        wanted = locked.reference(written)
    else:
        # Any other entry holds a version back that has failed, or was undone.
        wanted = written
    return "" if wanted in (runs, runs.partition("@")[0]) else wanted


def offers(
    lab: LabConfig, spec: StackSpec, lock: Lock, running: Mapping[str, RunningService]
) -> list[Offer]:
    """An offer for each running service whose image comes from a registry.

    If the files ask for a different version of any service, the others stay. Otherwise each gets
    the newest one within its major version.
    """
    written = {
        name: service.image
        for key, service in spec.services.items()
        if service.build is None and (name := f"{spec.name}_{key}") in running
    }
    asked = {name: asked_for(image, lock, running[name].image) for name, image in written.items()}
    is_asked = any(asked.values())

    def offer(name: str) -> Offer:
        runs = running[name].image
        stays = Offer(service=name, runs=runs, target=runs)
        if "@" not in runs:
            problem = f"{runs} comes from no registry, so cloudlet could not bring it back"
            return replace(stays, problem=problem, is_asked=bool(asked[name]))
        try:
            if asked[name]:
                return replace(stays, target=_with_digest(asked[name], lab), is_asked=True)
            # A digest in the compose file is the user's decision.
            return stays if is_asked or "@" in written[name] else _newest(stays, lab)
        except OperationError as error:
            return replace(stays, problem=str(error), is_asked=bool(asked[name]))

    with ThreadPoolExecutor(PARALLEL) as pool:
        return list(pool.map(offer, sorted(written)))


def locked(reference: str, known: Sequence[Locked] = ()) -> Locked:
    """The lock file's entry for an image that has run. It asks no registry, which may have lost
    this version."""
    image, _, digest = reference.partition("@")
    platforms = next((it.platforms for it in known if it.digest == digest), ())
    return Locked(image=image, digest=digest, platforms=platforms)


def resolved(reference: str, lab: LabConfig, known: Sequence[Locked]) -> Locked:
    """The version with its platforms. It asks the registry only if none of ``known`` has them."""
    image, _, digest = reference.partition("@")
    for version in known:
        if version.digest == digest:
            return replace(version, image=image)
    login = login_for(image, lab.logins)
    return replace(image_tags.resolve(reference, lab.engine.registry_mirror, login), image=image)


def _newest(offer: Offer, lab: LabConfig) -> Offer:
    image = offer.runs.partition("@")[0]
    name, tag = untagged(image), tag_of(image)
    tags: list[str] = []
    if tag_versions.has_version(tag):
        tags = image_tags.tags_of(image, lab.engine.registry_mirror, login_for(image, lab.logins))
    major = tag_versions.next_major(tag, tags)
    target = _with_digest(f"{name}:{tag_versions.newest(tag, tags)}", lab)
    # Two tags may mean one image, and a restart would bring nothing.
    is_same = target.partition("@")[2] == offer.runs.partition("@")[2]
    return replace(
        offer, target=offer.runs if is_same else target, major=major and f"{name}:{major}"
    )


def _with_digest(image: str, lab: LabConfig) -> str:
    if "@" in image:
        return image
    digest = image_tags.digest_of(image, lab.engine.registry_mirror, login_for(image, lab.logins))
    return f"{image}@{digest}"
