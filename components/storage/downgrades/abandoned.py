"""Detects a service that would leave its data behind, as after a rename. Does no I/O."""

import posixpath
from collections.abc import Collection, Iterator, Mapping, Sequence

from components.images.versions.release_order import is_same_application

from .image_history import History, ImageRecord
from .version_model import (
    BIND_MOUNT,
    Abandoned,
    DeployedService,
    Displaced,
    PlannedService,
    RetiredTwin,
    VolumeState,
)


def find(
    planned: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
    declared: Collection[str],
) -> Iterator[Abandoned]:
    """Yields a finding for each volume that may have the data of a ``planned`` service."""
    for service in planned:
        before = _last_mounts(service, planned, deployed, volumes, declared)
        yield from _abandoned(service, before, volumes)
        yield from _returned(service, deployed, volumes, declared)
        yield from _unbound(service, deployed, volumes)


def retired_twins(
    planned: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
    declared: Collection[str],
) -> Iterator[RetiredTwin]:
    """Yields a finding for each volume that :func:`find` leaves out only because the user has
    removed its stack in an earlier step."""
    for service in planned:
        recent = _last_mounts(service, planned, deployed, volumes, declared)
        # A more recent predecessor is the one whose data the service should have.
        explained = {one.volume for one in _abandoned(service, recent, volumes)}
        before = _last_mounts(service, planned, deployed, volumes, declared, with_retired=True)
        for one in _abandoned(service, before, volumes):
            if one.volume not in explained:
                yield RetiredTwin(
                    service=one.service,
                    volume=one.volume,
                    target=one.target,
                    old=one.old,
                    folder=one.folder,
                )


def displaced(
    planned: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
) -> Iterator[Displaced]:
    """Yields a finding for each volume with data that a deployed service gets at a different path.
    A mounted folder does not count, because its files are on the user's computer."""
    by_name = {service.service: service for service in deployed}
    for service in planned:
        before = by_name.get(service.service, service)
        for name, target in service.mounts.items():
            old = before.mounts.get(name, target)
            has_data = not volumes[name].is_empty and name not in service.imports
            has_moved = posixpath.normpath(old) != posixpath.normpath(target)
            if has_data and has_moved and name not in (*service.repeated, *before.repeated):
                yield Displaced(service=service.service, volume=name, old=old, target=target)


def _last_mounts(
    service: PlannedService,
    planned: Sequence[PlannedService],
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
    declared: Collection[str],
    *,
    with_retired: bool = False,
) -> Mapping[str, str]:
    for candidate in deployed:
        if candidate.service == service.service:
            return candidate.mounts
    recorded = {
        name: history.target
        for name, volume in volumes.items()
        for key, history in volume.record.items()
        if key == service.service
        or (
            key not in declared
            and (with_retired or not (volume.is_retired or history.is_retired))
            and _has_run(history, service)
            and _is_renamed(key, volume.record, planned)
        )
        if history.target in service.mounts.values()
        if key == service.service or not any(name in peer.mounts for peer in planned)
    }
    renamed = {
        name: target
        for candidate in deployed
        if candidate.service not in declared and is_same_application(candidate.image, service.image)
        for name, target in candidate.mounts.items()
    }
    # These are guesses: the service may have left a volume long ago.
    targets = service.mounts.values()
    return {name: target for name, target in (recorded | renamed).items() if target in targets}


def _has_run(history: History, service: PlannedService) -> bool:
    return any(is_same_application(run.image, service.image) for run in history.runs[-1:])


def _is_renamed(service: str, record: ImageRecord, planned: Sequence[PlannedService]) -> bool:
    """Whether the stack of a removed ``service`` had the same applications as the ``planned`` one.
    Unrelated stacks often share one image, such as that of their database."""
    stack = service.partition("_")[0]
    histories = [history for name, history in record.items() if name.startswith(f"{stack}_")]
    return all(
        any(_has_run(history, peer) for history in histories)
        for peer in planned
        if not peer.is_built
    )


def _abandoned(
    service: PlannedService, before: Mapping[str, str], volumes: Mapping[str, VolumeState]
) -> Iterator[Abandoned]:
    left = _left(service, before, volumes)
    # The target may change, too, as it does for PostgreSQL 18.
    unmatched = [name for name in left if before[name] not in service.mounts.values()]
    for name, target in service.mounts.items():
        if volumes[name].is_empty and name not in before:
            for old in [former for former in left if before[former] == target] or unmatched:
                folder = service.imports.get(name, "")
                yield Abandoned(
                    service=service.service, volume=name, target=target, old=old, folder=folder
                )


def _returned(
    service: PlannedService,
    deployed: Sequence[DeployedService],
    volumes: Mapping[str, VolumeState],
    declared: Collection[str],
) -> Iterator[Abandoned]:
    """Finds a service that returns to a former volume, as when a rename is reverted."""
    # Only the swarm shows which of two filled volumes was used last.
    before = _last_mounts(service, (), deployed, {}, declared)
    for name, target in service.mounts.items():
        volume = volumes[name]
        if service.service in volume.record and not volume.is_empty and name not in before:
            for old in (
                former for former in _left(service, before, volumes) if before[former] == target
            ):
                yield Abandoned(
                    service=service.service, volume=name, target=target, old=old, is_stale=True
                )


def _unbound(
    service: PlannedService, deployed: Sequence[DeployedService], volumes: Mapping[str, VolumeState]
) -> Iterator[Abandoned]:
    """Finds an empty volume in the place of a bind mount, as ``compose:`` makes of ``/srv/data``.
    The phone's folder counts as having data."""
    bound = {
        posixpath.normpath(target)
        for before in deployed
        if before.service == service.service
        for target in before.bound
    }
    for name, target in service.mounts.items():
        if volumes[name].is_empty and posixpath.normpath(target) in bound:
            folder = service.imports.get(name, "")
            yield Abandoned(
                service=service.service, volume=name, target=target, old=BIND_MOUNT, folder=folder
            )


def _left(
    service: PlannedService, before: Mapping[str, str], volumes: Mapping[str, VolumeState]
) -> list[str]:
    return sorted(
        name
        for name, target in before.items()
        if target and name not in service.mounts and name in volumes and not volumes[name].is_empty
    )
