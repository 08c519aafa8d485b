"""Where the copies of volumes go, how old they are, and which services make their own. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from components.compose.identifiers import BACKUP_LABEL
from components.config import BackupConfig, PhoneConfig
from components.project.spans import format_duration

if TYPE_CHECKING:
    from components.compose import Service, StackSpec

READ_SCRIPT = "read_copies.sh"
# The user on each phone as whom other phones leave their copies.
GUEST = "cloudlet-copies"
# With two copies, the data survives if its phone and one more die.
COPIES = 2


def places(backup: BackupConfig, phones: Sequence[PhoneConfig], own: str) -> list[str]:
    """Lines with a name and the address for restic, the best place for the phone ``own`` first.

    Those are the phones that the lab's file names, and then the phones that follow ``own``, so that
    the copies of a large lab are spread over it.
    """
    if backup.addresses:
        return [f"{_name(address)} {address}" for address in backup.addresses]
    start = [phone.name for phone in phones].index(own) + 1
    preferred = {name: number for number, name in enumerate(backup.phones)}
    return [
        f"{phone.name} sftp://{GUEST}@{phone.address}:{ssh_port(phone)}/volumes"
        for phone in sorted(
            [*phones[start:], *phones[:start]],
            key=lambda phone: preferred.get(phone.name, len(preferred)),
        )
    ]


def are_external(places: Iterable[str]) -> bool:
    """Whether these places are outside of the lab."""
    return not all(f" sftp://{GUEST}@" in place for place in places)


def copies(backup: BackupConfig, phones: int) -> int:
    """How many places get each volume. A phone never keeps the copies of its own volumes."""
    return len(backup.addresses) or max(1, min(COPIES, phones - 1))


def ssh_port(phone: PhoneConfig) -> int:
    """The port of the phone's SSH server for other phones; this computer may go another way."""
    return phone.ssh_port if phone.ssh_host == phone.address else 22


def ssh_place(phone: PhoneConfig) -> str:
    """The phone's SSH server as ``known_hosts`` of the others has it."""
    port = ssh_port(phone)
    return phone.address if port == 22 else f"[{phone.address}]:{port}"


def commands(stacks: Mapping[str, StackSpec]) -> list[str]:
    """Lines with a volume, its service and the command that copies it there, between tabs."""
    return [
        f"{volume}\t{stack.name}_{service.name}\t{' '.join(command.split())}"
        for stack in stacks.values()
        for service in stack.services.values()
        for volume in volumes_of(service)
        if (command := _command(service, volume, stack.name))
    ]


def volumes_of(service: Service) -> Iterator[str]:
    """The named volumes that the service uses."""
    for mount in service.mounts:
        if mount.type == "volume" and mount.source:
            yield mount.source


def copied_volumes(report: str) -> set[str]:
    """The volumes of which a phone keeps copies, from what ``read_copies.sh report`` prints."""
    lines = (line.split("\t") for line in report.splitlines())
    return {name for kind, name, *_ in lines if kind == "kept"}


def parse_time(made: str) -> datetime:
    """restic's time in UTC, to the second."""
    return datetime.fromisoformat(f"{made[:19]}+00:00")


def age(made: str, now: datetime) -> str:
    """How old a copy is; ``made`` is restic's time in UTC."""
    return format_duration(int((now - parse_time(made)).total_seconds()))


def _command(service: Service, volume: str, stack: str) -> str:
    own = service.labels.get(BACKUP_LABEL + volume.removeprefix(f"{stack}_"), "")
    return own or service.labels.get(BACKUP_LABEL + volume, "")


def _name(address: str) -> str:
    """The server in an address, for messages."""
    return re.sub(r"^(s3:https?://|sftp://[^@]*@)", "", address).partition("/")[0]
