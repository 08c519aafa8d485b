"""Finds the mounts that a planned service last had, also under a different name. Does no I/O.

The swarm has those of a deployed service. After `down`, only the volumes' records have them.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components.base.absolute_paths import normalized
from components.images.versions.release_order import is_same_application

from .data_paths import Backing, DataPath
from .image_history import OTHER_DATA, ImageRecord
from .version_model import DeployedService, PlannedService, VolumeState


@dataclass(frozen=True, kw_only=True)
class LastMounts:
    """The ``paths`` with which ``service`` has run ``image``. It ``is_retired`` if an earlier `up`
    has removed the service, or has taken that data from it."""

    service: str
    image: str
    paths: Sequence[DataPath]
    is_deployed: bool = False
    is_retired: bool = False
    phone: str = ""
    """See ``DeployedService.phone``."""

    @property
    def volumes(self) -> set[str]:
        """The volumes with its data."""
        written = (path for path in self.paths if path.is_data)
        return {path.source for path in written if path.backing is Backing.VOLUME}


@dataclass(frozen=True, kw_only=True)
class Surroundings:
    """The ``planned`` services of one stack, and the whole lab. ``declared`` has the services in
    the files of all stacks; any other name may be the former one of a planned service."""

    planned: Sequence[PlannedService]
    deployed: Sequence[DeployedService]
    volumes: Mapping[str, VolumeState]
    declared: Collection[str]


def paths_of(service: PlannedService | DeployedService) -> Sequence[DataPath]:
    """Returns the service's paths. If it has none, each of its ``mounts`` is a whole volume."""
    return service.paths or [
        DataPath(target=normalized(target), source=name)
        for name, target in service.mounts.items()
        if target
    ]


def find(service: PlannedService, lab: Surroundings) -> list[LastMounts]:
    """Returns the service's own last mounts, and those of each service that it may replace."""
    known = [*_deployed(lab), *_recorded(service, lab)]
    own = [
        last
        for last in known
        if last.service == service.service
        if not (_has_lost_name(last, lab) and _has_other_successor(service, last, lab))
    ]
    if any(one.service == service.service for one in lab.deployed):
        return own
    others = [last for last in known if last.service != service.service]
    # A volume that the service still mounts shows best whom it replaces.
    sharing = {last.service for last in others if last.volumes & _sources(service)}
    # After `down`, a service that returns to its own volume replaces no other one.
    if any(last.volumes & _sources(service) and not last.is_retired for last in own):
        others = [last for last in others if last.is_deployed]
    return [*own, *_predecessors(service, others, sharing, lab)]


def _predecessors(
    service: PlannedService,
    others: Sequence[LastMounts],
    sharing: Collection[str],
    lab: Surroundings,
) -> list[LastMounts]:
    """Returns those that the service may replace; only the ``sharing`` ones if there are any."""
    replaced = [
        last
        for last in others
        if last.service not in lab.declared
        or (last.service in sharing and _has_lost_name(last, lab))
        if _may_replace(service, last, lab) and not _has_other_successor(service, last, lab)
    ]
    return [last for last in replaced if last.service in sharing] or replaced


def _deployed(lab: Surroundings) -> Iterator[LastMounts]:
    for one in lab.deployed:
        # While an update keeps a service stopped, only the records have its image.
        records = (lab.volumes[name].record for name in one.mounts if name in lab.volumes)
        histories = (record[one.service] for record in records if one.service in record)
        last_runs = (run for history in histories for run in history.runs[-1:])
        image = one.image or next((run.image for run in last_runs), "")
        yield LastMounts(
            service=one.service, image=image, paths=paths_of(one), is_deployed=True, phone=one.phone
        )


def _recorded(service: PlannedService, lab: Surroundings) -> Iterator[LastMounts]:
    """Yields an entry for each volume and each absent service that may be this one."""
    running = {one.service for one in lab.deployed}
    for name, volume in lab.volumes.items():
        for key, history in volume.record.items():
            if key in running or not (paths := _recorded_paths(service, key, name, lab)):
                continue
            is_neighbour = _stack(key) == _stack(service.service)
            # Unpinned data has no label that would tell a removed stack from a renamed one.
            is_pinned = not name.startswith(OTHER_DATA)
            if is_neighbour or (is_pinned and _is_renamed_stack(key, volume.record, lab.planned)):
                image = history.runs[-1].image if history.runs else ""
                last = LastMounts(service=key, image=image, paths=paths)
                is_retired = history.is_retired or _was_removed(last, name, service, lab)
                yield replace(last, is_retired=is_retired)


def _was_removed(last: LastMounts, volume: str, service: PlannedService, lab: Surroundings) -> bool:
    """Whether the recorded service was already absent when ``service`` came into the files."""
    # A new swarm labels a planned volume before any service uses it, so it only seems retired.
    is_planned = any(volume in one.mounts for one in lab.planned)
    is_unused = lab.volumes[volume].is_retired and not is_planned
    if last.service == service.service:
        is_of_others = any(volume in one.mounts for one in lab.deployed)
        return (is_unused or is_of_others) and _has_lost_name(last, lab)
    stack = _stack(last.service)
    if is_unused or stack != _stack(service.service):
        return is_unused
    has_run = any(service.service in one.record for one in lab.volumes.values())
    return has_run or any(_stack(one.service) == stack for one in lab.deployed)


def _recorded_paths(
    service: PlannedService, key: str, volume: str, lab: Surroundings
) -> list[DataPath]:
    """Returns the paths of the service ``key`` in a volume's record. Only those of that volume
    count as written, because the others have records of their own, which may be newer."""
    history = lab.volumes[volume].record[key]
    paths = history.paths
    if not paths and history.target:
        # The record has only the target, so whatever else the service mounts counts as unchanged.
        whole = DataPath(target=normalized(history.target), source=volume)
        now = {path.target: path for path in paths_of(service)}
        is_same = now.get(whole.target, whole).source == volume
        paths = ({whole.target: whole} | now if is_same else now | {whole.target: whole}).values()

    def is_of_volume(path: DataPath) -> bool:
        if volume.startswith(OTHER_DATA):
            return key not in lab.volumes.get(path.source, VolumeState()).record
        return path.source == volume

    return [replace(path, is_written=path.is_written and is_of_volume(path)) for path in paths]


def _may_replace(service: PlannedService, last: LastMounts, lab: Surroundings) -> bool:
    targets = {path.target for path in paths_of(service) if path.is_data}
    is_linked = bool(last.volumes & _sources(service)) or any(
        path.is_data and path.target in targets for path in last.paths
    )
    is_same = is_same_application(last.image, service.image)
    if _stack(last.service) == _stack(service.service):
        # A built image has its service's name, so it changes with that.
        return is_same or (service.is_built and is_linked)
    # Unrelated stacks often share an image, and a renamed stack gets new volumes.
    has_same_key = last.service.partition("_")[2] == service.service.partition("_")[2]
    starts_empty = any(lab.volumes[name].is_empty for name in service.mounts)
    return is_same and (is_linked or (has_same_key and starts_empty))


def _has_lost_name(last: LastMounts, lab: Surroundings) -> bool:
    """Whether a different application is about to run under the service's name."""
    return any(
        one.service == last.service and not is_same_application(one.image, last.image)
        for one in lab.planned
        if not one.is_built
    )


def _has_other_successor(service: PlannedService, last: LastMounts, lab: Surroundings) -> bool:
    return not last.volumes & _sources(service) and any(
        last.volumes & _sources(peer) and is_same_application(last.image, peer.image)
        for peer in lab.planned
    )


def _is_renamed_stack(service: str, record: ImageRecord, planned: Sequence[PlannedService]) -> bool:
    """Whether the stack of a removed ``service`` had the same applications as the ``planned`` one.
    Unrelated stacks often share one image, such as that of their database."""
    histories = (history for name, history in record.items() if _stack(name) == _stack(service))
    images = [run.image for history in histories for run in history.runs[-1:]]
    return all(
        any(is_same_application(image, peer.image) for image in images)
        for peer in planned
        if not peer.is_built
    )


def _sources(service: PlannedService) -> set[str]:
    return {path.source for path in paths_of(service)}


def _stack(service: str) -> str:
    return service.partition("_")[0]
