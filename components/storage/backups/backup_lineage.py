"""Records which scheduled backups a volume's data contains, and reads whether it lacks one.

File times cannot show that: a database writes to old data as soon as it starts. So a volume has an
*origin*, ``AS_OF-BRANCH``, and so has each backup of it. The data contains all backups up to the
Unix time AS_OF, and those of its own branch. BRANCH is the time at which the data came into use.
Data that lacks a backup is *behind*; ``scripts/include/origins.sh`` decides that on the phone.

A volume without an origin is from an older release, or the user has chosen its data. Its phone then
gives it an origin that contains all backups so far.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from components.project.hints import hint
from components.remote.parallel import query_reachable
from components.remote.ssh import Host
from components.storage.volumes import on_phones

from .backup_destinations import READ_SCRIPT, format_time


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """How a volume on one phone compares with its scheduled backups. ``newer`` is restic's time of
    the newest backup that it lacks. ``unread`` has the errors of destinations not yet compared."""

    volume: str
    phone: str
    newer: str
    unread: str
    owner: str = ""
    """The phone, if each has its own volume of this name, as for a global service."""

    def message(self) -> str:
        if not self.newer:
            return (
                f"{self.volume} was restored, but a newer scheduled backup may be on "
                f"{self.unread}. {self.phone} asks again, and `{hint('status')}` shows the result"
            )
        time = format_time(self.newer)
        return (
            f"{self.volume} on {self.phone} lacks the data of its scheduled backup of {time}. "
            f"`{hint('restore', volumes=self.volume, phone=self.owner, at=time)}` restores that "
            "backup, and sets the present data aside; "
            f"`{hint('restore', volumes=self.volume, phone=self.owner, keep=True)}` keeps the "
            "present data"
        )


def begin(host: Host, volume: str, as_of: float, branch: int = 0) -> None:
    """Records that the volume has its data of the time ``as_of``, and lacks any later backup."""
    _write(host, volume, f"{int(as_of)}-{branch or on_phones.next_generation(int(as_of))}")


def accept(host: Host, volume: str) -> None:
    """Records that the user prefers the volume's present data to all its scheduled backups."""
    _write(host, volume, "")


def carry(source: Host, target: Host, volume: str) -> None:
    """Gives a copy of the volume the origin that it has on the phone ``source``."""
    _write(target, volume, on_phones.run(source, on_phones.HOME, "origin", volume).strip())


def _write(host: Host, volume: str, origin: str) -> None:
    on_phones.run(host, on_phones.HOME, "set_origin", volume, origin)


def parse(phone: str, text: str) -> Iterator[Comparison]:
    """Parses the lines ``compared`` of ``read_copies.sh``: volumes that are, or may be, behind."""
    for kind, *rest in (line.split("\t") for line in text.splitlines()):
        if kind == "compared":
            volume, _, owner = rest[0].partition("@")
            yield Comparison(volume=volume, phone=phone, newer=rest[1], unread=rest[2], owner=owner)


def compare_restored(hosts: Mapping[str, Host]) -> Iterator[Comparison]:
    """Lets the phones compare their restored volumes now. One that fails does so on schedule."""

    def ask(host: Host) -> str:
        return on_phones.run(host, READ_SCRIPT, "compare_restored", seconds=on_phones.FILES_SECONDS)

    for phone, text in query_reachable(ask, hosts).items():
        yield from parse(phone, text)
