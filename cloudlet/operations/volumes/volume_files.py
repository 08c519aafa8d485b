"""Copies the files of a volume from a phone or onto a phone."""

from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import ExitStack, contextmanager
from itertools import chain
from pathlib import Path

from cloudlet.operations.backup import archive
from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.sizes import format_size
from components.remote import shell, streams
from components.remote.ssh import Host, Session, connect
from components.storage.volumes import capture, on_phones
from components.storage.volumes.on_phones import FILES
from components.storage.volumes.replacing import VolumeReplacement

from .mounted import PhoneVolume

# Counting many small files takes an old phone minutes.
TIMEOUT_SECONDS = 900.0


def describe(host: Host, held: PhoneVolume) -> BackupVolume:
    """Returns the volume's owner, mode, image history and approximate size on this phone."""
    volume = held.volume
    printed = on_phones.run(host, FILES, "look", volume.name, seconds=TIMEOUT_SECONDS)
    owner, mode, kilobytes, *images = printed.split()
    return BackupVolume(
        name=volume.name,
        stack=volume.stack,
        phone=host.name,
        owner=owner,
        mode=mode,
        constraints=volume.constraints,
        everywhere=volume.everywhere,
        size=int(kilobytes) * 1024,
        images="".join(images),
    )


def dump(host: Host, held: PhoneVolume) -> Generator[bytes]:
    """Streams the tar of the volume's own backup command. Raises PhoneError unless a restore can
    read all of it."""
    line = shell.command("dump", held.volume.name, held.commander, root=True)
    script = shell.script(FILES, {"COMMAND": held.volume.command})
    with connect(host) as session, capture.releasing(session):
        yield from streams.receive(session, line, script)


def stage_saved(file: Path, secret: str, targets: Mapping[BackupVolume, VolumeReplacement]) -> None:
    """Stages each of these volumes of a backup file for its target."""
    begun: set[BackupVolume] = set()
    for volume, pieces in archive.contents(file, secret, targets):
        target = targets[volume]
        with connect(target.host) as session:
            if not volume.has_changes:
                unpack(session, volume, target, pieces)
            elif volume in begun:
                capture.complete(session, target.volume, pieces)
            else:
                capture.unpack_first_pass(session, target.volume, target.stack, pieces)
                begun.add(volume)


def unpack(
    session: Session, volume: BackupVolume, target: VolumeReplacement, pieces: Iterable[bytes]
) -> None:
    """Stages a volume whose backup is the one tar ``pieces``."""
    script = shell.script(FILES, {"ENCODED_IMAGES": volume.images})
    arguments = (target.volume, target.stack, volume.owner, volume.mode)
    line = shell.command_for_data(script, "unpack", *arguments)
    streams.send(session, line, chain([script.encode()], pieces))


@contextmanager
def sending(
    source: Host, name: str, target: VolumeReplacement, echo: Callable[[str], None]
) -> Generator[Callable[[], None]]:
    """Works like :func:`capture.sending`, and shows the progress."""
    echo(f"copying {name} from {source.name} to {target.host.name}: {format_size(target.size)}")
    counter = ByteCounter(what=target.volume, total=target.size)
    with ExitStack() as running:
        with reporting(counter, echo):
            finish = running.enter_context(
                capture.sending(
                    source, name, target.host, target.volume, target.stack, counter.counted
                )
            )
        yield finish
