"""Uses a fresh scheduled backup as an update's copy of a volume, if the phone has no room for one.

The phone still gets the volume ``NAME.moved-<time>``, without files, so that an update finds and
deletes it like any other copy. The backup does not expire while that volume exists. A rollback
backs the newer files up in the same way, and then replaces only those that differ, in place.
"""

from components.project.hints import hint
from components.remote.ssh import Host
from components.storage.backups.backup_destinations import READ_SCRIPT, format_time
from components.storage.volumes import advice, on_phones, replacing
from components.storage.volumes.replacing import VolumeReplacement
from components.storage.volumes.scan_model import MOVED

from .steps import Purpose, ScheduledCopy, UpdateError

SCRIPT = "update_elsewhere.sh"
# The first backup of a large volume crosses the wifi. restic has its own limit for a slow one.
_TIMEOUT_SECONDS = 24 * 3600.0


def obstacle(host: Host, volume: str) -> str:
    """Returns why no other machine would take a backup of the volume; empty if one would."""
    return on_phones.run(host, SCRIPT, "obstacle", volume).strip()


def prepare(host: Host, volume: str) -> None:
    """Backs the volume up while its services run, so that :func:`keep` sends only the changes."""
    on_phones.run(host, SCRIPT, "prepare", volume, seconds=_TIMEOUT_SECONDS)


def keep(host: Host, volume: str, name: str, stack: str, purpose: Purpose) -> None:
    """Backs the volume up as the copy ``name``. Services that still write to it are paused."""
    words = ("keep", volume, name, stack, purpose.value)
    on_phones.run(host, SCRIPT, *words, seconds=_TIMEOUT_SECONDS)


def check(host: Host, volume: str, backup: ScheduledCopy) -> None:
    """Raises UpdateError or PhoneError unless the volume's phone can read the backup."""
    words = ("newest", volume, backup.maker, backup.time)
    if not on_phones.run(host, READ_SCRIPT, *words, seconds=on_phones.FILES_SECONDS).strip():
        raise UpdateError(
            f"the old data of {volume} was in its scheduled backup of {format_time(backup.time)}, "
            f"which is gone; `{hint('restore', volumes=volume, list=True)}` lists the others"
        )


def put_back(name: str, backup: ScheduledCopy, target: VolumeReplacement) -> None:
    """Gives the target the files of the copy ``name``. Call :func:`keep` for its present ones
    first. After an interruption, the volume has some of each until this is repeated."""
    words = ("put_over", target.volume, backup.maker, backup.time, name)

    def stage() -> None:
        on_phones.run(target.host, READ_SCRIPT, *words, seconds=_TIMEOUT_SECONDS)

    replacing.replace([target], stage, lambda _: None)


def describe(name: str, phone: str, backup: ScheduledCopy) -> str:
    """Returns a message that says where the files of the copy ``name`` are."""
    volume, time = name.partition(MOVED)[0], format_time(backup.time)
    return (
        f"{phone} had no room for {name}, so its files are in the scheduled backup of {time}. "
        f"`{hint('restore', volumes=volume, at=time)}` restores that, and "
        f"`{advice.delete_hint(name, phone)}` lets it expire"
    )
