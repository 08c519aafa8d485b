"""Copies the files of a volume from a phone or onto a phone."""

from collections.abc import Generator, Iterable
from contextlib import suppress
from itertools import chain

from cloudlet.operations.backup.archive import BackupVolume
from components.remote import shell, streams
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, connect
from components.volumes.on_phones import FILES

from .mounted import PhoneVolume

# Deleting many small files, and counting them, takes an old phone minutes.
SECONDS = 900.0
RELEASE_SECONDS = 20.0
# Every tar has this word at this offset, in the header of its first file.
_TAR_MARK, _TAR_MARK_AT = b"ustar", 257


def list_volumes(host: Host) -> set[str]:
    """The volumes that a phone has, with their files."""
    with connect(host) as session:
        return set(_run(session, "list").split())


def describe(host: Host, held: PhoneVolume) -> BackupVolume:
    """How the volume is kept on this phone, with about its size."""
    volume = held.volume
    with connect(host) as session:
        owner, mode, kilobytes = _run(session, "look", volume.name).split()
    return BackupVolume(
        name=volume.name,
        stack=volume.stack,
        phone=host.name,
        owner=owner,
        mode=mode,
        constraints=volume.constraints,
        everywhere=volume.everywhere,
        size=int(kilobytes) * 1024,
    )


def download(host: Host, held: PhoneVolume) -> Generator[bytes]:
    """The volume's files as a tar.

    Containers that use it are paused meanwhile, unless a command of the service makes the copy.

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
                run_script(session, FILES, "release", seconds=RELEASE_SECONDS)
            raise


def unpack(session: Session, volume: BackupVolume, pieces: Iterable[bytes]) -> None:
    """Puts the files beside those that the volume has now; :func:`swap` then makes them its own."""
    line = shell.command_for_data(
        script := shell.script(FILES),
        "unpack",
        volume.name,
        volume.stack,
        volume.owner,
        volume.mode,
    )
    streams.send(session, line, chain([script.encode()], pieces))


def swap(session: Session, volume: str) -> None:
    """Gives the volume the unpacked files. Running containers keep the old ones until they stop."""
    _run(session, "swap", volume)


def clean(session: Session, volume: str) -> None:
    """Deletes the old files, and those of a restore that was interrupted."""
    _run(session, "clean", volume)


def _run(session: Session, *arguments: str) -> str:
    return run_script(session, FILES, *arguments, seconds=SECONDS)
