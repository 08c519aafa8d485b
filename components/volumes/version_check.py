"""Detects downgrades: compares planned images with those that already ran on the data. Does no I/O.

Every service of a stack is checked against every volume that the stack writes, because an
application migrates its database without mounting the database's volume.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product

from components.images.release_order import (
    NO_FACTS,
    ImageFacts,
    Order,
    compare,
    is_same_application,
    tag_numbers,
)

from . import abandoned
from .image_history import (
    History,
    ImageOrigin,
    ImageRecord,
    ImageRun,
    facts_in,
    is_same_image,
    is_same_tag,
    with_facts,
)
from .version_model import (
    DeployedService,
    Downgrade,
    Finding,
    NewImage,
    Overtaken,
    PlannedService,
    Unordered,
    Unverified,
    VersionVerdict,
    VolumeState,
)

# Per service, the images whose facts are looked up. Each may count as a pull at Docker Hub.
_RECENT_RUNS = 3


@dataclass(frozen=True, kw_only=True)
class _VolumeChange:
    """What starting a stack's planned services means for one volume."""

    volume: str
    before: ImageRecord
    after: ImageRecord
    changing: Sequence[PlannedService]
    """The planned services that do not yet run with their image on this volume."""
    former_names: Mapping[str, list[str]]
    """The names that each planned service has in ``before``."""
    mounted_by: Collection[str]
    """The services of all stacks that mount the volume afterwards."""


def check(
    planned: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
    declared: Collection[str] = (),
    facts: Mapping[str, ImageFacts] | None = None,
) -> VersionVerdict:
    """Checks the ``planned`` services of one stack for downgrades and abandoned volumes.

    ``deployed`` and ``volumes`` cover the whole lab; a volume that is missing there is new.
    ``declared`` lists the services in the other stacks' compose files. A service name that is
    neither declared nor planned may be the former name of a planned service. ``facts`` are those
    of the images that :func:`undecided` names.
    """
    declared = {*declared, *(service.service for service in planned)}
    written = sorted({name for service in planned for name in service.mounts})
    volumes = {**dict.fromkeys(written, VolumeState(is_empty=True)), **volumes}
    facts = {**(facts or {}), **facts_in(volume.record for volume in volumes.values())}
    starting = [
        replace(service, facts=facts.get(service.image, NO_FACTS))
        for service in planned
        if service.image
    ]

    findings: list[Finding] = []
    new_images: list[NewImage] = []
    observed: dict[str, ImageRecord] = {}
    admitted: dict[str, ImageRecord] = {}
    for name in written:
        volume = volumes[name]
        record = with_facts(observe(name, volume.record, deployed), facts)
        change = _change_of(name, record, starting, deployed, declared)
        # No image has migrated an empty volume.
        if not volume.is_empty:
            findings += _version_conflicts(change)
            new_images += _new_images(change, {service.service for service in deployed})
        if volume.is_reachable:
            observed[name] = change.before
            admitted[name] = change.after
        else:
            findings += _unverified(name, starting, record)
    findings += abandoned.find(starting, deployed, volumes, declared)
    return VersionVerdict(
        findings=findings, observed=observed, admitted=admitted, new_images=new_images
    )


def _change_of(
    volume: str,
    record: ImageRecord,
    starting: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    declared: Collection[str],
) -> _VolumeChange:
    running = [service for service in users(volume, deployed) if service.is_running]
    changing: list[PlannedService] = []
    former_names: dict[str, list[str]] = {}
    for service in starting:
        if _runs_already(service, volume, running):
            former_names[service.service] = [service.service]
        else:
            changing.append(service)
            former_names[service.service] = _former_names(service, starting, record, declared)
    # `up` removes a running service that no compose file declares.
    staying = [service for service in (*running, *starting) if service.service in declared]
    return _VolumeChange(
        volume=volume,
        before=record,
        after=_admit(volume, starting, record, former_names),
        changing=changing,
        former_names=former_names,
        mounted_by={service.service for service in staying if volume in service.mounts},
    )


def _version_conflicts(change: _VolumeChange) -> Iterator[Finding]:
    volume, changing, before = change.volume, change.changing, change.before
    yield from _downgrades(volume, changing, before, change.former_names)
    yield from _behind_peers(volume, changing, before, change.former_names)
    yield from _unordered(volume, changing, before, change.former_names)
    staying = {service: change.after[service] for service in change.mounted_by}
    yield from _overtaken(volume, changing, before, staying)


def _new_images(change: _VolumeChange, deployed: Collection[str]) -> Iterator[NewImage]:
    for service in change.changing:
        if service.is_built:
            continue
        # A new service continues from those that have run its application on this data.
        names = change.former_names[service.service] or _peers(
            service, change.volume, change.before, ()
        )
        histories = [change.before[name] for name in names if change.before[name].runs]
        if histories and not any(history.ends_with(service.image) for history in histories):
            yield NewImage(
                service=service.service,
                volume=change.volume,
                image=service.image,
                last=histories[-1].runs[-1].image,
                is_deployed=service.service in deployed,
            )


def undecided(
    services: Iterable[PlannedService | DeployedService], records: Collection[ImageRecord]
) -> set[str]:
    """Returns the images that their tags cannot order, and whose facts the ``records`` lack."""
    found: set[str] = set()
    for it, record in product(services, records):
        if not record.get(it.service, History()).ends_with(it.image):
            for run in (run for own in record.values() for run in own.runs[-_RECENT_RUNS:]):
                is_related = is_same_application(it.image, run.image)
                if is_related and compare(it.image, run.image) is Order.UNKNOWN:
                    found |= {it.image, run.image}
    return found - facts_in(records).keys()


def older_than(
    volume: str,
    record: ImageRecord,
    deployed: Sequence[DeployedService],
    facts: Mapping[str, ImageFacts] | None = None,
) -> list[Downgrade]:
    """Returns a finding for each deployed service whose image is older than an image that has used
    the volume's data, according to the image history ``record``."""
    facts = {**(facts or {}), **facts_in([record])}
    record = with_facts(record, facts)
    starting = [
        PlannedService(service=it.service, image=it.image, facts=facts.get(it.image, NO_FACTS))
        for it in users(volume, deployed)
    ]
    declared = [it.service for it in deployed]
    former = {it.service: _former_names(it, starting, record, declared) for it in starting}
    return [*_downgrades(volume, starting, record, former)]


def users(volume: str, deployed: Sequence[DeployedService]) -> list[DeployedService]:
    """Returns all services of the stacks that write the volume, except those `update` stopped."""
    stacks = {it.stack for it in deployed if volume in it.mounts}
    return [it for it in deployed if it.stack in stacks and it.image]


def observe(volume: str, record: ImageRecord, deployed: Sequence[DeployedService]) -> ImageRecord:
    """Returns the volume's image history plus changes made outside `up`, such as an edit in
    Portainer or a rollback by Swarm."""
    found = dict(record)
    for service in users(volume, deployed):
        history = found.get(service.service, History(target=service.mounts.get(volume, "")))
        # An older image that is scaled to zero has not touched the data.
        if service.is_running or not history.after(service.image):
            first = ImageOrigin.FILES if service.is_as_written else ImageOrigin.UNKNOWN
            origin = ImageOrigin.MANUAL if history.runs else first
            found[service.service] = history.with_run(ImageRun(image=service.image, origin=origin))
    return found


def _runs_already(service: PlannedService, volume: str, running: Sequence[DeployedService]) -> bool:
    return any(
        is_same_image(it.image, service.image)
        and (volume in it.mounts) >= (volume in service.mounts)
        for it in running
        if it.service == service.service
    )


def _former_names(
    service: PlannedService,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    declared: Collection[str],
) -> list[str]:
    """Returns a service's likely former names in a volume's image history, then its own name."""

    def is_predecessor(history: History) -> bool:
        # A renamed stack may run two versions of one image, each in its own service.
        if successors := [it for it in planned if history.ends_with(it.image)]:
            return service in successors
        return any(is_same_application(run.image, service.image) for run in history.runs)

    def likeness(name: str) -> tuple[bool, bool]:
        return record[name].ends_with(service.image), any(it.update for it in record[name].runs)

    gone = (name for name in record if name not in declared)
    renamed = sorted((name for name in gone if is_predecessor(record[name])), key=likeness)
    return [name for name in (*renamed, service.service) if name in record]


def _downgrades(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Downgrade]:
    for it in planned:
        if later := _later(it, former[it.service], record, former):
            yield Downgrade(
                service=it.service, volume=volume, image=it.image, later=later, is_built=it.is_built
            )


def _behind_peers(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Downgrade]:
    for it in planned:
        for peer in _peers(it, volume, record, former[it.service]):
            if later := _later(it, [peer], record, former):
                yield Downgrade(
                    service=it.service, volume=volume, image=it.image, later=later, peer=peer
                )


def _later(
    service: PlannedService,
    names: Sequence[str],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> list[ImageRun]:
    """Returns the newer images that the services ``names`` have run, except accepted ones."""
    own = former[service.service][-1:]
    accepted = [image for name in own for image in record[name].beside]
    return [
        run
        for name in names
        for run in record[name].after(_as_recorded(service, record[name]), service.facts)
        if name in own or run.image not in accepted
    ]


def _as_recorded(service: PlannedService, history: History) -> str:
    """Returns the service's image as the history has it. The tag of a built image is a hash of its
    source, and a second build of that source has a new digest."""
    same = [it.image for it in history.runs if is_same_tag(it.image, service.image)]
    return same[-1] if same and service.is_built else service.image


def _peers(
    service: PlannedService, volume: str, record: ImageRecord, own: Collection[str]
) -> list[str]:
    """Returns the other services that have used the volume's data with the same application.

    A stack may have two databases of different versions. So services that do not mount the volume
    count only if they have had the same tag, as an application and its worker do.
    """
    mounts = bool(service.mounts.get(volume))
    is_related = is_same_application if mounts else is_same_tag
    return [
        name
        for name, history in record.items()
        if name not in own and bool(history.target) == mounts and not service.is_built
        if any(is_related(run.image, service.image) for run in history.runs)
    ]


def _unordered(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Unordered]:
    for it in (it for it in planned if not it.is_built):
        names = former[it.service]
        if any(record[name].has(it.image) for name in names):
            continue
        histories = (record[name] for name in (*names, *_peers(it, volume, record, names)))
        for last in (own.runs[-1] for own in histories if own.runs and not own.has(it.image)):
            # A different program that does not mount the volume, such as a new proxy, is harmless.
            matters = it.mounts.get(volume) or is_same_application(it.image, last.image)
            if matters and compare(it.image, last.image, it.facts, last.facts) is Order.UNKNOWN:
                yield Unordered(service=it.service, volume=volume, image=it.image, last=last.image)


def _overtaken(
    volume: str, planned: Sequence[PlannedService], before: ImageRecord, staying: ImageRecord
) -> Iterator[Overtaken]:
    for it in planned:
        is_new = it.mounts.get(volume) and not any(own.has(it.image) for own in before.values())
        for name in sorted(_peers(it, volume, staying, [it.service])) if is_new else ():
            last = staying[name].runs[-1]
            if compare(last.image, it.image, last.facts, it.facts) is Order.OLDER:
                yield Overtaken(
                    service=name, volume=volume, image=last.image, peer=it.service, newer=it.image
                )


def _unverified(
    volume: str, planned: Sequence[PlannedService], record: ImageRecord
) -> Iterator[Unverified]:
    for it in planned:
        is_deployed = record.get(it.service, History()).ends_with(it.image)
        if volume in it.mounts and not is_deployed:
            yield Unverified(service=it.service, volume=volume, image=it.image)


def _admit(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> ImageRecord:
    inherited = {name for names in former.values() for name in names}
    found = {name: history for name, history in record.items() if name not in inherited}
    for it in planned:
        names = former[it.service]
        runs = _runs_with(it, record[names[-1]] if names else History())
        found[it.service] = History(runs=runs, target=it.mounts.get(volume, ""))
    for it in planned:
        peers = (found[name] for name in _peers(it, volume, found, [it.service]))
        own = found[it.service].runs[-1]
        beside = {run.image for peer in peers for run in peer.after(own.image, own.facts)}
        found[it.service] = replace(found[it.service], beside=tuple(sorted(beside)))
    return found


def _runs_with(service: PlannedService, history: History) -> tuple[ImageRun, ...]:
    run = ImageRun(
        image=service.image, origin=service.origin, update=service.update, facts=service.facts
    )
    *earlier, last = history.with_run(replace(run, image=_as_recorded(service, history))).runs
    if service.replaces and not earlier:
        # The update is older than the record.
        earlier = [ImageRun(image=service.replaces)]
    if service.update or last.origin is ImageOrigin.UNKNOWN:
        return (*earlier, run)
    # Under a tag such as `latest`, the same image would no longer show its version.
    is_vaguer = len(tag_numbers(service.image)) < len(tag_numbers(last.image))
    return (*earlier, last if is_vaguer else replace(last, image=service.image))
