"""Writes volumes into a backup file. Those of one stack get one moment, also on several phones."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace

from cloudlet.operations.volumes import volume_files
from cloudlet.operations.volumes.mounted import PhoneVolume
from components.base.sizes import format_size
from components.remote.ssh import Host, connect
from components.storage.volumes import capture
from components.storage.volumes.capture import Capture

from .archive import BackupVolume, BackupWriter


def save(
    hosts: Mapping[str, Host],
    held: Iterable[PhoneVolume],
    writer: BackupWriter,
    echo: Callable[[str], None],
) -> Iterator[BackupVolume]:
    """Yields each volume when it is saved. Raises PhoneError."""
    together: dict[tuple[str, str], list[PhoneVolume]] = {}
    for one in held:
        # Each phone has its own data in the volume of a global service.
        owner = one.phone if one.volume.everywhere else ""
        together.setdefault((one.volume.stack, owner), []).append(one)
    for volumes in together.values():
        for volume in _save_together(hosts, volumes, writer, echo):
            echo(f"saved {volume.name} of {volume.phone}: {format_size(volume.size)}")
            yield volume


def _save_together(
    hosts: Mapping[str, Host],
    held: Sequence[PhoneVolume],
    writer: BackupWriter,
    echo: Callable[[str], None],
) -> list[BackupVolume]:
    captured = [one for one in held if not one.commander]
    saved: list[BackupVolume] = []
    with ExitStack() as running:
        captures: dict[str, Capture] = {}
        for phone in sorted({one.phone for one in captured}):
            session = running.enter_context(connect(hosts[phone]))
            names = [one.volume.name for one in captured if one.phone == phone]
            captures[phone] = running.enter_context(capture.capturing(session, names))
        # A dump comes just before the moment, so the files that it names are in the other volumes.
        for one in sorted(held, key=lambda one: bool(one.commander)):
            volume = volume_files.describe(hosts[one.phone], one)
            if one.commander:
                pieces = volume_files.dump(hosts[one.phone], one)
            else:
                pieces = captures[one.phone].files(volume.name)
            size = writer.add_files(volume, pieces)
            saved.append(replace(volume, size=size, has_changes=not one.commander))
        if captures and not capture.take_moment([*captures.values()]):
            echo(
                f"warning: the wifi was too slow to pause {', '.join(captures)} together, so the "
                f"volumes of {held[0].volume.stack} may be some seconds apart"
            )
        for volume in saved:
            if volume.has_changes:
                writer.add_changes(volume, captures[volume.phone].changes(volume.name))
    return saved
