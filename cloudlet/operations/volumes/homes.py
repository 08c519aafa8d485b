"""Scans a lab's phones for the copies of each volume, and finds the copy with the current data."""

from collections.abc import Callable, Collection, Generator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Any

from cloudlet.operations import last_deployed
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.program.stack_files import stacks
from cloudlet.pulumi_run import exports
from components.compose import ComposeError
from components.placement.groups import VolumeGroup, volume_groups
from components.project.file_lock import exclusive
from components.project.hints import hint
from components.project.layout import current_layout
from components.remote.engine_api import Engine
from components.remote.ssh import Host
from components.remote.swarm_api import any_manager
from components.state import state_edits
from components.state.saved_state import resources_in
from components.state.storage import stored_volumes
from components.storage.backups.backup_destinations import volumes_of
from components.storage.volumes import choosing, inventory
from components.storage.volumes.decision import DataState
from components.storage.volumes.scan_model import VolumeScan

from . import conflicts


@dataclass(frozen=True, kw_only=True)
class Homes:
    """The result of scanning the phones for volumes. ``hosts`` includes phones removed since the
    last `up`. Each of the ``groups`` has volumes that must share a phone. ``mounted`` names all
    volumes that the compose files mount."""

    groups: Sequence[VolumeGroup]
    scan: VolumeScan
    hosts: Mapping[str, Host]
    swarm_id: str
    mounted: Collection[str] = ()

    @property
    def answering(self) -> dict[str, Host]:
        return {phone: self.hosts[phone] for phone in self.scan.inventories}

    def manager(self) -> AbstractContextManager[Engine]:
        """Connects to any manager. Tries all phones, because a role change in the lab's
        configuration may not have been applied yet."""
        return any_manager([*self.answering.values()] or [*self.hosts.values()], self.swarm_id)


@contextmanager
def locked(lab: DeployedLab, echo: Callable[[str], None]) -> Generator[None]:
    """Takes a local lock, so that only one command at a time moves or replaces volumes."""
    lock = current_layout().generated / f"move-{lab.swarm_id}.lock"
    with exclusive(lock, lambda: echo("waiting until a different move or restore has ended")):
        # The command that had the lock may have changed the state.
        exports.forget()
        yield


def find_homes(lab: DeployedLab, measured: Collection[str] = ()) -> Homes:
    """Scans the phones for the volumes in the current compose files, and reads the size and age of
    the volumes in ``measured``. Raises OperationError if a compose file is invalid."""
    try:
        specs = stacks(lab.configured, ROOT, last_deployed.read(lab.configured))[0].values()
    except ComposeError as error:
        raise OperationError(str(error)) from None
    mounted = {
        name for spec in specs for service in spec.services.values() for name in volumes_of(service)
    }
    groups = volume_groups(specs, protected=lab.configured.stores)
    return _find(lab, groups, mounted, measured)


def find_deployed_homes(lab: DeployedLab, blank: str = "", measured: Collection[str] = ()) -> Homes:
    """Scans the phones for the volumes of the last `up`. Reads no compose file, because the user
    may be editing one. ``blank`` names a new phone without Docker, which counts as empty."""
    return _find(lab, None, (), measured, blank)


def warnings(lab: DeployedLab, blank: str = "") -> list[str]:
    """Returns warnings about volumes whose current data is unreachable or cannot be identified."""
    if not conflicts.groups_of(stored_outputs(lab.stack.read_state())):
        return []
    lab_homes = find_deployed_homes(lab, blank)
    explanations = (choosing.explain(group, lab_homes.scan) for group in lab_homes.groups)
    next_steps = f"`{hint('up')}` shows the details and the next steps."
    return [
        *conflicts.unreachable_homes(lab_homes.groups, lab_homes.scan),
        *(f"{lines[0]} {next_steps}" for lines in explanations if lines),
    ]


def unreadable(lab: DeployedLab) -> dict[str, str]:
    """Returns the volumes whose newest data Docker cannot read now, each with the reason. The
    reason is empty if the primary phone is unreachable."""
    if not conflicts.groups_of(stored_outputs(lab.stack.read_state())):
        return {}
    lab_homes = find_deployed_homes(lab)
    reasons: dict[str, str] = {}
    for group in lab_homes.groups:
        for volume, verdict in choosing.verdicts_of(group, lab_homes.scan).items():
            if verdict.outcome is DataState.WAITS:
                reasons[volume] = ""
            elif verdict.needs_user or verdict.outcome is DataState.RESTORE:
                reasons[volume] = f"No phone serves {volume}; `{hint('up')}` has the next steps."
            elif verdict.best and verdict.best.stack and not verdict.best.is_open:
                reasons[volume] = f"{verdict.best.phone} is not serving {volume}."
    return reasons


def _find(
    lab: DeployedLab,
    groups: Sequence[VolumeGroup] | None,
    mounted: Collection[str],
    measured: Collection[str],
    blank: str = "",
) -> Homes:
    state = lab.stack.read_state()
    stored = stored_outputs(state)
    deployed = conflicts.groups_of(stored)
    in_code, declared = (
        lab.configured.program_stacks,
        {group.stack for group in lab.declared_groups},
    )
    newest = [*lab.declared_groups, *(group for group in deployed if group.stack not in declared)]
    of_program = [group for group in newest if group.stack in in_code]
    program_volumes = {volume for group in of_program for volume in group.volumes}
    others = deployed if groups is None else groups
    groups = [
        *(group for group in others if program_volumes.isdisjoint(group.volumes)),
        *of_program,
    ]
    mounted = {*mounted, *program_volumes}
    keys = state_edits.contacted_host_keys(state)
    # Only a command that changes volumes needs Docker. The list of all copies must also work after
    # `down`, when no Docker runs.
    acts = measured != inventory.ALL
    scan, hosts = inventory.scan_lab(conflicts.phones_of(lab, keys), stored, needs_docker=acts)
    if blank in scan.silent:
        scan = inventory.with_blank_phones(scan, [blank])
    if measured:
        scan = inventory.with_ages(scan, hosts, measured)
    scan = conflicts.complete(lab, scan, hosts, inventory.volumes_of(groups))
    swarm_id = state_edits.swarm_id(state)
    return Homes(groups=groups, scan=scan, hosts=hosts, swarm_id=swarm_id, mounted=mounted)


def stored_outputs(state: Mapping[str, Any]) -> inventory.StoredProps:
    """Returns what the last `up` knew of the volumes, without the encrypted parts."""
    return conflicts.readable(stored_volumes(resources_in(state)))
