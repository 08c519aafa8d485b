"""Finds volumes with several copies among which the user must choose, for `status` and warnings."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, cast

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.problems import Problem
from components.placement.groups import VolumeGroup
from components.remote.parallel import gather
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import choosing, inventory
from components.storage.volumes.decision import DataState, VolumeVerdict
from components.storage.volumes.scan_model import VolumeScan

if TYPE_CHECKING:
    from components.dynamic.props import HostProps

# A phone whose Docker needs longer counts as unreachable, which `status` reports separately.
DOCKER_TIMEOUT_SECONDS = 10.0
# Measuring the copies of a large volume may take much longer.
SCAN_TIMEOUT_SECONDS = 30.0


def readable(outputs: Mapping[str, Any]) -> inventory.StoredProps:
    """Returns the outputs of the Pulumi resource ``Volumes``, without the encrypted ones."""
    encrypted = [key for key in ("phones", "groups") if isinstance(outputs.get(key), dict)]
    plain = {key: output for key, output in outputs.items() if key not in encrypted}
    return cast("inventory.StoredProps", plain)


def groups_of(stored: inventory.StoredProps) -> list[VolumeGroup]:
    """Returns the groups of volumes that must share a phone, from the Pulumi state."""
    return [VolumeGroup(**fields) for fields in stored.get("groups", ())]


def phones_of(lab: DeployedLab, host_keys: Mapping[str, str]) -> list[inventory.PhoneProps]:
    """Returns the phones to scan for volumes. ``host_keys`` supplies any missing SSH host keys."""
    return [
        {
            "name": name,
            "host": cast(
                "HostProps",
                host.with_host_key(host.host_key or host_keys.get(name, "")).to_inputs(),
            ),
            "address": phone.address,
            "role": phone.role,
            "labels": dict(phone.labels),
            "availability": phone.availability,
        }
        for name, phone in lab.configured.phones.items()
        for host in (lab.hosts[name],)
    ]


def complete(
    lab: DeployedLab,
    scan: VolumeScan,
    hosts: Mapping[str, Host],
    volumes: Mapping[str, VolumeGroup | None],
) -> VolumeScan:
    """Adds file ages and scheduled backups to ``scan``, to help choose among a volume's copies."""
    backup = lab.configured.backup
    away = bool(backup and backup.addresses)
    scan = replace(scan, passwords=lab.backup_passwords)
    return inventory.complete(scan, hosts, volumes, copies=bool(backup), away=away)


def collect(lab: DeployedLab, outputs: Mapping[str, Any]) -> list[Problem]:
    """Scans the phones, and returns a problem for each volume if it is unclear which of its copies
    has the current data. ``outputs`` are those of the Pulumi resource ``Volumes``."""
    stored = readable(outputs)
    groups = [group for group in groups_of(stored) if group.stack in lab.configured.all_stacks]
    if not groups:
        return []

    def ask() -> list[Problem]:
        scan, hosts = inventory.scan_lab(phones_of(lab, {}), stored, DOCKER_TIMEOUT_SECONDS)
        return [*find(groups, complete(lab, scan, hosts, inventory.volumes_of(groups)))]

    # Such a volume's service does not run, so `status` reports a problem even after a timeout.
    problems = gather({"": ask}, SCAN_TIMEOUT_SECONDS).get("", [])
    return [] if isinstance(problems, PhoneError) else problems


def find(groups: Sequence[VolumeGroup], scan: VolumeScan) -> Iterator[Problem]:
    """Yields a problem for each group of volumes that must stay on one phone, if cloudlet cannot
    tell which copy of a volume has the current data, so that the user must choose."""
    for group in groups:
        if message := "\n  ".join(choosing.explain(group, scan)):
            yield Problem(kind="data-in-doubt", subject=min(group.volumes), message=message)


def unreachable_homes(groups: Sequence[VolumeGroup], scan: VolumeScan) -> Iterator[str]:
    """Yields a warning for each unreachable phone that has the newest data of one of the
    ``groups``. A group is a set of volumes that must stay on one phone."""
    for group in groups:
        verdicts = choosing.verdicts_of(group, scan).values()
        phones = {
            phone
            for verdict in verdicts
            if verdict.outcome is DataState.WAITS
            for phone in verdict.homes
        }
        for phone in sorted(phones):
            yield f"The newest data of {group.label} is on {phone}, which does not answer."


def why_waiting(verdict: VolumeVerdict, scan: VolumeScan) -> str:
    """Names the unreachable phone that stores a volume, and says how to get that phone back."""
    return f"{verdict.volume} is on {verdict.homes[0]}. {scan.why_silent(*verdict.homes)}"
