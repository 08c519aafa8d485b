"""Chooses scheduled backups of several volumes that fit together. Does no I/O."""

from collections.abc import Mapping, Sequence

from .backup_destinations import Snapshot


def choose(
    suitable: Mapping[str, Sequence[Snapshot]], listed: Mapping[str, Sequence[Snapshot]]
) -> dict[str, Snapshot]:
    """Returns a backup for each volume. ``suitable`` has each volume's candidates, the best first,
    and ``listed`` all its backups.

    A phone may die before it has saved its part of a moment. So a volume gets its second best
    backup if only that one's moment is whole. Going back further would lose too much.
    """
    by_moment = {
        volume: {backup.moment: backup for backup in listed[volume] if backup.moment}
        for volume in suitable
    }

    def is_whole(backup: Snapshot) -> bool:
        return all(backup.moment in by_moment[other] for other in backup.volumes & suitable.keys())

    def best_of(backups: Sequence[Snapshot]) -> Snapshot:
        fitting = (backup for backup in backups[1:2] if backup.moment and is_whole(backup))
        return backups[0] if is_whole(backups[0]) else next(fitting, backups[0])

    best = {volume: best_of(backups) for volume, backups in suitable.items()}
    chosen: dict[str, Snapshot] = {}
    # The phones' clocks differ, so a time limit can fall between the backups of one moment.
    for volume in sorted(best, key=lambda volume: best[volume].time, reverse=True):
        backup = chosen.setdefault(volume, best[volume])
        if is_whole(backup):
            for other in backup.volumes & suitable.keys():
                chosen.setdefault(other, by_moment[other][backup.moment])
    # An older backup that still does not fit only loses data.
    return chosen | {volume: suitable[volume][0] for volume in chosen if _missed_by(volume, chosen)}


def _missed_by(volume: str, chosen: Mapping[str, Snapshot]) -> list[str]:
    """Returns the volumes that belong to the moment of this one's backup, but get another."""
    backup = chosen[volume]
    others = backup.volumes & chosen.keys()
    return [other for other in others if chosen[other].moment != backup.moment]


def misfits(chosen: Mapping[str, Snapshot]) -> list[str]:
    """Returns the volumes whose backup was to be made together with another one, but was not."""
    pairs = ((volume, other) for volume in chosen for other in _missed_by(volume, chosen))
    return sorted({name for pair in pairs for name in pair})
