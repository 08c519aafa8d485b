"""Gives volumes a new home: stops their services, brings the data, and starts the services there.

One rename on the new phone completes the move. Until then the old phone has the highest generation,
and after it the new one. So after a kill, `move` and `up` both find the complete data.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import state_edits
from components.compose.units import SECOND
from components.failover.record import OFF, Record
from components.placement.groups import VolumeGroup, meets
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError, connect
from components.remote.swarm_api import name_of, nodes_by_id, wait_until
from components.services.waiting import wait_converged
from components.volumes import choosing, in_swarm, on_phones, stores
from components.volumes.locating import Copy, Kind

from . import homes, volume_files
from .mounted import MountedVolume, PhoneVolume, format_size

# Added to a service's stop_grace_period.
STOP_SECONDS = 60.0
PROGRESS_SECONDS = 2.0
# Docker and the services need room, too.
SPARE_MB = 100
_MB = 1024 * 1024
Print = Callable[[str], None]


@dataclass(frozen=True, kw_only=True)
class Move:
    """Makes ``target`` the home of the ``group``."""

    lab: DeployedLab
    found: homes.Homes
    group: VolumeGroup
    target: str
    echo: Print

    def run(self, chosen: Mapping[str, Copy], fill: Callable[[], None] | None = None) -> None:
        """Each volume gets its ``chosen`` copy, and the others what ``target`` has under their
        name. ``fill`` puts files there, while the services are stopped."""
        scan, volumes = self.found.scan, sorted(self.group.volumes)
        origins = {volume: copy.phone for volume, copy in chosen.items()}
        outgoing = [
            volume_files.describe(self.found.hosts[source], self.held(volume, source))
            for volume, source in origins.items()
            if source != self.target
        ]
        self._check_room(outgoing)
        record = scan.record(self.group.stack)
        generation = on_phones.next_generation(max([record.epoch, *map(scan.generation, volumes)]))
        verdicts = choosing.verdicts_of(self.group, scan).values()
        is_in_place = all(
            it.homes == [self.target] and it.best == chosen.get(it.volume) for it in verdicts
        )
        stack = self.lab.stack
        stack.replace_state(state_edits.begin_move(stack.export(), volumes))
        try:
            if not is_in_place:
                self._keep_sources(outgoing, generation)
                stopped = self._stop()
                self._unpack_own(chosen)
                self._transfer(outgoing, generation, stopped)
            if fill:
                fill()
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
        self._retire({key: it for key, it in origins.items() if it != self.target or is_in_place})
        stack.replace_state(state_edits.end_move(stack.export(), volumes, self.target, generation))
        self.echo(f"{self.target} has {self.group.label}")
        self._await(started)
        if self.group.failover:
            self.echo(f"Now run `{hint('up')}`, which protects {self.group.stack} again")

    def _unpack_own(self, chosen: Mapping[str, Copy]) -> None:
        """Ends the stack's failover, and makes plain volumes of the target's chosen copies."""
        scan, stack = self.found.scan, self.group.stack
        if self.found.swarm_id and (record := scan.record(stack)).is_on:
            # A newer record keeps a home or standby that is off now from serving when it returns.
            with self.found.manager() as manager:
                # A phone that has missed a switch-off brings back the record before it.
                agreed = in_swarm.read_record(manager, stack)
                if agreed.is_on or agreed.epoch <= record.epoch:
                    ended = Record(record.epoch + 1, self.target, OFF)
                    in_swarm.write_record(manager, stack, ended)
        verdicts = choosing.verdicts_of(self.group, scan).values()
        serving = [verdict for verdict in verdicts if verdict.best == chosen.get(verdict.volume)]
        kept: dict[tuple[str, str], str] = {}
        stacks = {stack, *(copy.stack for it in verdicts for copy in it.copies if copy.stack)}
        for name in sorted(stacks):
            for phone in stores.phones_with(scan, name):
                known = () if phone == self.target else serving
                aside = stores.dissolve(scan, self.found.hosts[phone], name, known)
                kept |= {(volume, phone): it for volume, it in aside.items()}
        for volume, copy in chosen.items():
            if copy.phone != self.target or copy.kind is Kind.PLAIN:
                continue
            # An empty volume of a store was not set aside.
            if name := copy.name or kept.pop((volume, self.target), ""):
                old = on_phones.revive(self.found.hosts[self.target], name, volume, stack)
                kept[f"former {volume}", self.target] = old
        for (_, phone), name in kept.items():
            if name:
                self.echo(stores.kept_as(name, phone))

    def _keep_sources(self, outgoing: Iterable[BackupVolume], generation: int) -> None:
        """Gives a generation to each source that has none. Until then, only its running task shows
        that a phone has the valid data, and the move stops that task."""
        for volume in outgoing:
            if not self.found.scan.generation(volume.name):
                on_phones.claim(self.found.hosts[volume.phone], volume.name, generation - 2)

    def _check_room(self, outgoing: Iterable[BackupVolume]) -> None:
        needed = sum(volume.size for volume in outgoing)
        free = self.found.scan.inventories[self.target].free_disk_mb * _MB
        if needed and needed + SPARE_MB * _MB > free:
            raise OperationError(
                f"{self.target} has only {format_size(free)} free, but the data needs "
                f"{format_size(needed)}; make room, or choose a different phone"
            )

    def _transfer(
        self, outgoing: Sequence[BackupVolume], generation: int, stopped: Sequence[str]
    ) -> None:
        hosts = self.found.hosts
        target = hosts[self.target]
        for volume in outgoing:
            name, source = volume.name, hosts[volume.phone]
            if old := on_phones.retire(target, name, volume.stack):
                self.echo(stores.kept_as(old, self.target))
            self.echo(
                f"copying {name} from {volume.phone} to {self.target}: {format_size(volume.size)}"
            )
            pieces = volume_files.download(source, self.held(name, volume.phone))
            with connect(target) as session:
                volume_files.unpack(session, volume, self._with_progress(volume, pieces))
            self.echo(f"{name}: comparing checksums")
            if on_phones.checksum(target, name, unpacked=True) != on_phones.checksum(source, name):
                raise OperationError(f"{name}: the checksums on the two phones differ")
            self.echo(f"{name}: the checksums are equal")
        if self._stopped() != stopped or self._users():
            raise OperationError(f"something started {self.group.users} during the move")
        for volume in outgoing:
            if volume.name in volume_files.list_volumes(target):
                raise OperationError(
                    f"a stopped container on {self.target} uses {volume.name}; remove the container"
                )
            # Until the swap, `volume.sh list` hides the volume, and with it this generation.
            on_phones.run(target, on_phones.HOME, "claim", volume.name, str(generation), "unpacked")
        with connect(target) as session:
            for volume in outgoing:
                volume_files.swap(session, volume.name)
            for volume in outgoing:
                volume_files.clean(session, volume.name)

    def _with_progress(self, volume: BackupVolume, pieces: Iterable[bytes]) -> Iterator[bytes]:
        sent, printed = 0, time.monotonic()
        for piece in pieces:
            yield piece
            sent += len(piece)
            if time.monotonic() - printed >= PROGRESS_SECONDS:
                printed = time.monotonic()
                self.echo(
                    f"{volume.name}: {format_size(sent)} of {format_size(max(sent, volume.size))}"
                )

    def _stop(self) -> list[str]:
        """Returns the stopped services when no container uses the volumes."""
        grace = 0
        if self.found.swarm_id:
            with self.found.manager() as manager:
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
        with self.found.manager() as manager:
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
        with self.found.manager() as manager:
            in_swarm.label(manager, {volume: [self.target] for volume in self.group.volumes})
            return in_swarm.resume(manager, self.group.volumes)

    def _retire(self, origins: Mapping[str, str]) -> None:
        scan = self.found.scan
        for volume, source in origins.items():
            # After a killed move, only the state knows the old phone.
            earlier = {source, *scan.stored.homes.get(volume, ())} - {self.target}
            plain = {copy.phone for copy in scan.copies(volume) if copy.kind is Kind.PLAIN}
            for phone in sorted(earlier & plain):
                # Otherwise the old data keeps its name, and `volumes` lists it.
                with suppress(PhoneError):
                    if old := on_phones.retire(self.found.hosts[phone], volume, self.group.stack):
                        self.echo(stores.kept_as(old, phone))

    def _await(self, services: Iterable[str]) -> None:
        for service in services:
            with self.found.manager() as manager:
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

    def held(self, volume: str, phone: str) -> PhoneVolume:
        used = MountedVolume(
            name=volume, stack=self.group.stack, services=tuple(self.group.services)
        )
        return PhoneVolume(volume=used, phone=phone)
