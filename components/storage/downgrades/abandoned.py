"""Detects a service that would no longer find its data where it last had it. Does no I/O.

At each path, it compares what the service last had with what it is about to get.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from components.base.absolute_paths import normalized
from components.base.slow_hash import slow_hash
from components.compose import slots

from . import data_paths, last_mounts, listings
from .data_paths import Backing, DataPath
from .image_history import History, ImageRecord, is_same_image
from .last_mounts import LastMounts, Surroundings, paths_of
from .listings import Listings
from .version_model import Abandoned, Displaced, PlannedService, RetiredTwin, VolumeState

_NEW = VolumeState(is_empty=True)
_MARK_ROUNDS, _MARK_LENGTH = 10_000, 8


@dataclass(frozen=True, kw_only=True)
class Lookups:
    """The questions that only some edits raise. Each answer is ``None`` if it is unknown.

    ``has_files`` tells whether a service has written files into a folder of a volume.
    ``declared_by`` returns the ``VOLUME`` paths of an image that has run on a volume.
    ``listed`` returns what the phones have in a folder of their own or of a volume.
    ``phone_named`` returns the phone that a constraint means; empty if that may be any.
    """

    has_files: Callable[[str, str], bool | None] = lambda _volume, _folder: None
    declared_by: Callable[[str, str], Collection[str] | None] = lambda _image, _volume: None
    listed: Callable[[DataPath], Listings] = lambda _path: listings.UNKNOWN
    phone_named: Callable[[str], str] = lambda name: name


NO_LOOKUPS = Lookups()


def find(
    lab: Surroundings, lookups: Lookups = NO_LOOKUPS
) -> list[Abandoned | Displaced | RetiredTwin]:
    """Returns a finding for each path at which a planned service would miss its data."""
    risks: list[Abandoned | Displaced] = []
    twins: list[RetiredTwin] = []
    for service in lab.planned:
        for last in last_mounts.find(service, lab):
            findings = _Comparison(service=service, last=last, lab=lab, lookups=lookups).findings()
            if not last.is_retired:
                risks += findings
            elif last.service == service.service:
                # The user has given that data up, unless the files still ask for it.
                risks += (one for one in findings if _asks_for_data(one, service, lab))
            else:
                left = (one for one in findings if isinstance(one, Abandoned))
                twins += (_as_twin(one) for one in left if _asks_for_data(one, service, lab))
    # A more recent predecessor is the one whose data the service should have.
    explained = {(risk.service, risk.target) for risk in risks}
    unexplained = (twin for twin in twins if (twin.service, twin.target) not in explained)
    return [*dict.fromkeys((*risks, *unexplained))]


def _asks_for_data(
    finding: Abandoned | Displaced, service: PlannedService, lab: Surroundings
) -> bool:
    """Whether the service still writes the data's volume, or an empty one in its place."""
    if not data_paths.at(paths_of(service), finding.target).is_data:
        return False
    if isinstance(finding, Displaced):
        return True
    volume = finding.volume.partition("/")[0]
    return (
        volume == finding.old.partition("/")[0] or lab.volumes.get(volume, VolumeState()).is_empty
    )


def left_records(lab: Surroundings, written: Collection[str]) -> dict[str, ImageRecord]:
    """Returns the new record of each volume that is no longer among the stack's ``written`` ones.
    Once the planned services are admitted, no later check expects them there."""
    names = {service.service for service in lab.planned}
    return {
        name: {
            key: replace(history, is_retired=True) if key in names else history
            for key, history in volume.record.items()
        }
        for name, volume in lab.volumes.items()
        if name not in written and names & volume.record.keys()
    }


def _mark(path: DataPath) -> str:
    return slow_hash(path.location.encode(), path.target, _MARK_ROUNDS)[:_MARK_LENGTH]


def _as_twin(finding: Abandoned) -> RetiredTwin:
    return RetiredTwin(
        service=finding.service,
        volume=finding.volume,
        target=finding.target,
        old=finding.old,
        folder=finding.folder,
    )


@dataclass(frozen=True, kw_only=True)
class _Comparison:
    service: PlannedService
    last: LastMounts
    lab: Surroundings
    lookups: Lookups

    def findings(self) -> Iterator[Abandoned | Displaced]:
        for before in self._data_paths():
            after = data_paths.at(self._paths, before.target)
            # The volume of a further slot stays with that of slot 1, also while it has no replica.
            is_same = replace(before, source=slots.split(before.source)[0]).has_same_files(after)
            is_same |= before.has_same_files(after)
            if not is_same and not self._is_replaced(before, after):
                if self._has_data(before, after):
                    yield self._finding(before, after)
            elif is_same and (moved := self._moved_by_image(before)):
                yield Displaced(
                    service=self.service.service,
                    volume=before.place,
                    old=before.target,
                    target=moved,
                    is_by_image=True,
                )

    @property
    def _paths(self) -> Sequence[DataPath]:
        return paths_of(self.service)

    def _volume(self, path: DataPath) -> VolumeState:
        return self.lab.volumes.get(path.source, _NEW)

    def _is_unused(self, path: DataPath) -> bool:
        volume = self._volume(path)
        return path.backing is Backing.VOLUME and volume.is_empty and not volume.record

    def _data_paths(self) -> Iterator[DataPath]:
        """Yields each mount of the service's data, and each folder in it that a new mount hides."""
        yield from (path for path in self.last.paths if path.is_data)
        known = {path.target for path in self.last.paths}
        for path in self._paths:
            if path.target not in known and path.backing is not Backing.GIVEN:
                hidden = data_paths.at(self.last.paths, path.target)
                if hidden.is_data:
                    yield hidden

    def _is_replaced(self, before: DataPath, after: DataPath) -> bool:
        """Whether the user has put other files there, such as a copy of the data."""
        if after.backing is Backing.VOLUME:
            if self._volume(after).is_empty or self._is_stale(after):
                return False
            if any(path.source == after.source for path in self.last.paths):
                return False
            return not after.subpath or bool(self.lookups.has_files(after.source, after.subpath))
        if after.backing is Backing.UNSEEN:
            phone = self.lookups.phone_named(after.phone)
            return listings.has_arrived(self._last_listed(before), self._listed(after), phone)
        is_mounted = any(path.target == after.target for path in self._paths)
        return is_mounted and after.backing is Backing.GIVEN

    def _listed(self, path: DataPath) -> Listings:
        can_list = path.folder or path.backing is Backing.VOLUME
        path = replace(path, phone=self.lookups.phone_named(path.phone))
        return self.lookups.listed(path) if can_list else listings.UNKNOWN

    def _last_listed(self, before: DataPath) -> Listings:
        """Other phones may have unrelated files at the path of a service whose file names none."""
        return self._listed(replace(before, phone=before.phone or self.last.phone))

    def _is_stale(self, after: DataPath) -> bool:
        """Whether the service returns to a volume that it has left, as after `git revert`."""
        volume = self._volume(after)
        if volume.is_empty or any(path.source == after.source for path in self.last.paths):
            return False
        if self.last.is_deployed:
            return self.service.service in volume.record
        was_left = volume.record.get(self.service.service, History()).is_retired
        return was_left and not self.last.is_retired

    def _has_data(self, before: DataPath, after: DataPath) -> bool:
        if before.backing is Backing.UNSEEN:
            return listings.has_files(self._last_listed(before)) is not False
        if self._volume(before).is_empty:
            return False
        # A mirrored folder counts here, since a second volume for it is most likely a mistake.
        is_renamed = after.backing is Backing.VOLUME and not (before.subpath or after.subpath)
        return is_renamed or self.lookups.has_files(before.source, before.subpath) is not False

    def _finding(self, before: DataPath, after: DataPath) -> Abandoned | Displaced:
        name = self.service.service
        known = {path.target for path in self.last.paths if path.has_same_files(before)}
        for path in self._paths:
            if path.has_same_files(before) and path.target not in known:
                return Displaced(
                    service=name, volume=before.place, old=before.target, target=path.target
                )
        return Abandoned(
            service=name,
            volume=after.place,
            target=before.target,
            old=before.place,
            folder="" if after.subpath else self.service.imports.get(after.source, ""),
            is_stale=self._is_stale(after),
            is_empty=after.backing is Backing.VOLUME and self._volume(after).is_empty,
            mark=after.folder and _mark(after),
        )

    def _moved_by_image(self, before: DataPath) -> str:
        """Returns the ``VOLUME`` that a new image has in place of the one with this data."""
        declared, image = {*map(normalized, self.service.declared)}, self.last.image
        if not declared or before.target in declared or is_same_image(image, self.service.image):
            return ""
        if before.backing is Backing.VOLUME and self._volume(before).is_empty:
            return ""
        gets = [data_paths.at(self._paths, target) for target in sorted(declared)]
        if (former := self.lookups.declared_by(image, before.source)) is None:
            # Without the old image, only a volume that no service has had shows a new path.
            gained = [path for path in gets if self._is_unused(path)]
        else:
            former = {*map(normalized, former)}
            gained = [one for one in gets if before.target in former and one.target not in former]
        if not gained or any(path.has_same_files(before) for path in gained):
            return ""
        return gained[0].target
