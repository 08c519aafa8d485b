"""Moves a volume with its services to a different phone.

One rename on the new phone completes the move. Until then the old phone has the highest generation,
and after it the new one. So after a kill, `move` and `up` both find the complete data.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, replace

from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import state_edits
from cloudlet.operations.prompts import confirm
from cloudlet.toolchain.file_lock import exclusive
from cloudlet.toolchain.layout import current_layout
from components.compose.spelling import nearest
from components.compose.units import SECOND
from components.placement.groups import VolumeGroup, meets
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError, connect
from components.remote.swarm_api import any_manager, name_of, nodes_by_id, wait_until
from components.services.waiting import wait_converged
from components.volumes import in_swarm, on_phones
from components.volumes.locating import HomeError, VolumeScan, choose_hint, locate

from . import homes, volume_files
from .failover import hand_over
from .inventory import MountedVolume, PhoneVolume, format_size

# Added to a service's stop_grace_period.
STOP_SECONDS = 60.0
PROGRESS_SECONDS = 2.0
# Docker and the services need room, too.
SPARE_MB = 100
_MB = 1024 * 1024

Print = Callable[[str], None]


def move(lab: DeployedLab, volume: str, phone: str, echo: Print, *, copy: bool, yes: bool) -> None:
    """Makes ``phone`` the home of ``volume`` and of the volumes linked to it. Without ``copy``, the
    services use what the phone has of ``volume``, after a question.

    Raises:
        OperationError, PhoneError: the move is impossible or failed. No data is lost.
    """
    lab.host(phone)
    lock = current_layout().generated / f"move-{lab.swarm_id}.lock"
    with exclusive(lock, lambda: echo("waiting until a different move has ended")):
        found = homes.find_homes(lab)
        group = group_of(volume, found.groups)
        protected = found.protected.get(group.stack)
        is_protected = protected and protected.is_in_force(found.scan)
        if is_protected and not copy:
            raise OperationError(
                f"{group.stack} has failover, so only its standby has data to use; run "
                f"`{hint('failover', app=group.stack)}`"
            )
        check_target(group, phone, found.scan)
        if protected and is_protected:
            hand_over(lab, protected, phone, echo)
            return
        origins = sources(group, volume, found.scan, copy=copy)
        if not copy:
            confirm(question(group, origins, phone, found.scan), yes=yes)
        _Move(lab=lab, found=found, group=group, target=phone, echo=echo).run(origins)


def group_of(volume: str, groups: Iterable[VolumeGroup]) -> VolumeGroup:
    """Raises OperationError if no volume with one phone has this name."""
    known = {name: group for group in groups for name in group.volumes}
    if volume in known:
        return known[volume]
    near = next(
        (name for name in known if name.endswith(f"_{volume}") or volume in known[name].services),
        nearest(volume, known),
    )
    advice = f"did you mean {near}?" if near else f"these can: {', '.join(sorted(known)) or 'none'}"
    raise OperationError(f"the lab has no volume {volume!r} that can move; {advice}")


def check_target(group: VolumeGroup, phone: str, scan: VolumeScan) -> None:
    """Raises OperationError if the group's services could not run on the phone."""
    node = scan.nodes[phone]
    if phone in scan.silent:
        raise OperationError(f"{scan.why_silent(phone)}. If it is new, run `{hint('up')}`")
    if unmet := group.unmet_constraint(node):
        raise OperationError(
            f"{unmet}, so it cannot run on {phone}. First change the constraint, or the phone's "
            "labels or role in the lab's file; then move again"
        )
    if node.availability != "active":
        raise OperationError(
            f"phones.{phone}.availability is {node.availability}, so {group.users} cannot start "
            "there; write active, or choose a different phone"
        )


def sources(group: VolumeGroup, named: str, scan: VolumeScan, *, copy: bool) -> dict[str, str]:
    """The phone from which each volume's data comes. A volume that is left out gets no data."""
    found: dict[str, str] = {}
    for volume in sorted(group.volumes):
        try:
            if (copy or volume != named) and (source := _source(volume, group, scan)):
                found[volume] = source
        except HomeError as error:
            if copy:
                raise OperationError(str(error)) from None
    if copy and not found:
        raise OperationError(f"no phone has {named} yet; `{hint('up')}` makes it")
    return found


def _source(volume: str, group: VolumeGroup, scan: VolumeScan) -> str:
    phones = locate(volume, group, scan) or scan.unreachable_holders(volume)
    if silent := [phone for phone in phones if phone in scan.silent]:
        raise HomeError(
            f"{volume} is on {silent[0]}. {scan.why_silent(silent[0])}. If it is lost for "
            f"good, take it out of the lab's file: `{hint('up')}` then looks for a copy"
        )
    if len(phones) > 1:
        raise HomeError(
            f"{' and '.join(phones)} each have their own {volume}; first choose one with "
            f"`{choose_hint(volume)}`"
        )
    if not phones and volume in scan.record.homes:
        raise HomeError(f"no phone has {volume} any more; `{hint('up')}` looks for a copy")
    return phones[0] if phones else ""


def question(group: VolumeGroup, origins: Mapping[str, str], phone: str, scan: VolumeScan) -> str:
    """Which data the services get if the named volume is not copied."""
    lines = [f"{group.users} will run on {phone}. Data on other phones stays there."]
    for volume in sorted(group.volumes):
        held = scan.holders(volume).get(phone)
        source = origins.get(volume, phone if held and not held.is_empty else "")
        lines.append(f"- {volume}: {f'the data of {source}' if source else 'starts EMPTY'}")
    return "\n".join(lines)


@dataclass(frozen=True, kw_only=True)
class _Move:
    lab: DeployedLab
    found: homes.Homes
    group: VolumeGroup
    target: str
    echo: Print

    def run(self, origins: Mapping[str, str]) -> None:
        scan, volumes = self.found.scan, sorted(self.group.volumes)
        parcels = [
            volume_files.describe(self.found.hosts[source], self._held(volume, source))
            for volume, source in origins.items()
            if source != self.target
        ]
        self._check_room(parcels)
        generation = on_phones.next_generation(max(map(scan.generation, volumes)))
        stack = self.lab.stack
        stack.replace_state(state_edits.begin_move(stack.export(), volumes))
        try:
            if parcels or len(origins) < len(volumes):
                self._transfer(parcels, generation)
        except (OperationError, PhoneError) as error:
            raise OperationError(
                f"{error}\nNo data is lost, but {self.group.users} may be stopped. Run the same "
                f"command again to move, or `{hint('up')}` to start without moving"
            ) from None
        for volume in volumes:
            host = self.found.hosts[self.target]
            on_phones.claim(host, volume, generation, self.group.volumes[volume])
        self.echo(f"starting {self.group.users} on {self.target}")
        started = self._start()
        self._retire(origins)
        stack.replace_state(state_edits.end_move(stack.export(), volumes, self.target, generation))
        self.echo(f"{self.target} has {self.group.label}")
        self._await(started)

    def _check_room(self, parcels: Iterable[BackupVolume]) -> None:
        needed = sum(parcel.size for parcel in parcels)
        free = self.found.scan.inventories[self.target].free_disk_mb * _MB
        if needed and needed + SPARE_MB * _MB > free:
            raise OperationError(
                f"{self.target} has only {format_size(free)} free, but the data needs "
                f"{format_size(needed)}; make room, or choose a different phone"
            )

    def _transfer(self, parcels: Sequence[BackupVolume], generation: int) -> None:
        hosts = self.found.hosts
        target = hosts[self.target]
        for parcel in parcels:
            # Without a generation, only its running task shows that this phone has the valid data.
            if not self.found.scan.generation(parcel.name):
                on_phones.claim(hosts[parcel.phone], parcel.name, generation - 1)
        stopped = self._stop()
        for parcel in parcels:
            name, source = parcel.name, hosts[parcel.phone]
            if old := on_phones.retire(target, name, parcel.stack):
                self.echo(homes.cleanup_hint(old, self.target))
            self.echo(
                f"copying {name} from {parcel.phone} to {self.target}: {format_size(parcel.size)}"
            )
            pieces = volume_files.download(source, self._held(name, parcel.phone))
            with connect(target) as session:
                volume_files.unpack(session, parcel, self._with_progress(parcel, pieces))
            self.echo(f"{name}: comparing checksums")
            if on_phones.checksum(target, name, unpacked=True) != on_phones.checksum(source, name):
                raise OperationError(f"{name}: the checksums on the two phones differ")
            self.echo(f"{name}: the checksums are equal")
        if self._stopped() != stopped or self._users():
            raise OperationError(f"something started {self.group.users} during the move")
        for parcel in parcels:
            if parcel.name in on_phones.inventory(target).volumes:
                raise OperationError(
                    f"a stopped container on {self.target} uses {parcel.name}; remove the container"
                )
            # Until the swap, `volume.sh list` hides the volume, and with it this generation.
            on_phones.run(target, on_phones.HOME, "claim", parcel.name, str(generation), "unpacked")
        with connect(target) as session:
            for parcel in parcels:
                volume_files.swap(session, parcel.name)
            for parcel in parcels:
                volume_files.clean(session, parcel.name)

    def _with_progress(self, parcel: BackupVolume, pieces: Iterable[bytes]) -> Iterator[bytes]:
        sent, printed = 0, time.monotonic()
        for piece in pieces:
            yield piece
            sent += len(piece)
            if time.monotonic() - printed >= PROGRESS_SECONDS:
                printed = time.monotonic()
                self.echo(
                    f"{parcel.name}: {format_size(sent)} of {format_size(max(sent, parcel.size))}"
                )

    def _stop(self) -> list[str]:
        """Returns the stopped services when no container uses the volumes."""
        grace = 0
        if self.found.swarm_id:
            with self._manager() as manager:
                for name, spec in in_swarm.services_of(manager, self.group.volumes).items():
                    self.echo(f"stopping {name}")
                    in_swarm.stop(manager, name)
                    container = spec["TaskTemplate"]["ContainerSpec"]
                    grace = max(grace, container.get("StopGracePeriod", 0))
        if not wait_until(lambda: not self._users(), grace / SECOND + STOP_SECONDS, every=1):
            raise OperationError(
                f"the data is still in use by {', '.join(self._users())}; stop that first"
            )
        return self._stopped()

    def _stopped(self) -> list[str]:
        if not self.found.swarm_id:
            return []
        with self._manager() as manager:
            return in_swarm.stopped(manager, self.group.volumes)

    def _users(self) -> list[str]:
        return [
            f"{user} on {phone}"
            for volume in self.group.volumes
            for phone in self.found.scan.holders(volume)
            for user in on_phones.users(self.found.hosts[phone]).get(volume, ())
        ]

    def _start(self) -> list[str]:
        if not self.found.swarm_id:
            return []
        with self._manager() as manager:
            in_swarm.label(manager, {volume: [self.target] for volume in self.group.volumes})
            return in_swarm.resume(manager, self.group.volumes)

    def _retire(self, origins: Mapping[str, str]) -> None:
        scan = self.found.scan
        for volume, source in origins.items():
            # After a killed move, only the state knows the old phone.
            earlier = {source, *scan.record.homes.get(volume, ())} - {self.target}
            for phone in sorted(earlier & scan.holders(volume).keys()):
                # Otherwise the old data keeps its name, and `volumes` lists it.
                with suppress(PhoneError):
                    if old := on_phones.retire(self.found.hosts[phone], volume, self.group.stack):
                        self.echo(homes.cleanup_hint(old, phone))

    def _await(self, services: Iterable[str]) -> None:
        for service in services:
            with self._manager() as manager:
                if self._may_start(manager, service):
                    wait_converged(manager, service)
                    self.echo(f"{service} runs on {self.target}")
                else:
                    self.echo(
                        f"{service} starts when `{hint('up')}` has applied your other changes"
                    )

    def _may_start(self, manager: Engine, service: str) -> bool:
        """Whether the service may start, by the swarm's spec, which may be older than its file."""
        task = manager.get(f"/services/{service}")["Spec"]["TaskTemplate"]
        planned = self.found.scan.nodes[self.target]
        specs = [
            one["Spec"] for one in nodes_by_id(manager).values() if name_of(one) == self.target
        ]
        return any(
            spec["Availability"] == "active"
            and meets(
                replace(planned, role=spec["Role"], labels=spec["Labels"]),
                task["Placement"]["Constraints"],
            )
            for spec in specs
        )

    def _manager(self) -> AbstractContextManager[Engine]:
        # The roles in the lab's file may not be applied yet.
        hosts = [self.found.hosts[phone] for phone in self.found.scan.inventories]
        return any_manager(hosts, self.found.swarm_id)

    def _held(self, volume: str, phone: str) -> PhoneVolume:
        used = MountedVolume(
            name=volume, stack=self.group.stack, services=tuple(self.group.services)
        )
        return PhoneVolume(volume=used, phone=phone)
