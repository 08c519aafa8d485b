"""Copies the files of a volume from a phone or onto a phone."""

from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import chain

from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.terminal.progress import ByteCounter, reporting
from components.base.sizes import format_size
from components.remote import shell, streams
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, connect
from components.storage.volumes import on_phones
from components.storage.volumes.on_phones import FILES, checksum
from components.storage.volumes.replacing import VolumeReplacement

from .mounted import MountedVolume, PhoneVolume

# Deleting many small files, and counting them, takes an old phone minutes.
TIMEOUT_SECONDS = 900.0
RELEASE_TIMEOUT_SECONDS = 20.0
# Every tar has this magic string at this offset, in the header of its first file.
_TAR_MARK, _TAR_MARK_AT = b"ustar", 257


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


def download(host: Host, held: PhoneVolume) -> Generator[bytes]:
    """Streams the volume's files as a tar. Containers that use the volume are paused meanwhile,
    unless the service's own backup command produces the tar.

    Raises:
        PhoneError: the copy is not complete.
    """
    volume = held.volume
    containers = [container for _, container in held.containers]
    makers = [container for service, container in held.containers if service == volume.services[0]]
    settings: dict[str, str] = {}
    if volume.command and makers:
        containers, settings = makers[:1], {"COMMAND": volume.command}
    with connect(host) as session:
        line = shell.command("take", volume.name, *containers, root=True)
        pieces = streams.receive(session, line, shell.script(FILES, settings))
        start = b""
        while len(start) < _TAR_MARK_AT + len(_TAR_MARK) and (piece := next(pieces, b"")):
            start += piece
        if not start[_TAR_MARK_AT:].startswith(_TAR_MARK):
            what = f"the command {volume.command!r}" if settings else "tar"
            raise PhoneError(f"{host.name}: {volume.name}: {what} printed no tar archive")
        try:
            yield from chain([start], pieces)
        except PhoneError:
            # The script cannot unpause the containers if it was killed.
            with suppress(PhoneError):
                run_script(session, FILES, "release", seconds=RELEASE_TIMEOUT_SECONDS)
            raise


@contextmanager
def paused(session: Session, volume: str, seconds: int) -> Generator[None]:
    """Pauses the volume's containers during the ``with`` block, which may last a minute more than
    ``seconds``. Raises PhoneError at its end if the pause has not lasted."""
    script = shell.script(FILES)
    with streams.held(
        session, shell.command_for_data(script, "hold", volume, str(seconds)), script
    ):
        yield


def unpack(session: Session, volume: BackupVolume, pieces: Iterable[bytes]) -> None:
    """Unpacks the tar stream ``pieces`` into a staging folder, which later replaces the volume."""
    line = shell.command_for_data(
        script := shell.script(FILES, {"ENCODED_IMAGES": volume.images}),
        "unpack",
        volume.name,
        volume.stack,
        volume.owner,
        volume.mode,
    )
    streams.send(session, line, chain([script.encode()], pieces))


def stage_from(
    source: Host, name: str, target: VolumeReplacement, echo: Callable[[str], None] = lambda _: None
) -> None:
    """Copies the volume ``name`` from the phone ``source`` into a staging folder on the phone of
    ``target``. Raises PhoneError if the copy is incomplete or its checksum differs."""
    volume = MountedVolume(name=name, stack=target.stack, services=())
    held = PhoneVolume(volume=volume, phone=source.name)
    contents = replace(describe(source, held), name=target.volume)
    echo(f"copying {name} from {source.name} to {target.host.name}: {format_size(contents.size)}")
    with connect(target.host) as session:
        counter = ByteCounter(what=contents.name, total=contents.size)
        with reporting(counter, echo):
            unpack(session, contents, counter.counted(download(source, held)))
    echo(f"{name}: comparing checksums")
    if checksum(target.host, target.volume, unpacked=True) != checksum(source, name):
        raise PhoneError(f"{name}: the checksums on the two phones differ")
    echo(f"{name}: the checksums are equal")
