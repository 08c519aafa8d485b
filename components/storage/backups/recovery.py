"""Restores a lost volume from its newest scheduled backup, before its services start."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial

from components.project.hints import hint
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import advice, inventory, replacing
from components.storage.volumes.choosing import Choice
from components.storage.volumes.scan_model import Copy, HomeError, VolumeScan

from . import backup_lineage, lending


def restore(
    copy: Copy, choice: Choice, hosts: Mapping[str, Host], passwords: lending.Passwords
) -> Iterator[str]:
    """Restores a volume's scheduled backup on the volume's new phone, and yields messages.

    Raises:
        HomeError: no reachable phone may run the services that use the volume.
        PhoneError: the backup cannot be restored.
    """
    group, volume = choice.group, copy.volume
    if not choice.home:
        raise HomeError(
            f"{volume} was on {copy.phone}, and no phone that answers may run {group.users}. "
            f"Give the labels of {copy.phone} to a different phone, which then gets the backup"
        )
    for phone in choice.home:
        host, stack = hosts[phone], group.stack_of(volume)
        lines: list[str] = []
        # The caller sets the generation. The downgrade check runs when the node is labelled.
        replacing.replace(
            [
                replacing.VolumeReplacement(
                    volume=volume, stack=stack, host=host, size=copy.size or 0
                )
            ],
            partial(_stage, host, copy, stack, passwords),
            lines.append,
        )
        yield from lines
        yield (
            f"{volume} was on {copy.phone} only. {phone} now has its newest backup, "
            f"{advice.age(copy)} old"
        )


def _stage(host: Host, copy: Copy, stack: str, passwords: lending.Passwords) -> None:
    # By its time: if a destination stops answering now, the newest backup would be an older one.
    time = f"{datetime.fromtimestamp(copy.written, UTC):%Y-%m-%dT%H:%M:%S}"
    lending.read(host, passwords, "bring", copy.volume, stack, copy.phone, time)
    backup_lineage.begin(host, copy.volume, copy.as_of)


def stale_data_warnings(
    volume: str, choice: Choice, scan: VolumeScan, hosts: Mapping[str, Host]
) -> Iterator[str]:
    """Yields a warning for each lost phone that left a backup of the volume. Swarm may have moved
    the volume's service to another phone, where it started with an empty volume."""
    asked = [phone for phone in scan.nodes if phone in scan.inventories]
    if volume in scan.stored.homes or not asked:
        return
    for lost in sorted({*filter(scan.is_gone, hosts)} - {*choice.home}):
        with suppress(PhoneError):
            if copy := inventory.newest_scheduled(
                hosts, asked[0], volume, lost, passwords=scan.passwords
            ):
                yield (
                    f"{volume} was on {lost}, and is on {', '.join(choice.home)} now. If it "
                    f"started empty there, `{hint('restore', volumes=volume, phone=lost)}` "
                    f"replaces it by the last backup of {lost}, {advice.age(copy)} old"
                )
