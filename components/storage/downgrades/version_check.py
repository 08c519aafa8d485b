"""Detects downgrades: compares planned images with those that already ran on the data. Does no I/O.

Every service of a stack is checked against every volume that the stack writes, because an
application migrates its database without mounting the database's volume.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product

from components.images.versions.release_order import (
    NO_FACTS,
    ImageFacts,
    Order,
    compare,
    is_same_application,
    tag_numbers,
)

from . import abandoned
from .image_history import (
    OTHER_DATA,
    History,
    ImageOrigin,
    ImageRecord,
    ImageRun,
    facts_in,
    is_same_image,
    is_same_tag,
    with_facts,
)
from .last_mounts import Surroundings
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
    lookups: abandoned.Lookups = abandoned.NO_LOOKUPS,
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
            # Without a record, the stack may have had no bind mount or network storage so far.
            has_used = bool(volume.record) or not name.startswith(OTHER_DATA)
            new_images += _new_images(change, has_used=has_used)
        if volume.is_reachable:
            observed[name] = change.before
            admitted[name] = change.after
        else:
            findings += _unverified(name, starting, record)
    lab = Surroundings(planned=starting, deployed=deployed, volumes=volumes, declared=declared)
    findings += abandoned.find(lab, lookups)
    admitted |= abandoned.left_records(lab, written)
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
    # A service of a different stack runs again after the update that has stopped it.
    remaining = [
        PlannedService(service=one.service, image=history.runs[-1].image, mounts=one.mounts)
        for one in deployed
        if not one.image and volume in one.mounts and one.service in declared
        if one.service not in former_names and (history := record.get(one.service, History())).runs
    ]
    return _VolumeChange(
        volume=volume,
        before=record,
        after=_admit(volume, starting, record, former_names, remaining),
        changing=changing,
        former_names=former_names,
        mounted_by={service.service for service in staying if volume in service.mounts},
    )


def _version_conflicts(change: _VolumeChange) -> Iterator[Finding]:
    volume, before = change.volume, change.before
    # Builds have no order: one of reverted files is as new as any other.
    changing = [one for one in change.changing if not (one.is_built or one.is_sidecar)]
    yield from _downgrades(volume, changing, before, change.former_names)
    yield from _behind_peers(volume, changing, before, change.former_names)
    yield from _unordered(volume, changing, before, change.former_names)
    staying = {service: change.after[service] for service in change.mounted_by}
    yield from _overtaken(volume, changing, before, staying)


def _new_images(change: _VolumeChange, *, has_used: bool) -> Iterator[NewImage]:
    for service in change.changing:
        if service.is_sidecar:
            continue
        # A new service continues from those that have run its application on this data.
        names = change.former_names[service.service] or _peers(
            service, change.volume, change.before, ()
        )
        histories = [change.before[name] for name in names if change.before[name].runs]
        if histories:
            is_new = not any(one.ends_with(_as_recorded(service, one)) for one in histories)
        else:
            # A different program, such as an upgrade tool, may rewrite the files that it mounts.
            used = [history for history in change.before.values() if history.runs]
            is_known = any(history.has(service.image) for history in used)
            # The user's own code may be a migration of a database.
            may_write = service.is_built or change.volume in service.mounts
            is_new = has_used and bool(used) and may_write and not is_known
        if is_new:
            yield NewImage(service=service.service, volume=change.volume, image=service.image)


def undecided(
    services: Iterable[PlannedService | DeployedService], records: Collection[ImageRecord]
) -> set[str]:
    """Returns the images that their tags cannot order, and whose facts the ``records`` lack."""
    images: set[str] = set()
    for service, record in product(services, records):
        if not record.get(service.service, History()).ends_with(service.image):
            for run in (run for history in record.values() for run in history.runs[-_RECENT_RUNS:]):
                is_related = is_same_application(service.image, run.image)
                if is_related and compare(service.image, run.image) is Order.UNKNOWN:
                    images |= {service.image, run.image}
    return images - facts_in(records).keys()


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
    described = (
        PlannedService(
            service=service.service,
            image=service.image,
            mounts=service.mounts,
            paths=service.paths,
            facts=facts.get(service.image, NO_FACTS),
        )
        for service in users(volume, deployed)
    )
    starting = [service for service in described if not service.is_sidecar]
    declared = [service.service for service in deployed]
    former = {
        service.service: _former_names(service, starting, record, declared) for service in starting
    }
    # After a rename, a sibling with the newer image may count as the heir of all histories.
    unknown = [service for service in starting if not former[service.service]]
    gone = {name: history for name, history in record.items() if name not in declared}
    return [
        *_downgrades(volume, starting, record, former),
        *_behind_peers(volume, unknown, gone, former),
    ]


def lineage(volume: str, record: ImageRecord, service: DeployedService) -> ImageRecord:
    """Returns the service's own history, and those of its application under other names."""
    described = PlannedService(service=service.service, image=service.image, mounts=service.mounts)
    names = {service.service, *_peers(described, volume, record, ())}
    return {name: history for name, history in record.items() if name in names}


def users(volume: str, deployed: Sequence[DeployedService]) -> list[DeployedService]:
    """Returns all services of the stacks that write the volume, except those `update` stopped."""
    stacks = {service.stack for service in deployed if volume in service.mounts}
    return [service for service in deployed if service.stack in stacks and service.image]


def observe(volume: str, record: ImageRecord, deployed: Sequence[DeployedService]) -> ImageRecord:
    """Returns the volume's image history plus changes made outside `up`, such as an edit in
    Portainer or a rollback by Swarm."""
    observed = dict(record)
    for service in deployed:
        if service.service in record and volume not in service.mounts:
            observed[service.service] = replace(record[service.service], is_retired=True)
    for service in users(volume, deployed):
        history = observed.get(service.service, History())
        history = replace(_with_mounts(history, volume, service), is_retired=False)
        if service.service in observed:
            observed[service.service] = history
        if service.is_stopped and any(known.runs for known in record.values()):
            continue
        # An older image that is scaled to zero has not touched the data.
        if service.is_running or not history.after(service.image):
            first = ImageOrigin.FILES if service.is_as_written else ImageOrigin.UNKNOWN
            origin = ImageOrigin.MANUAL if history.runs else first
            observed[service.service] = history.with_run(
                ImageRun(image=service.image, origin=origin)
            )
    return observed


def _with_mounts(
    history: History, volume: str, service: PlannedService | DeployedService
) -> History:
    paths = service.paths if volume in service.mounts else ()
    has_data = any(path.is_data for path in paths)
    return replace(history, target=service.mounts.get(volume, ""), paths=paths if has_data else ())


def _runs_already(service: PlannedService, volume: str, running: Sequence[DeployedService]) -> bool:
    return any(
        is_same_image(deployed.image, service.image)
        and (volume in deployed.mounts) >= (volume in service.mounts)
        for deployed in running
        if deployed.service == service.service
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
        if successors := [candidate for candidate in planned if history.ends_with(candidate.image)]:
            return service in successors
        return any(is_same_application(run.image, service.image) for run in history.runs)

    def likeness(name: str) -> tuple[bool, bool]:
        return record[name].ends_with(service.image), any(run.update for run in record[name].runs)

    gone = (name for name in record if name not in declared)
    renamed = sorted((name for name in gone if is_predecessor(record[name])), key=likeness)
    return [name for name in (*renamed, service.service) if name in record]


def _downgrades(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Downgrade]:
    last_update = max((run.update for one in record.values() for run in one.runs), default=0)
    for service in planned:
        if later := _later(service, former[service.service], record, former):
            yield Downgrade(
                service=service.service,
                volume=volume,
                image=service.image,
                later=later,
                has_later_update=0 < max(run.update for run in later) < last_update,
            )


def _behind_peers(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Downgrade]:
    for service in planned:
        for peer in _peers(service, volume, record, former[service.service]):
            if later := _later(service, [peer], record, former):
                yield Downgrade(
                    service=service.service,
                    volume=volume,
                    image=service.image,
                    later=later,
                    peer=peer,
                )


def _later(
    service: PlannedService,
    names: Sequence[str],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> list[ImageRun]:
    """Returns the newer images that the services ``names`` have run, except accepted ones."""
    last_names = former[service.service][-1:]
    accepted = [image for name in last_names for image in record[name].beside]
    return [
        run
        for name in names
        for run in record[name].after(service.image, service.facts)
        if name in last_names or run.image not in accepted
    ]


def _as_recorded(service: PlannedService, history: History) -> str:
    """Returns the service's image as the history has it. The tag of a built image is a hash of its
    source, and a second build of that source has a new digest."""
    same = [run.image for run in history.runs[-1:] if is_same_tag(run.image, service.image)]
    return same[0] if same and service.is_built else service.image


def _peers(
    service: PlannedService, volume: str, record: ImageRecord, own_names: Collection[str]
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
        if name not in own_names and bool(history.target) == mounts and not service.is_built
        if any(is_related(run.image, service.image) for run in history.runs)
    ]


def _unordered(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
) -> Iterator[Unordered]:
    for service in planned:
        names = former[service.service]
        if any(record[name].has(service.image) for name in names):
            continue
        histories = (record[name] for name in (*names, *_peers(service, volume, record, names)))
        for last in (
            history.runs[-1]
            for history in histories
            if history.runs and not history.has(service.image)
        ):
            # A different program that does not mount the volume, such as a new proxy, is harmless.
            matters = service.mounts.get(volume) or is_same_application(service.image, last.image)
            if (
                matters
                and compare(service.image, last.image, service.facts, last.facts) is Order.UNKNOWN
            ):
                yield Unordered(
                    service=service.service, volume=volume, image=service.image, last=last.image
                )


def _overtaken(
    volume: str, planned: Sequence[PlannedService], before: ImageRecord, staying: ImageRecord
) -> Iterator[Overtaken]:
    for service in planned:
        is_new = service.mounts.get(volume) and not any(
            history.has(service.image) for history in before.values()
        )
        if not is_new:
            continue
        for name in sorted(_peers(service, volume, staying, [service.service])):
            last = staying[name].runs[-1]
            if compare(last.image, service.image, last.facts, service.facts) is Order.OLDER:
                yield Overtaken(
                    service=name,
                    volume=volume,
                    image=last.image,
                    peer=service.service,
                    newer=service.image,
                )


def _unverified(
    volume: str, planned: Sequence[PlannedService], record: ImageRecord
) -> Iterator[Unverified]:
    for service in planned:
        is_deployed = record.get(service.service, History()).ends_with(service.image)
        if volume in service.mounts and not is_deployed:
            yield Unverified(service=service.service, volume=volume, image=service.image)


def _admit(
    volume: str,
    planned: Sequence[PlannedService],
    record: ImageRecord,
    former: Mapping[str, list[str]],
    remaining: Sequence[PlannedService],
) -> ImageRecord:
    inherited = {name for names in former.values() for name in names}
    admitted = {name: history for name, history in record.items() if name not in inherited}
    for service in planned:
        names = former[service.service]
        runs = _runs_with(service, record[names[-1]] if names else History())
        admitted[service.service] = _with_mounts(History(runs=runs), volume, service)
    for service in (*planned, *remaining):
        peers = (admitted[name] for name in _peers(service, volume, admitted, [service.service]))
        last_run = admitted[service.service].runs[-1]
        beside = {run.image for peer in peers for run in peer.after(last_run.image, last_run.facts)}
        admitted[service.service] = replace(admitted[service.service], beside=tuple(sorted(beside)))
    return admitted


def _runs_with(service: PlannedService, history: History) -> tuple[ImageRun, ...]:
    run = ImageRun(
        image=service.image, origin=service.origin, update=service.update, facts=service.facts
    )
    recorded = replace(run, image=_as_recorded(service, history))
    add = history.followed_by if service.is_built else history.with_run
    *earlier, last = add(recorded).runs
    if service.replaces and not earlier:
        # The update is older than the record.
        earlier = [ImageRun(image=service.replaces)]
    if service.update > last.update or last.origin is ImageOrigin.UNKNOWN:
        return (*earlier, run)
    # Under a tag such as `latest`, the same image would no longer show its version.
    is_vaguer = len(tag_numbers(service.image)) < len(tag_numbers(last.image))
    return (*earlier, last if is_vaguer else replace(last, image=service.image))
