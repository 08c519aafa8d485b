"""Replaces volume contents for `restore`, `move`, an update's rollback and `cp` of a database.

The new files are staged beside the old ones, and synced. One command on the phone then sets the old
files aside, renames the new ones, and sets the data's version number. So a volume always has all
its old files or all its new ones, and after any interruption the caller can start again.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from components.base.sizes import format_size
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError
from components.storage.failover import stores

from . import capture, on_phones

SCRIPT = "volume_replace.sh"
# Disk reserved for Docker and the services. They do not share a failover store's space.
SPARE_MB = 100
STORE_SPARE_MB = 16
_KB = 1024
_MB = 1024 * _KB


class NoRoomError(PhoneError):
    """The new files do not fit beside the old ones. No service was stopped."""


@dataclass(frozen=True, kw_only=True)
class VolumeReplacement:
    """The replacement of one volume's contents on one phone.

    ``size`` is the disk space that the new files need, in bytes. ``generation`` is the data's new
    version number; it is ignored if it is 0 or the volume is in a btrfs image for failover.
    ``kept_as`` names the volume that keeps the old files; if it exists, an earlier run created it.
    """

    volume: str
    stack: str
    host: Host
    size: int = 0
    generation: int = 0
    kept_as: str = ""


@dataclass(frozen=True, kw_only=True)
class Room:
    """Disk space in bytes: ``used`` by a volume, free on its file system (``beside``), and free on
    the phone's ``disk``. The last two differ for a volume in a btrfs disk image for failover."""

    used: int
    beside: int
    disk: int
    is_in_store: bool


class Writers(Protocol):
    """The services that use the volumes whose contents are being replaced."""

    def stop(self) -> None:
        """Stops the services, and waits until no container uses the volumes."""

    def start(self) -> None:
        """Starts the services, even those that an interrupted run stopped, and waits for them."""


def replace(
    replacements: Sequence[VolumeReplacement],
    stage: Callable[[], object],
    echo: Callable[[str], None],
    writers: Writers | None = None,
    *,
    stops_first: bool = False,
    prepare: Callable[[], object] = lambda: None,
    resumes: bool = False,
) -> None:
    """Replaces the volumes' contents with the files that the callback ``stage`` writes.

    The ``writers`` keep running during ``stage``, except with ``stops_first``. They always run
    during ``prepare``, which comes first. Without writers, the caller must stop the services; the
    phone refuses to replace a volume in use. With ``resumes``, files staged by an interrupted run
    stay, and each ``size`` must count only the missing files.

    Raises:
        PhoneError: a step has failed. No data is lost, but the writers may be stopped.
    """
    # What an interrupted run has staged would count against the free disk.
    discarded = () if resumes else replacements
    for replacement in discarded:
        abandon(replacement.host, replacement.volume, echo)
    check_room(replacements)
    try:
        prepare()
        if writers and stops_first:
            writers.stop()
        stage()
    except Exception:
        with suppress(PhoneError):
            for replacement in discarded:
                abandon(replacement.host, replacement.volume, echo)
        raise
    if writers and not stops_first:
        writers.stop()
    for on_phone in _by_phone(replacements):
        _commit(on_phone, echo)
    if writers:
        writers.start()


def check_room(replacements: Sequence[VolumeReplacement]) -> None:
    """Raises NoRoomError unless each disk and btrfs disk image can hold the old and new files."""
    for on_phone in _by_phone([replacement for replacement in replacements if replacement.size]):
        rooms = [
            (replacement, room(replacement.host, replacement.volume)) for replacement in on_phone
        ]
        stored = [(replacement, space) for replacement, space in rooms if space.is_in_store]
        for replacement, space in stored:
            needed = sum(other.size for other, _ in stored if other.stack == replacement.stack)
            where = f"the store of {replacement.stack} on {replacement.host.name}"
            remedy = f"raise stacks.{replacement.stack}.failoverSize, and run `{hint('up')}`"
            _require(needed + STORE_SPARE_MB * _MB, space.beside, where, remedy)
        # Old files in a failover store are set aside by copying them to the disk.
        needed = sum(
            space.used if space.is_in_store else replacement.size for replacement, space in rooms
        )
        remedy = f"make room: `{hint('volumes')}` lists old copies that you may delete"
        _require(needed + SPARE_MB * _MB, rooms[0][1].disk, on_phone[0].host.name, remedy)


def room(host: Host, volume: str) -> Room:
    """Returns the used and free disk space for a volume, which need not exist on the phone."""
    *numbers, in_store = _run(host, "room", volume).split()
    used, beside, disk = (int(number) * _KB for number in numbers)
    return Room(used=used, beside=beside, disk=disk, is_in_store=in_store == "yes")


def stage_copy(host: Host, name: str, volume: str) -> None:
    """Copies the unused volume ``name`` next to the files of ``volume``, to replace them later."""
    _run(host, "stage", name, volume)


def stage_from(source: Host, name: str, target: VolumeReplacement) -> None:
    """Works like :func:`stage_copy` for a volume ``name`` on the phone ``source``."""
    with capture.sending(source, name, target.host, target.volume, target.stack) as finish:
        finish()


def stage_empty(host: Host, volume: str) -> None:
    """Stages an empty folder to replace the files of ``volume``."""
    _run(host, "empty", volume)


def staged_images(host: Host, volume: str) -> str:
    """Returns the image history of the files staged to replace ``volume``; empty if none."""
    return _run(host, "images", volume)


def abandon(host: Host, volume: str, echo: Callable[[str], None]) -> None:
    """Deletes the files staged to replace ``volume``, and aborts a running transfer."""
    for name in _run(host, "abandon", volume).split():
        echo(stores.kept_as(name, host.name))


def _commit(replacements: Sequence[VolumeReplacement], echo: Callable[[str], None]) -> None:
    words: list[str] = []
    for replacement in replacements:
        words += [
            replacement.volume,
            replacement.stack,
            str(replacement.generation),
            replacement.kept_as or "-",
        ]
    for name in _run(replacements[0].host, "commit", *words).split():
        echo(stores.kept_as(name, replacements[0].host.name))


def _require(needed: int, free: int, where: str, remedy: str) -> None:
    if needed > free:
        raise NoRoomError(
            f"{where} has only {format_size(free)} free, but the data needs "
            f"{format_size(needed)}; {remedy}"
        )


def _by_phone(replacements: Iterable[VolumeReplacement]) -> Iterable[list[VolumeReplacement]]:
    replacements_by_phone: dict[str, list[VolumeReplacement]] = {}
    for replacement in replacements:
        replacements_by_phone.setdefault(replacement.host.name, []).append(replacement)
    return replacements_by_phone.values()


def _run(host: Host, *arguments: str) -> str:
    return on_phones.run(host, SCRIPT, *arguments, seconds=on_phones.FILES_SECONDS)
