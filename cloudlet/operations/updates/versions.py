"""Finds the image version that each service of a stack runs, and the one `update` would deploy."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Self

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.recorded import RecordedState
from cloudlet.program.stack_files import nodes_of, unknown_holds
from components.compose import Placement, StackSpec
from components.compose.image_references import familiar, tag_of, untagged
from components.config.lab import LabConfig
from components.images import architecture
from components.images.registry_login import login_for
from components.images.versions import image_lock, released_together, tag_versions
from components.images.versions.image_lock import Lock, Locked
from components.images.versions.lock_file import StackLock
from components.placement.constraints import Node
from components.remote.parallel import REGISTRY_LIMIT, map_all
from components.storage.downgrades.image_history import contrast

from .services import RunningService

# Publishers withdraw or fix most broken releases within this time.
MIN_IMAGE_AGE = timedelta(days=3)
_PINNED = "the digest in its compose file pins it; to get updates, remove @sha256:… there"


@dataclass(frozen=True, kw_only=True)
class Offer:
    """A possible update of one service, from the image ``runs`` to the image ``target``.

    Both have a digest. ``is_asked`` is set if the compose or lock file names ``target``, and
    ``is_held`` if the setting ``hold`` lists the service. ``next_series`` is an image of a later
    release series, which the user must write into the compose file to get it. ``problem`` is a
    registry's error, which may pass if ``is_outage``. ``doubt`` and ``remark`` are notes on the
    chosen tag. ``has_failed`` is set if an unattended update leaves the service alone, because its
    next version was rolled back before.
    """

    service: str
    runs: str
    target: str
    is_asked: bool = False
    is_held: bool = False
    next_series: str = ""
    problem: str = ""
    is_outage: bool = False
    doubt: str = ""
    remark: str = ""
    has_failed: bool = False

    @property
    def changes(self) -> bool:
        return self.target != self.runs

    @property
    def has_digest(self) -> bool:
        """Whether the running image is pinned by a digest."""
        return "@" in self.runs

    @property
    def may_cross_major(self) -> bool:
        """Whether an unversioned tag, such as ``latest``, now points to another image."""
        is_unversioned = not tag_versions.has_version(tag_of(self.target))
        return self.changes and is_unversioned and not self.is_asked

    @property
    def next_is_major(self) -> bool:
        present, later = (
            tag_versions.parse(tag_of(image)) for image in (self.runs, self.next_series)
        )
        return present is not None and later is not None and present.numbers[0] != later.numbers[0]

    def in_words(self) -> tuple[str, str]:
        """Returns the old and new version for display, with digests only if the tags are equal."""
        runs = self.runs.partition("@")[0]
        old, new = contrast(self.runs, self.target) if self.changes else (runs, runs)
        return old, new


@dataclass(frozen=True, kw_only=True)
class AutomaticLimits:
    """What an unattended update may install: no version that has ``failed``, and of new releases
    only those with a version number that were built before ``built_before``."""

    built_before: datetime
    failed: Mapping[str, Locked]

    @classmethod
    def at(cls, now: int, stack_lock: StackLock) -> Self:
        return cls(
            built_before=datetime.fromtimestamp(now, UTC) - MIN_IMAGE_AGE, failed=stack_lock.failed
        )

    def applied(self, offers: Sequence[Offer]) -> Iterator[Offer]:
        """Yields the offers, with the running image in place of each one that is not allowed."""
        changing = [offer for offer in offers if offer.changes]
        digests = {version.digest for version in self.failed.values()}
        failed = [offer for offer in changing if offer.target.partition("@")[2] in digests]
        # The tags in the files belong together, so one new tag gives all of them a new trial.
        if failed != changing:
            failed = [offer for offer in failed if not offer.is_asked]
        for offer in offers:
            if offer in failed:
                yield replace(offer, target=offer.runs, has_failed=True)
            elif offer.may_cross_major:
                remark = "its tag has no version number, so it gets no automatic update"
                yield replace(offer, target=offer.runs, remark=remark)
            else:
                yield offer


def asked_for(written: str, lock: Lock, runs: str) -> str:
    """Returns the image that the compose or lock file requests, possibly without a digest, or "" if
    that is the running image ``runs``. ``written`` is the compose file's image. Does no I/O."""
    written, locked = familiar(written), image_lock.find(lock, written)
    if locked and (locked.name(written) == written or tag_versions.is_newer(locked.image, written)):
        wanted = locked.reference(written)
    else:
        # Any other lock entry pins the old version after a failed or undone update.
        wanted = written
    return "" if wanted in (runs, runs.partition("@")[0]) else wanted


def asked_images(
    spec: StackSpec, lock: Lock, running: Mapping[str, RunningService]
) -> dict[str, str]:
    """Returns :func:`asked_for` of each running service whose image comes from a registry."""
    written = _written_images(spec, running)
    return {name: asked_for(image, lock, running[name].image) for name, image in written.items()}


def _written_images(spec: StackSpec, running: Mapping[str, RunningService]) -> dict[str, str]:
    return {
        name: service.image
        for key, service in spec.services.items()
        if service.build is None and (name := f"{spec.name}_{key}") in running
    }


def offers(
    lab: LabConfig,
    spec: StackSpec,
    lock: Lock,
    running: Mapping[str, RunningService],
    limits: AutomaticLimits | None = None,
    nodes: Sequence[Node] = (),
) -> list[Offer]:
    """Returns the image to update to, for each running service whose image comes from a registry.

    If the compose or lock files request new versions, only those services change. Otherwise each
    gets the newest stable version of its release series, unless the setting ``hold`` lists it.
    Images that are released together get the newest version that all of them have.
    With ``limits``, only a stack with ``autoUpdate`` gets a version that its files do not request.
    A release is skipped if one of the ``nodes`` that may get the service cannot run it.
    """
    written, asked = _written_images(spec, running), asked_images(spec, lock, running)
    built_before = limits.built_before if limits else None
    seeks_releases = not any(asked.values()) and (limits is None or _has_auto_update(lab, spec))
    held = held_services(lab, spec)

    def offer(name: str) -> Offer:
        runs = running[name].image
        stays = Offer(service=name, runs=runs, target=runs)
        if "@" not in runs:
            problem = f"{runs} comes from no registry, so cloudlet could not bring it back"
            return replace(stays, problem=problem, is_asked=bool(asked[name]))
        try:
            if asked[name]:
                return replace(stays, target=_with_digest(asked[name], lab), is_asked=True)
            if name in held:
                return replace(stays, is_held=True)
            if not seeks_releases:
                return stays
            if "@" in written[name]:
                return replace(stays, remark=_PINNED)
            placement = spec.services[name.removeprefix(f"{spec.name}_")].placement
            return _newest(stays, lab, built_before, partial(_can_run, nodes, placement))
        except OperationError as error:
            stays = replace(stays, is_outage=isinstance(error, RegistryOutageError))
            if asked[name]:
                return replace(stays, problem=f"{name}: {error}", is_asked=True)
            # Without the service's name, the same error of several services is listed once.
            return replace(stays, problem=str(error))

    alone = [*map_all(offer, sorted(written), REGISTRY_LIMIT)]
    by_service = {
        candidate.service: candidate for candidate in (limits.applied(alone) if limits else alone)
    }
    keys = [name.removeprefix(f"{spec.name}_") for name in held]
    for group in released_together.groups(spec, keys):
        members = [
            by_service[name] for key in group if (name := f"{spec.name}_{key}") in by_service
        ]
        by_service |= {member.service: member for member in _in_step(members, lab)}
    return [*by_service.values()]


def _has_auto_update(lab: LabConfig, spec: StackSpec) -> bool:
    return spec.name in lab.stacks and lab.stacks[spec.name].auto_update


def _in_step(group: Sequence[Offer], lab: LabConfig) -> Iterator[Offer]:
    """Yields the offers that must change so that the group's images keep the same version."""
    present, newest = (
        {offer.service: offer.runs for offer in group},
        {offer.service: offer.target for offer in group},
    )
    source = image_tags.LabReleases(lab, lab.engine.registry_mirror)
    if not any(offer.is_asked for offer in group):
        agreed = released_together.agree(present, newest, source)
    elif all(offer.is_asked and offer.changes for offer in group):
        # The files may ask for a tag that has not moved for all images yet.
        agreed = newest if released_together.have_all_moved(present, newest, source) else present
    else:
        return
    for offer in (offer for offer in group if offer.target != agreed[offer.service]):
        remark = released_together.why_waiting(offer.target, agreed.keys() - {offer.service})
        yield replace(offer, target=agreed[offer.service], remark=remark)


def locked(reference: str, known: Sequence[Locked] = ()) -> Locked:
    """Builds a lock file entry from an ``image@digest`` that a service has run. Its platforms come
    from the ``known`` entries, because the registry may no longer have this version."""
    image, _, digest = reference.partition("@")
    platforms = next((version.platforms for version in known if version.digest == digest), ())
    return Locked(image=image, digest=digest, platforms=platforms)


def resolved(reference: str, lab: LabConfig, known: Sequence[Locked]) -> Locked:
    """Returns an image's lock file entry. Its platforms come from ``known`` or the registry."""
    image, _, digest = reference.partition("@")
    for version in known:
        if version.digest == digest:
            return replace(version, image=image)
    login = login_for(image, lab.logins)
    return replace(image_tags.resolve(reference, lab.engine.registry_mirror, login), image=image)


def held_services(lab: LabConfig, spec: StackSpec) -> set[str]:
    """Returns the services that the setting ``hold`` excludes from updates. Raises OperationError
    if it names an unknown service."""
    hold = lab.stacks[spec.name].hold if spec.name in lab.stacks else ()
    if errors := unknown_holds(spec, hold):
        raise OperationError("\n".join(errors))
    return {f"{spec.name}_{key}" for key in spec.services if {key, f"{spec.name}_{key}"} & {*hold}}


def nodes_with_processors(lab: LabConfig, state: RecordedState) -> list[Node]:
    """Returns the lab's phones, each with its architecture if the last `up` has recorded that."""
    facts = state.outputs.get("phones", {})
    return [
        replace(
            node, architecture=facts.get(node.name, {}).get("facts", {}).get("architecture", "")
        )
        for node in nodes_of(lab)
    ]


def _can_run(nodes: Sequence[Node], placement: Placement, platforms: Sequence[str]) -> bool:
    return not architecture.incompatibility("", platforms, placement, nodes)


def _newest(
    offer: Offer,
    lab: LabConfig,
    built_before: datetime | None,
    fits: Callable[[Sequence[str]], bool],
) -> Offer:
    name, login = untagged(offer.runs.partition("@")[0]), login_for(offer.runs, lab.logins)
    choice = image_tags.newer(offer.runs, lab.engine.registry_mirror, login, built_before, fits)
    return replace(
        offer,
        target=f"{name}:{choice.tag}@{choice.digest}"
        if choice.digest != offer.runs.partition("@")[2]
        else offer.runs,
        next_series=choice.next_series and f"{name}:{choice.next_series}",
        doubt=choice.doubt,
        remark=choice.remark,
    )


def _with_digest(image: str, lab: LabConfig) -> str:
    if "@" in image:
        return image
    digest = image_tags.digest_of(image, lab.engine.registry_mirror, login_for(image, lab.logins))
    return f"{image}@{digest}"
