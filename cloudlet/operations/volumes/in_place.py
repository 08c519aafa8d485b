"""Replaces the contents of volumes on the phones that store them, while the lab is running."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from components.base.errors import CloudletError
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.ssh import Host
from components.services.readiness.waiting import ServiceFailedError, wait_restarted
from components.state import state_edits
from components.storage.downgrades import image_records
from components.storage.volumes import in_swarm, inventory, on_phones, replacing
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.replacing import NoRoomError, VolumeReplacement

from . import conflicts, downtime, homes, open_updates, running_images


def replace_contents(
    lab: DeployedLab,
    replacements: Sequence[VolumeReplacement],
    stage: Callable[[], None],
    echo: Callable[[str], None],
    *,
    stops_first: bool = False,
    yes: bool = False,
) -> None:
    """Stops the volumes' services, swaps in the files that the function ``stage`` prepares, and
    restarts the services. The flag ``yes`` skips the confirmation prompt for data that was written
    by a newer image than the deployed one.

    Raises:
        OperationError, PhoneError: a step has failed, or a service does not start. No data is lost.
    """
    if not replacements:
        return
    holders: dict[str, list[str]] = {}
    for replacement in replacements:
        holders.setdefault(replacement.volume, []).append(replacement.host.name)
    with homes.locked(lab, echo):
        open_updates.end(lab, holders, echo)
        lab_homes = homes.find_deployed_homes(lab)
        _refuse_former_homes(lab_homes, holders)
        downtime.refuse_unnamed_data(lab_homes, holders, lab.configured.all_stacks)
        generations = _new_generations(lab_homes, replacements, holders)
        services = _VolumeServices(
            lab=lab, lab_homes=lab_homes, holders=holders, generations=generations, echo=echo
        )
        claiming = [
            replace(replacement, generation=generations.get(replacement.volume, 0))
            for replacement in replacements
        ]
        if lab_homes.swarm_id:
            with lab_homes.manager() as manager:
                image_records.record_or_warn(manager, lab_homes.answering, echo)

        def stage_and_check() -> None:
            stage()
            _check_stores_are_open(lab_homes, replacements)
            services.records = running_images.admit_staged(lab_homes, replacements, yes=yes)

        try:
            replacing.replace(claiming, stage_and_check, echo, services, stops_first=stops_first)
        except NoRoomError:
            raise
        except ServiceFailedError as error:
            raise OperationError(
                f"{error}\nThe service does not start with the new contents of "
                f"{', '.join(holders)}. `{hint('volumes')}` lists the old data, with the command "
                "that puts it back"
            ) from None
        except CloudletError as error:
            raise OperationError(f"{error}\n{services.next_steps()}") from None
        except KeyboardInterrupt:
            echo(services.next_steps())
            raise


def change_files(
    lab: DeployedLab,
    volume: str,
    host: Host,
    echo: Callable[[str], None],
    change: Callable[[], None],
) -> None:
    """Calls ``change`` while the volume's services are stopped. If it fails, they stay
    stopped, so that the user can repeat it before they write again.

    Raises:
        OperationError, PhoneError: a step has failed, or a service does not start.
    """
    holders = {volume: [host.name]}
    with homes.locked(lab, echo):
        open_updates.end(lab, holders, echo)
        lab_homes = homes.find_deployed_homes(lab)
        _refuse_former_homes(lab_homes, holders)
        _refuse_unfinished_move(lab_homes, volume)
        on_phones.refuse_unmanaged(lab_homes.hosts, holders)
        downtime.refuse_unnamed_data(lab_homes, holders, lab.configured.all_stacks)
        services = _VolumeServices(
            lab=lab, lab_homes=lab_homes, holders=holders, generations={}, echo=echo
        )
        next_steps = (
            f"The services of {volume} may be stopped. Run the same command again to finish, or "
            f"`{hint('refresh up')}` to start them"
        )
        try:
            services.stop()
            change()
            services.start()
        except ServiceFailedError as error:
            raise OperationError(
                f"{error}\nThe service does not start with the new files in {volume}"
            ) from None
        except CloudletError as error:
            raise OperationError(f"{error}\n{next_steps}") from None
        except KeyboardInterrupt:
            echo(next_steps)
            raise


def _check_stores_are_open(
    lab_homes: homes.Homes, replacements: Sequence[VolumeReplacement]
) -> None:
    """Raises OperationError if a stack failed over to its standby phone while new files for its
    volumes were being staged. They would land outside the stack's btrfs disk image, in a volume
    that no service uses. A failover after this check is safe: it unmounts the disk image that holds
    the staged files, so swapping them in fails."""
    groups = inventory.volumes_of(lab_homes.groups)
    for replacement in replacements:
        if replacement.volume not in groups:
            continue
        group = groups[replacement.volume]
        is_protected = decide(replacement.volume, lab_homes.scan, group).record.is_on
        if is_protected and not replacing.room(replacement.host, replacement.volume).is_in_store:
            raise OperationError(
                f"{replacement.host.name} no longer serves {replacement.volume} from its store. "
                f"Run the same command again when `{hint('status')}` shows that "
                f"{replacement.stack} runs"
            )


def _refuse_former_homes(lab_homes: homes.Homes, holders: downtime.Holders) -> None:
    """Raises OperationError if a volume has moved to another phone while the prompt waited."""
    for volume, group in inventory.volumes_of(lab_homes.groups).items():
        serving = decide(volume, lab_homes.scan, group).homes
        if serving and (former := {*holders.get(volume, ())} - {*serving}):
            raise OperationError(
                f"{min(former)} no longer serves {volume}, so nothing was replaced; run "
                f"`{hint('up')}`, and then the same command again"
            )


def _refuse_unfinished_move(lab_homes: homes.Homes, volume: str) -> None:
    """Raises OperationError if the volume's services wait for a killed move that has delivered data
    already. They would start on the old phone, whose copy no longer counts."""
    scan, group = lab_homes.scan, inventory.volumes_of(lab_homes.groups).get(volume)
    if not group or not downtime.stopped(lab_homes, [volume]):
        return
    for name in group.volumes:
        verdict, recorded = decide(name, scan, group), scan.stored.homes.get(name)
        if recorded and not verdict.record.is_on and {*verdict.homes} - {*recorded}:
            raise OperationError(
                f"a move of {name} has not ended, so nothing was replaced; run `{hint('up')}`, "
                "and then the same command again"
            )


def _new_generations(
    lab_homes: homes.Homes, replacements: Sequence[VolumeReplacement], holders: downtime.Holders
) -> dict[str, int]:
    """Returns each volume's next generation, a counter whose highest value marks the current copy.
    Skips volumes that are replicated to a standby phone, and volumes of which other phones may have
    independent data under the same name."""
    scan, groups = lab_homes.scan, inventory.volumes_of(lab_homes.groups)
    mounted: set[str] = set()
    if lab_homes.swarm_id:
        with lab_homes.manager() as manager:
            for spec in in_swarm.services_of(manager, holders).values():
                mounted.update(in_swarm.mounted(spec, holders))
    generations: dict[str, int] = {}
    for replacement in replacements:
        volume, phones = replacement.volume, holders[replacement.volume]
        is_in_store = any(copy.is_open and copy.phone in phones for copy in scan.copies(volume))
        if volume in groups:
            is_only_home = {*decide(volume, scan, groups[volume]).homes} <= {*phones}
        else:
            is_only_home = volume not in mounted
        if is_only_home and not is_in_store and len(phones) == 1:
            _refuse_unreachable_home(lab_homes, replacement)
            last = max(scan.generation(volume), scan.record(replacement.stack).epoch)
            generations[volume] = on_phones.next_generation(last)
    return generations


def _refuse_unreachable_home(lab_homes: homes.Homes, replacement: VolumeReplacement) -> None:
    """Refuses if the volume's phone is unreachable: it may serve its old data when it returns."""
    verdict = decide(replacement.volume, lab_homes.scan, stack=replacement.stack)
    if verdict.outcome is DataState.WAITS:
        raise OperationError(
            f"{conflicts.why_waiting(verdict, lab_homes.scan)}. If it is permanently lost, "
            f"remove it from {lab_source()}"
        )


@dataclass(kw_only=True)
class _VolumeServices:
    """Stops and starts services while their volumes' contents are replaced. Pulumi's state notes
    the stopped services, so `up` can restart them. ``records`` has each volume's new list of the
    images that wrote its data, which is saved before the services start."""

    lab: DeployedLab
    lab_homes: homes.Homes
    holders: Mapping[str, Collection[str]]
    generations: Mapping[str, int]
    echo: Callable[[str], None]
    records: Mapping[VolumeReplacement, str] = frozendict()
    may_be_stopped: bool = False

    def stop(self) -> None:
        stack = self.lab.stack
        state = state_edits.without_deletion(stack.read_state(), self._new_homes())
        stack.replace_state(state_edits.begin_move(state, self.holders))
        self.may_be_stopped = True
        downtime.stop(self.lab_homes, self.holders, self.echo)

    def start(self) -> None:
        for replacement, text in self.records.items():
            image_records.write(replacement.host, {replacement.volume: text})
        new_homes = self._new_homes()
        if self.lab_homes.swarm_id:
            with self.lab_homes.manager() as manager:
                in_swarm.label(manager, new_homes)
        started = downtime.resume(self.lab_homes, self.holders)
        for service in started:
            self.echo(f"restarting {service}")
        state = state_edits.without_move(self.lab.stack.read_state(), self.holders)
        for volume, (phone,) in new_homes.items():
            state = state_edits.end_move(state, [volume], phone, self.generations[volume])
        self.lab.stack.replace_state(state)
        for service in started:
            with self.lab_homes.manager() as manager:
                wait_restarted(manager, service, self.lab_homes.hosts, ignores_earlier_update=True)

    def _new_homes(self) -> dict[str, list[str]]:
        return {volume: [*self.holders[volume]] for volume in self.generations}

    def next_steps(self) -> str:
        if not self.may_be_stopped:
            return f"The data in {', '.join(self.holders)} has not changed"
        # A plain `up` starts only the services of volumes with a primary phone.
        return (
            f"No data is lost, but the services of {', '.join(self.holders)} may be stopped. Run "
            f"the same command again to finish, or `{hint('refresh up')}` to start them"
        )
