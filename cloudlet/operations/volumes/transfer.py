"""Moves volumes to another phone: copies the data, and stops their services for its last changes.

One rename of a folder on the new phone commits the move: it marks that phone's copy as the current
one. So even if cloudlet is killed, the next `move` or `up` finds the complete data.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from components.base.errors import CloudletError
from components.placement.groups import VolumeGroup, meets
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import inspect_service, name_of, nodes_by_id
from components.services.readiness.waiting import ServiceFailedError, wait_restarted
from components.state import state_edits
from components.storage.backups import backup_lineage, lending
from components.storage.failover import stores
from components.storage.failover.program.record import OFF, Record
from components.storage.volumes import choosing, in_swarm, on_phones, replacing
from components.storage.volumes.replacing import NoRoomError, VolumeReplacement
from components.storage.volumes.scan_model import Copy, Kind

from . import downtime, homes, volume_files
from .mounted import MountedVolume, PhoneVolume

Print = Callable[[str], None]


@dataclass(frozen=True, kw_only=True)
class Move:
    """A move to the phone ``target`` of a ``group`` of volumes that must stay on one phone."""

    lab: DeployedLab
    lab_homes: homes.Homes
    group: VolumeGroup
    target: str
    echo: Print

    def run(
        self,
        chosen: Mapping[str, Copy],
        restored: Sequence[VolumeReplacement] = (),
        stage: Callable[[], None] = lambda: None,
    ) -> None:
        """Moves the volumes. ``chosen`` has each volume's source copy. The volumes in ``restored``
        get the files that the function ``stage`` prepares. A volume in neither keeps the data that
        is already on the target phone."""
        scan, hosts, stack = self.lab_homes.scan, self.lab_homes.hosts, self.group.stack
        last = max([scan.record(stack).epoch, *map(scan.generation, self.group.volumes)])
        generation = on_phones.next_generation(last)
        outgoing = [
            VolumeReplacement(
                volume=volume,
                stack=self.group.stack_of(volume),
                host=hosts[self.target],
                size=replacing.room(hosts[copy.phone], volume).used,
            )
            for volume, copy in chosen.items()
            if copy.phone != self.target
        ]
        replacements = [
            replace(replacement, generation=generation) for replacement in (*outgoing, *restored)
        ]
        handover = _Handover(**vars(self), chosen=chosen, generation=generation)

        sending = ExitStack()
        finishes: dict[str, Callable[[], None]] = {}

        def first_pass(replacement: VolumeReplacement) -> None:
            self._retire_present(replacement)
            source = hosts[chosen[replacement.volume].phone]
            finishes[replacement.volume] = sending.enter_context(
                volume_files.sending(source, replacement.volume, replacement, self.echo)
            )

        def prepare() -> None:
            for replacement in outgoing:
                if self._is_free(replacement.volume):
                    first_pass(replacement)

        def stage_all() -> None:
            stopped = downtime.stopped(self.lab_homes, self.group.volumes)
            for replacement in restored:
                self._retire_present(replacement)
            with sending:
                for replacement in outgoing:
                    if replacement.volume not in finishes:
                        first_pass(replacement)
                    self.echo(f"adding the last changes of {replacement.volume}")
                    finishes[replacement.volume]()
                    source = hosts[chosen[replacement.volume].phone]
                    backup_lineage.carry(source, replacement.host, replacement.volume)
            stage()
            if replacements:
                handover.check_stopped(stopped)

        try:
            with sending:
                replacing.replace(
                    replacements, stage_all, self.echo, handover, stops_first=True, prepare=prepare
                )
        except NoRoomError, ServiceFailedError:
            raise
        except CloudletError as error:
            raise OperationError(f"{error}\n{self._next_steps()}") from None
        except KeyboardInterrupt:
            self.echo(self._next_steps())
            raise
        if self.group.failover:
            self.echo(f"Now run `{hint('up')}`, which protects {stack} again")

    def _next_steps(self) -> str:
        return (
            f"No data is lost, but {self.group.users} may be stopped. Run the same command again "
            f"to move, or `{hint('up')}` to start where the data is complete"
        )

    def _is_free(self, volume: str) -> bool:
        """Returns whether the target can take the volume's files while the services run. A failover
        store, and a copy that a service uses, go only when they have stopped."""
        scan = self.lab_homes.scan
        copies = scan.copies(volume)
        if scan.record(self.group.stack).is_on or any(copy.stack for copy in copies):
            return False
        return not any(copy.users for copy in copies if copy.phone == self.target)

    def _retire_present(self, replacement: VolumeReplacement) -> None:
        """Sets the target's copy aside, or other commands would mistake the staged files for it."""
        if old := on_phones.retire(replacement.host, replacement.volume, replacement.stack):
            self.echo(stores.kept_as(old, self.target))

    def held(self, volume: str, phone: str) -> PhoneVolume:
        used = MountedVolume(
            name=volume, stack=self.group.stack_of(volume), services=tuple(self.group.services)
        )
        return PhoneVolume(volume=used, phone=phone)


@dataclass(frozen=True, kw_only=True)
class _Handover(Move):
    """Stops the services on the old phone and starts them on the new one, for a move."""

    chosen: Mapping[str, Copy]
    generation: int

    def stop(self) -> None:
        stack = self.lab.stack
        homes = dict.fromkeys(self.group.volumes, (self.target,))
        state = state_edits.without_deletion(stack.read_state(), homes)
        stack.replace_state(state_edits.begin_move(state, self.group.volumes))
        if not self._is_in_place():
            self._keep_sources()
            downtime.stop(self.lab_homes, self._holders(), self.echo)
            self._disable_failover()
            self._unpack_own()

    def check_stopped(self, stopped: Sequence[str]) -> None:
        """Raises OperationError if a service started during the copy: it may have changed data."""
        now = downtime.stopped(self.lab_homes, self.group.volumes)
        if now != stopped or downtime.users(self.lab_homes, self._holders()):
            raise OperationError(f"something started {self.group.users} during the move")

    def start(self) -> None:
        volumes, stack = self.group.volumes, self.lab.stack
        for volume in sorted(volumes):
            on_phones.claim(
                self.lab_homes.hosts[self.target], volume, self.generation, volumes[volume]
            )
        verdicts = choosing.verdicts_of(self.group, self.lab_homes.scan)
        for volume, copy in self.chosen.items():
            # The user has picked a copy that was not the current one.
            if copy.name or copy.phone not in verdicts[volume].homes:
                backup_lineage.accept(self.lab_homes.hosts[self.target], volume)
        started = self._resume()
        self._retire(
            {
                volume: copy.phone
                for volume, copy in self.chosen.items()
                if copy.phone != self.target or self._is_in_place()
            }
        )
        hosts, answering = self.lab_homes.hosts, self.lab_homes.scan.inventories
        lending.hand_out_keys({name: hosts[name] for name in answering}, self.lab.backup_passwords)
        moved = state_edits.end_move(stack.read_state(), volumes, self.target, self.generation)
        stack.replace_state(moved)
        self.echo(f"{self.target} has {self.group.label}")
        self._await(started)

    def _is_in_place(self) -> bool:
        """Returns whether the target phone already has all data, as after an interrupted move."""
        return all(
            verdict.homes == [self.target] and verdict.best == self.chosen.get(verdict.volume)
            for verdict in choosing.verdicts_of(self.group, self.lab_homes.scan).values()
        )

    def _holders(self) -> downtime.Holders:
        return {volume: self.lab_homes.scan.holders(volume) for volume in self.group.volumes}

    def _disable_failover(self) -> None:
        """Writes a newer failover record, which keeps an offline primary or standby phone from
        serving when it returns."""
        stack = self.group.stack
        record = self.lab_homes.scan.record(stack)
        if not self.lab_homes.swarm_id or not record.is_on:
            return
        with self.lab_homes.manager() as manager:
            # A phone that missed the disabling of failover restores the previous record.
            agreed = in_swarm.read_record(manager, stack)
            is_disabled_already = not agreed.is_on and agreed.epoch > record.epoch
            if not is_disabled_already:
                in_swarm.write_record(manager, stack, Record(record.epoch + 1, self.target, OFF))

    def _unpack_own(self) -> None:
        """Removes the failover stores, and turns each chosen copy on the target phone into a plain
        volume. Names the old data that stays."""
        set_aside = self._dissolve_stores()
        host = self.lab_homes.hosts[self.target]
        displaced: list[str] = []
        for volume, copy in self.chosen.items():
            if copy.phone != self.target or copy.kind is Kind.PLAIN:
                continue
            # A copy with a name was set aside before this move.
            name = copy.name or set_aside.pop((volume, self.target), "")
            if not name:
                # An empty volume of a store was not set aside.
                continue
            if old := on_phones.revive(host, name, volume, self.group.stack_of(volume)):
                displaced.append(old)
        for (_, phone), name in set_aside.items():
            self.echo(stores.kept_as(name, phone))
        for name in displaced:
            self.echo(stores.kept_as(name, self.target))

    def _dissolve_stores(self) -> dict[tuple[str, str], str]:
        """Removes the stores of this stack, and of any other whose store has one of the volumes.
        Returns the names under which their data was set aside, by volume and phone."""
        scan = self.lab_homes.scan
        verdicts = choosing.verdicts_of(self.group, scan).values()
        followed = [
            verdict for verdict in verdicts if verdict.best == self.chosen.get(verdict.volume)
        ]
        stacks = {self.group.stack}
        for verdict in verdicts:
            stacks.update(copy.stack for copy in verdict.copies if copy.stack)

        set_aside: dict[tuple[str, str], str] = {}
        for stack in sorted(stacks):
            for phone in stores.phones_with(scan, stack):
                # The target keeps everything. Other phones drop earlier states of the chosen data.
                superseding = () if phone == self.target else followed
                names = stores.dissolve(scan, self.lab_homes.hosts[phone], stack, superseding)
                for volume, name in names.items():
                    set_aside[volume, phone] = name
        return set_aside

    def _keep_sources(self) -> None:
        """Marks each volume's copy on the old phone as current, unless a copy is already marked.
        Otherwise only a running task shows which copy is current, and the move stops that task."""
        for volume, copy in self.chosen.items():
            if copy.phone != self.target and not self.lab_homes.scan.generation(volume):
                on_phones.claim(self.lab_homes.hosts[copy.phone], volume, self.generation - 2)

    def _resume(self) -> list[str]:
        if not self.lab_homes.swarm_id:
            return []
        with self.lab_homes.manager() as manager:
            in_swarm.label(manager, {volume: [self.target] for volume in self.group.volumes})
            started = in_swarm.resume(manager, self.group.volumes, pins=True)
            awaited = in_swarm.services_to_await(manager, self.group.volumes)
            held = downtime.describe_held(manager, self.group.volumes)
        if started:
            self.echo(f"starting {', '.join(started)} on {self.target}")
        for line in held:
            self.echo(line)
        return [service for service in started if service in awaited]

    def _retire(self, sources: Mapping[str, str]) -> None:
        scan = self.lab_homes.scan
        for volume, source in sources.items():
            # After a killed move, only the state knows the old phone.
            earlier = {source, *scan.stored.homes.get(volume, ())} - {self.target}
            plain = {copy.phone for copy in scan.copies(volume) if copy.kind is Kind.PLAIN}
            for phone in sorted(earlier & plain):
                # If this fails, the old data keeps its name, and `volumes` lists it.
                with suppress(PhoneError):
                    if old := on_phones.retire(
                        self.lab_homes.hosts[phone], volume, self.group.stack_of(volume)
                    ):
                        self.echo(stores.kept_as(old, phone))

    def _await(self, services: Iterable[str]) -> None:
        for service in services:
            with self.lab_homes.manager() as manager:
                if self._may_start(manager, service):
                    wait_restarted(
                        manager, service, self.lab_homes.hosts, ignores_earlier_update=True
                    )
                    self.echo(f"{service} runs on {self.target}")
                else:
                    self.echo(
                        f"{service} starts when `{hint('up')}` has applied your other changes"
                    )

    def _may_start(self, manager: Engine, service: str) -> bool:
        task = inspect_service(manager, service)["Spec"]["TaskTemplate"]
        planned = self.lab_homes.scan.nodes[self.target]
        specs = [
            one["Spec"] for one in nodes_by_id(manager).values() if name_of(one) == self.target
        ]
        return any(
            spec["Availability"] == "active"
            and meets(
                replace(planned, role=spec["Role"], labels=spec["Labels"]),
                task.get("Placement", {}).get("Constraints", []),
            )
            for spec in specs
        )
