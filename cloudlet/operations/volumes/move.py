"""Moves a volume with its services to a different phone.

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
from cloudlet.operations.prompts import confirm
from cloudlet.toolchain.file_lock import exclusive
from cloudlet.toolchain.layout import current_layout
from components.compose.spelling import nearest
from components.compose.units import SECOND
from components.placement.groups import VolumeGroup, meets
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError, connect
from components.remote.swarm_api import name_of, nodes_by_id, wait_until
from components.services.waiting import wait_converged
from components.volumes import advice, choosing, in_swarm, inventory, on_phones, stores
from components.volumes.decision import Outcome, Verdict, successor
from components.volumes.locating import MOVED, OFF, Copy, Kind, Record, VolumeScan

from . import homes, volume_files
from .failover import move_home
from .mounted import MountedVolume, PhoneVolume, format_size

# Added to a service's stop_grace_period.
STOP_SECONDS = 60.0
PROGRESS_SECONDS = 2.0
# Docker and the services need room, too.
SPARE_MB = 100
_MB = 1024 * 1024

Print = Callable[[str], None]


def move(lab: DeployedLab, volume: str, phone: str, echo: Print, *, copy: bool, yes: bool) -> None:
    """Makes ``phone`` the home of ``volume`` and of the volumes linked to it. Without ``copy``, the
    services use what the phone has of ``volume``, after a question; that may be a set-aside copy.

    Raises:
        OperationError, PhoneError: the move is impossible or failed. No data is lost.
    """
    lab.host(phone)
    lock = current_layout().generated / f"move-{lab.swarm_id}.lock"
    with exclusive(lock, lambda: echo("waiting until a different move has ended")):
        found = homes.find_homes(lab)
        group = group_of(volume if copy else volume.partition(MOVED)[0], found.groups)
        verdicts = choosing.verdicts_of(group, found.scan)
        meant = verdicts.values() if copy else [verdicts[volume.partition(MOVED)[0]]]
        store = next((it.best.stack for it in meant if _is_protected(it) and it.best), "")
        if store and not copy:
            raise OperationError(
                f"{group.stack} has failover, so only its standby has data to use; run "
                f"`{hint('failover', app=group.stack)}`. For a different copy, first remove "
                f"failover from the stack, and run `{hint('up')}`"
            )
        check_target(group, phone, found.scan)
        if store:
            move_home(lab, found, store, phone, echo)
            return
        if copy:
            chosen = sources(group, found.scan)
        else:
            scan = inventory.with_ages(found.scan, found.hosts, group.volumes)
            found = replace(found, scan=scan)
            chosen = choice_of(group, volume, phone, scan)
            confirm(question(group, chosen, phone, scan), yes=yes)
        Move(lab=lab, found=found, group=group, target=phone, echo=echo).run(chosen)


def _is_protected(verdict: Verdict) -> bool:
    """Whether a home that answers has the volume in its store, under a record that counts."""
    return verdict.outcome is Outcome.SERVES and verdict.record.is_on


def group_of(volume: str, groups: Iterable[VolumeGroup]) -> VolumeGroup:
    """Raises OperationError if no volume with one phone has this name."""
    known = {name: group for group in groups for name in group.volumes}
    if volume in known:
        return known[volume]
    if MOVED in volume and volume.partition(MOVED)[0] in known:
        raise OperationError(
            f"{volume} is a set-aside copy; `{advice.choose_hint(volume)}` lets the services use it"
        )
    near = next(
        (name for name in known if name.endswith(f"_{volume}") or volume in known[name].services),
        nearest(volume, known),
    )
    remedy = f"did you mean {near}?" if near else f"these can: {', '.join(sorted(known)) or 'none'}"
    raise OperationError(f"the lab has no volume {volume!r} that can move; {remedy}")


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


def sources(group: VolumeGroup, scan: VolumeScan) -> dict[str, Copy]:
    """The copy that serves of each volume, for a move. A volume that is new is left out."""
    if lines := choosing.explain(group, scan):
        raise OperationError("\n".join(lines))
    found: dict[str, Copy] = {}
    for volume, verdict in choosing.verdicts_of(group, scan).items():
        if verdict.outcome is Outcome.WAITS:
            takeover = f"`{hint('failover', app=group.stack)}` lets a standby take over. "
            raise OperationError(
                f"{volume} is on {verdict.homes[0]}. {scan.why_silent(verdict.homes[0])}. "
                f"{takeover if verdict.record.is_on else ''}If it is lost for good, take it out of "
                f"the lab's file: `{hint('up')}` then looks for a copy"
            )
        if len(verdict.homes) > 1:
            raise OperationError(
                f"{' and '.join(verdict.homes)} each have their own {volume}; first choose one "
                f"with `{advice.choose_hint(volume)}`"
            )
        if verdict.outcome is Outcome.RESTORE:
            raise OperationError(f"no phone has {volume} any more; `{hint('up')}` restores a copy")
        if verdict.outcome is Outcome.SERVES and verdict.best:
            if verdict.best.stack:
                raise OperationError(f"{volume} is still in a store; first run `{hint('up')}`")
            found[volume] = verdict.best
    if not found:
        raise OperationError(f"no phone has {group.label} yet; `{hint('up')}` makes it")
    return found


def choice_of(group: VolumeGroup, named: str, phone: str, scan: VolumeScan) -> dict[str, Copy]:
    """The copy that each volume gets if the user chooses what ``phone`` has under the name
    ``named``. A volume that is left out starts empty."""
    chosen: dict[str, Copy] = {}
    for volume, verdict in choosing.verdicts_of(group, scan).items():
        own = [copy for copy in verdict.copies if copy.phone == phone and copy.is_on_phone]
        # Under its own name, a volume's live data comes before its snapshot.
        current = max(
            (it for it in own if not it.name), key=lambda it: it.is_writable, default=None
        )
        if volume == named:
            best = current
        elif named.startswith(volume + MOVED):
            best = next((copy for copy in own if copy.name == named), None)
            if best is None:
                raise OperationError(
                    f"{phone} does not have {named}; `{hint('volumes')}` lists each copy"
                )
        elif verdict.outcome is Outcome.SERVES and verdict.best:
            best = verdict.best
            if best.stack and best.phone != phone:
                raise OperationError(f"{volume} is in the store of {best.phone}; choose that phone")
        else:
            best = successor(own) if MOVED in named else current
        if best:
            chosen[volume] = best
    return chosen


def question(group: VolumeGroup, chosen: Mapping[str, Copy], phone: str, scan: VolumeScan) -> str:
    """Which data the services get if the named volume is not copied."""
    lines = [f"{group.users} will run on {phone}. Data on other phones stays there."]
    verdicts = choosing.verdicts_of(group, scan)
    for volume, verdict in verdicts.items():
        copy = chosen.get(volume)
        if copy is None or copy.is_empty:
            lines.append(f"- {volume}: starts EMPTY")
        else:
            lines.append(f"- {volume}: the data of {copy.phone} ({advice.describe(copy)})")
        lines += [
            f"  It will not have the newer writes of {advice.describe(other)}"
            for other in verdict.copies
            if not other.is_empty and other.written > (copy.written if copy else 0)
        ]
    for silent in sorted({phone for verdict in verdicts.values() for phone in verdict.silent}):
        lines.append(
            f"{silent} may have newer data, and may still run the services. First switch it off."
        )
    return "\n".join(lines)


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
        parcels = [
            volume_files.describe(self.found.hosts[source], self.held(volume, source))
            for volume, source in origins.items()
            if source != self.target
        ]
        self._check_room(parcels)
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
                self._keep_sources(parcels, generation)
                stopped = self._stop()
                self._unpack_own(chosen)
                self._transfer(parcels, generation, stopped)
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
            # So a home or standby that is off now never serves again.
            with self.found.manager() as manager:
                in_swarm.write_record(manager, stack, Record(record.epoch + 1, self.target, OFF))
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

    def _keep_sources(self, parcels: Iterable[BackupVolume], generation: int) -> None:
        """Without a generation, only its running task shows that a phone has the valid data."""
        for parcel in parcels:
            if not self.found.scan.generation(parcel.name):
                on_phones.claim(self.found.hosts[parcel.phone], parcel.name, generation - 2)

    def _check_room(self, parcels: Iterable[BackupVolume]) -> None:
        needed = sum(parcel.size for parcel in parcels)
        free = self.found.scan.inventories[self.target].free_disk_mb * _MB
        if needed and needed + SPARE_MB * _MB > free:
            raise OperationError(
                f"{self.target} has only {format_size(free)} free, but the data needs "
                f"{format_size(needed)}; make room, or choose a different phone"
            )

    def _transfer(
        self, parcels: Sequence[BackupVolume], generation: int, stopped: Sequence[str]
    ) -> None:
        hosts = self.found.hosts
        target = hosts[self.target]
        for parcel in parcels:
            name, source = parcel.name, hosts[parcel.phone]
            if old := on_phones.retire(target, name, parcel.stack):
                self.echo(stores.kept_as(old, self.target))
            self.echo(
                f"copying {name} from {parcel.phone} to {self.target}: {format_size(parcel.size)}"
            )
            pieces = volume_files.download(source, self.held(name, parcel.phone))
            with connect(target) as session:
                volume_files.unpack(session, parcel, self._with_progress(parcel, pieces))
            self.echo(f"{name}: comparing checksums")
            if on_phones.checksum(target, name, unpacked=True) != on_phones.checksum(source, name):
                raise OperationError(f"{name}: the checksums on the two phones differ")
            self.echo(f"{name}: the checksums are equal")
        if self._stopped() != stopped or self._users():
            raise OperationError(f"something started {self.group.users} during the move")
        for parcel in parcels:
            if parcel.name in volume_files.list_volumes(target):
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
