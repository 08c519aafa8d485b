"""Finds the phone on which `cp` accesses a volume, and the services that mount it."""

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import conflicts, homes, update_copies
from cloudlet.operations.volumes.delete import named_copies
from components.compose.folders.data_folders import is_release
from components.compose.folders.filler import FILLED
from components.placement.groups import VolumeGroup
from components.project.hints import hint, option_hint
from components.remote.ssh import Host
from components.remote.swarm_api import NoManagerError
from components.remote.swarm_objects import ServiceSpec
from components.services import jobs
from components.services.holds import Hold
from components.services.sending import wants_tasks
from components.services.specs.disk_marks import mounts_of
from components.storage.files.entries import ROOT_USER
from components.storage.volumes import advice, choosing, in_swarm, inventory
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.scan_model import MOVED, Copy, VolumeScan

from .arguments import CopyRequest

_NUMERIC_USER = re.compile(r"([1-9][0-9]*)(?::([0-9]+))?")


@dataclass(frozen=True, kw_only=True)
class CopyTarget:
    """The phone and volume that `cp` accesses. ``user`` is the ``uid:gid`` of the services that
    mount the volume, or ``None`` if no manager answers. ``is_interrupted`` is set if an earlier
    command has left them stopped. Only an upload has ``services``."""

    host: Host
    copy: Copy
    user: str | None
    is_interrupted: bool
    services: Sequence[ServiceSpec] = ()

    @property
    def has_writer(self) -> bool:
        """Whether something may write to the volume. An unknown user counts as a writer."""
        writers = [spec for spec in self.services if _writes(spec, self.copy.volume)]
        readers = {spec["Name"] for spec in self.services if spec not in writers}
        # A service that crashes, or a scheduled job, may start at any moment.
        may_start = any(wants_tasks(spec) or jobs.schedule_of(spec) for spec in writers)
        return may_start or bool(self.copy.users - readers)

    @property
    def is_only_read(self) -> bool:
        """Whether the volume has services, and even the stopped ones mount it read-only."""
        is_written = any(_writes(spec, self.copy.volume) for spec in self.services)
        return bool(self.services) and not is_written


def _writes(spec: ServiceSpec, volume: str) -> bool:
    check = spec["TaskTemplate"]["ContainerSpec"].get("Healthcheck", {}).get("Test") or ()
    return FILLED not in check and any(
        mount.get("Source") == volume and not mount.get("ReadOnly") for mount in mounts_of(spec)
    )


def find(lab: DeployedLab, request: CopyRequest, phone: str) -> CopyTarget:
    """Locates the requested volume on the phones. Raises OperationError like :func:`choose`."""
    if phone:
        lab.host(phone)
    lab_homes = homes.find_deployed_homes(lab)
    scan, name = lab_homes.scan, request.volume
    group = inventory.volumes_of(lab_homes.groups).get(name)
    if not group and MOVED not in name:
        scan = conflicts.complete(lab, scan, lab_homes.hosts, {name: None})
    copy = choose(name, scan, group, phone, writes=request.is_upload)
    update_copies.refuse_scheduled(lab_homes.hosts, copy)
    specs = _services(lab_homes, name) if request.is_upload else []
    return CopyTarget(
        host=lab_homes.hosts[copy.phone],
        copy=copy,
        user=None if specs is None else _service_user(specs),
        is_interrupted=any(Hold.MOVE in spec["Labels"] for spec in specs or ()),
        services=specs or (),
    )


def choose(
    name: str, scan: VolumeScan, group: VolumeGroup | None, phone: str, *, writes: bool
) -> Copy:
    """Returns the volume's copy that services use. Raises OperationError unless it is unique."""
    if is_release(name):
        if writes:
            raise OperationError(f"{name} is read-only; edit its folder, and run `{hint('up')}`")
        # Each phone with a filler has the same files.
        releases = [
            copy for copy in scan.all_copies if copy.volume == name and phone in ("", copy.phone)
        ]
        return max(releases or named_copies(name, phone, scan), key=lambda copy: len(copy.users))
    if MOVED not in name:
        copies = _serving(name, scan, group)
    elif writes:
        raise OperationError(
            f"{name} is a set-aside copy, which can only be read; copy into "
            f"{name.partition(MOVED)[0]}"
        )
    else:
        copies = named_copies(name, phone, scan)
    chosen = [copy for copy in copies if phone in ("", copy.phone)]
    if len(chosen) != 1:
        phones = sorted(copy.phone for copy in copies)
        raise OperationError(
            f"the data of {name} is on {' and '.join(phones)}; name one phone, as in "
            f"{option_hint('phone', phones[0], 'cp')}"
        )
    return chosen[0]


def _serving(volume: str, scan: VolumeScan, group: VolumeGroup | None) -> list[Copy]:
    verdict = decide(volume, scan, group)
    used = [copy for copy in verdict.copies if copy.users]
    # A global service's volume has no primary phone: each task has its own data.
    if not group and len(used) > 1:
        return used
    if not group and (verdict.outcome is DataState.NEW or not _has_trace(volume, scan)):
        # This call raises an error that names the volume that the user may have meant.
        named_copies(volume, "", scan)
    if verdict.needs_user:
        lines = choosing.explain(group, scan) if group else advice.explain(verdict, scan)
        raise OperationError("\n".join(lines))
    if verdict.outcome is DataState.WAITS:
        raise OperationError(conflicts.why_waiting(verdict, scan))
    if verdict.outcome is not DataState.SERVES or not verdict.best:
        raise OperationError(f"no phone serves {volume} yet; run `{hint('up')}` first")
    if verdict.best.stack and not verdict.best.is_open:
        raise OperationError(
            f"{verdict.best.phone} is not serving {volume}; `{hint('status')}` has the reason"
        )
    if len(verdict.homes) > 1:
        return [copy for copy in verdict.copies if copy.is_writable and copy.phone in verdict.homes]
    return [verdict.best]


def _has_trace(volume: str, scan: VolumeScan) -> bool:
    """Whether a copy, the state or an unreadable backup suggests that the volume exists."""
    stored = scan.stored
    records = (scan.unreadable, stored.homes, stored.in_doubt, *stored.seen.values())
    return bool(scan.copies(volume)) or any(volume in names for names in records)


def _services(lab_homes: homes.Homes, volume: str) -> list[ServiceSpec] | None:
    """Returns the services that mount the volume; ``None`` if no manager answers."""
    if not lab_homes.swarm_id:
        return []
    with suppress(NoManagerError), lab_homes.manager() as manager:
        return [*in_swarm.services_of(manager, [volume]).values()]
    return None


def _service_user(specs: Iterable[ServiceSpec]) -> str:
    users: set[str] = set()
    for spec in specs:
        if user := _NUMERIC_USER.fullmatch(spec["TaskTemplate"]["ContainerSpec"].get("User", "")):
            users.add(f"{user[1]}:{user[2] or user[1]}")
    return users.pop() if len(users) == 1 else ROOT_USER
