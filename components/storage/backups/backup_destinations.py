"""Computes the destinations and commands of scheduled volume backups (restic). Does no I/O."""

import hashlib
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Self

from components.base.durations import format_duration
from components.compose.folders.data_folders import is_release
from components.compose.identifiers import BACKUP_LABEL
from components.compose.storage import is_local_data
from components.placement.constraints import Node
from components.placement.groups import meets

if TYPE_CHECKING:
    from components.compose import Service, StackSpec
    from components.config import BackupConfig, PhoneConfig

READ_SCRIPT = "read_copies.sh"
PASSWORDS_SCRIPT = "copy_passwords.sh"
# The SFTP user with which other phones store their backups on a phone.
GUEST = "cloudlet-copies"
# With two backups, the data survives if its phone and one more die.
COPIES = 2


@dataclass(frozen=True, kw_only=True)
class Peer:
    """How other phones and this computer reach a phone that no lab's file describes."""

    name: str
    address: str
    ssh_host: str
    ssh_port: int


@dataclass(frozen=True, kw_only=True)
class Snapshot:
    """One scheduled backup of a volume. ``time`` is restic's timestamp, and ``places`` the number
    of destinations that have it. ``files`` (a count) and ``machine`` are ``-`` if unknown. It
    ``is_behind`` if its data lacks that of an earlier backup. Once restored, it contains the
    backups up to the Unix time ``as_of``. The ``volumes`` of its stack were to be saved at one
    ``moment`` with it, whose name each of their backups has."""

    time: str
    maker: str
    size: int
    files: str
    machine: str
    is_behind: bool
    as_of: int
    moment: str = ""
    volumes: frozenset[str] = frozenset()
    places: int = 1

    @classmethod
    def parse(cls, line: str) -> Self:
        """Parses a line of ``read_copies.sh list``."""
        time, maker, _, _, _, _, size, files, _, _, _, made_on, _, _, _, *rest = line.split()
        moment, volumes, as_of, *marks = rest
        return cls(
            time=time,
            maker=maker,
            size=int(size),
            files=files,
            machine=made_on,
            is_behind=bool(marks),
            as_of=int(as_of),
            moment=moment.strip("-"),
            volumes=frozenset(() if volumes == "-" else volumes.split("+")),
        )


def places(backup: BackupConfig, phones: Sequence[PhoneConfig | Peer], source: str) -> list[str]:
    """Returns the backup destinations of the phone ``source``, best first, as ``NAME URL`` lines.

    Those of ``backup.to`` come first; any after them are only read, for the backups that they got
    earlier. The other phones start after ``source`` and wrap around, which spreads the load.
    """
    external = [f"{_name(address)} {address}" for address in backup.addresses]
    if external and not backup.phones:
        return external
    start = [phone.name for phone in phones].index(source) + 1
    lines = {
        phone.name: f"{phone.name} sftp://{GUEST}@{phone.address}:{ssh_port(phone)}/volumes"
        for phone in (*phones[start:], *phones[:start])
    }
    listed = [lines.pop(name) for name in backup.phones]
    return [*listed, *external, *lines.values()]


def are_external(places: Iterable[str]) -> bool:
    """Returns whether any of these backup destinations is outside the lab."""
    return not all(f" sftp://{GUEST}@" in place for place in places)


def copies(backup: BackupConfig, phones: int, source: str) -> int:
    """Returns how many destinations get each volume of the phone ``source``. That phone is a
    destination only if the lab has no other."""
    if phones == 1 and not backup.addresses:
        return 1
    if listed := {*backup.phones, *backup.addresses}:
        return len(listed - {source})
    return min(COPIES, phones - 1)


def machine(host_key: str) -> str:
    """Returns the id that tells a phone's backups from those of its successor of the same name."""
    return hashlib.sha256(host_key.rpartition(" ")[2].encode()).hexdigest()[:16]


def declared(stacks: Iterable[StackSpec], phone: str) -> list[str]:
    """Returns a line for each local volume: its name, that of its repositories, and the stack with
    whose other volumes it is saved. Each phone has a volume of its own for a global service."""
    uses = sorted(
        (mount.read_only, stack.name, mount.source, service.mode.startswith("global"))
        for stack in stacks
        for service in stack.services.values()
        for mount in service.mounts
        if mount.source in volumes_of(service) and is_local_data(mount)
    )
    owners: dict[str, str] = {}
    lines: set[str] = set()
    for _, stack, volume, is_global in uses:
        repository = f"{volume}@{phone}" if is_global else volume
        lines.add(f"{volume} {repository} {owners.setdefault(volume, stack)}")
    return sorted(lines)


def expected(stacks: Iterable[StackSpec], node: Node, protected: Container[str]) -> list[str]:
    """Returns the repositories of the volumes that can come to a phone without the computer: those
    of the ``protected`` stacks, which fail over, and those that keep no service on their phone."""
    return sorted(
        {
            name
            for stack in stacks
            for service in stack.services.values()
            for mount in service.mounts
            if mount.source in volumes_of(service) and is_local_data(mount)
            if stack.name in protected or mount.source not in service.pinned_volumes
            if meets(node, service.placement.constraints)
            for name in _repositories(mount.source or "", service, stack.name, node.name)
        }
    )


def _repositories(volume: str, service: Service, stack: str, phone: str) -> list[str]:
    """Returns those that a service's mount has on a phone. Leaves out names with a template for one
    task or node, which no second phone uses."""
    volume = re.sub(r"{{\s*\.Service\.Name\s*}}", f"{stack}_{service.name}", volume)
    slots = range(1, service.replicas + 1)
    if service.mode.startswith("global"):
        names = [f"{volume}@{phone}"]
    else:
        names = [re.sub(r"{{\s*\.Task\.Slot\s*}}", str(slot), volume) for slot in slots or [1]]
    return [name for name in names if "{{" not in name]


def peers(known_hosts: Iterable[str]) -> list[str]:
    """Returns the SFTP address of each phone in these lines of a ``known_hosts`` file."""
    patterns = (line.partition(" ")[0] for line in known_hosts)
    return [f"sftp://{GUEST}@{re.sub(r'[][]', '', pattern)}" for pattern in patterns]


def ssh_port(phone: PhoneConfig | Peer) -> int:
    """Returns the SSH port for other phones to use; this computer may use a forwarded port."""
    return phone.ssh_port if phone.ssh_host == phone.address else 22


def ssh_place(phone: PhoneConfig | Peer) -> str:
    """Returns the phone's host pattern for the ``known_hosts`` file of the other phones."""
    port = ssh_port(phone)
    return phone.address if port == 22 else f"[{phone.address}]:{port}"


def commands(stacks: Mapping[str, StackSpec]) -> list[str]:
    """Returns a tab-separated line for each custom backup command: volume, service, command."""
    return [
        f"{volume}\t{stack.name}_{service.name}\t{' '.join(command.split())}"
        for stack in stacks.values()
        for service in stack.services.values()
        for volume in volumes_of(service)
        if (command := _command(service, volume, stack.name))
    ]


def volumes_of(service: Service) -> Iterator[str]:
    """Yields the named volumes that the service mounts."""
    for mount in service.mounts:
        if mount.type == "volume" and mount.source and not is_release(mount.source):
            yield mount.source


def copied_volumes(report: str) -> set[str]:
    """Returns the volumes whose backups a phone stores, from the output of ``read_copies.sh``."""
    lines = (line.split("\t") for line in report.splitlines())
    return {name for kind, name, *_ in lines if kind == "kept"}


def parse_time(made: str) -> datetime:
    """Parses a UTC timestamp of restic, and drops fractions of a second."""
    return datetime.fromisoformat(f"{made[:19]}+00:00")


def format_time(made: str) -> str:
    """Formats one of restic's timestamps so that the user can pass it to `restore --at`."""
    return f"{parse_time(made):%Y-%m-%dT%H:%M:%SZ}"


def age(made: str, now: datetime) -> str:
    """Formats the age of a backup with the restic timestamp ``made``."""
    return format_duration(int((now - parse_time(made)).total_seconds()))


def _command(service: Service, volume: str, stack: str) -> str:
    command = service.labels.get(BACKUP_LABEL + volume.removeprefix(f"{stack}_"), "")
    return command or service.labels.get(BACKUP_LABEL + volume, "")


def _name(address: str) -> str:
    return re.sub(r"^(s3:https?://|sftp://[^@]*@)", "", address).partition("/")[0]
