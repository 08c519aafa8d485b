"""The records of a swarm's volumes and scheduled backups. Does no I/O."""

from typing import Any

from .raw import Always, Maybe, dynamic
from .records import Props, Record, Saved


class DeployedVolumes(Record):
    """A swarm's ``Volumes``. ``homes`` also has the volumes that no service uses any more."""

    TYPES = (dynamic("Volumes"),)

    groups = Maybe[list[Props]]("inputs.groups")
    homes = Maybe[dict[str, list[str]]]("outputs.homes")
    # The argument of the functions that choose a volume's phone.
    stored = Maybe[Props]("outputs")


class DeployedVolumeLabels(Record):
    """The node labels that tie a swarm's services to their volumes."""

    TYPES = (dynamic("VolumeLabels"),)


class DeployedFolderLabels(Record):
    """The same for mounted folders."""

    TYPES = (dynamic("FolderLabels"),)


class _LostVolumes(DeployedVolumes):
    """What older releases had in the place of ``Volumes``."""

    TYPES = (dynamic("LostVolumes"),)


def stored_volumes(saved: Saved) -> Props:
    """Returns what the last `up` knew of the volumes; empty if the lab has none."""
    records = (*DeployedVolumes.all(saved), *_LostVolumes.all(saved))
    return next((record.stored for record in records if record.stored), dict[str, Any]())


class PasswordRecord(Record):
    """A resource with passwords of the backups. They are readable only in a decrypted state."""

    password = Always[str]("outputs.password")
    previous_passwords = Maybe[list[str]]("outputs.previous_passwords")


class DeployedCopies(PasswordRecord):
    """One phone's scheduled backups."""

    TYPES = (dynamic("Copies"),)


class DeployedPasswords(PasswordRecord):
    """The repositories whose password `up` could not change (``left``), or could not open."""

    TYPES = (dynamic("BackupPasswords"),)

    left = Maybe[list[Any]]("outputs.left")
    foreign = Maybe[list[Any]]("outputs.foreign")
    # The names of all that are known as the lab's.
    repositories = Maybe[list[str]]("outputs.repositories")


class DeployedGeneratedPassword(PasswordRecord):
    """The password that `up` has generated."""

    TYPES = (dynamic("GeneratedPassword"),)
