"""Shows the dates by which a lost volume gets either a backup file or a scheduled backup.

A computer has dated the file, and a phone the scheduled backup. Either clock may have been wrong.
"""

import time
from collections.abc import Collection, Mapping
from datetime import UTC, datetime
from typing import NamedTuple

from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import mounted
from components.project.hints import hint, option_hint
from components.storage.volumes.decision import CLOCK_SKEW, decide
from components.storage.volumes.scan_model import Kind, VolumeScan


class BackupDates(NamedTuple):
    """The Unix times of a volume's two backups."""

    file: int
    scheduled: int

    def describe(self) -> str:
        file, scheduled = _format(self.file), _format(self.scheduled)
        return f"the file is dated {file}, and the scheduled backup {scheduled}"


def deciding(volumes: Collection[str], scan: VolumeScan) -> dict[str, BackupDates]:
    """Returns the dates of each volume that has both kinds of backup, and nothing better."""
    dates: dict[str, BackupDates] = {}
    for volume in volumes:
        verdict = decide(volume, scan)
        if verdict.best is None or verdict.best.is_on_phone:
            continue
        in_file = [copy.written for copy in verdict.copies if copy.kind is Kind.BACKUP]
        scheduled = [copy.written for copy in verdict.copies if copy.kind is Kind.SCHEDULED]
        if in_file and scheduled:
            dates[volume] = BackupDates(file=max(in_file), scheduled=max(scheduled))
    return dates


def refuse_future(dates: Mapping[str, BackupDates], wanted: Collection[str]) -> None:
    """Raises OperationError if a date cannot be true. ``wanted`` are all volumes to restore."""
    latest = time.time() + CLOCK_SKEW
    doubtful = sorted(volume for volume, both in dates.items() if max(both) > latest)
    if not doubtful:
        return
    others = " ".join(sorted(volume for volume in wanted if volume not in doubtful))
    without = option_hint("volumes", others or mounted.NONE, "restore")
    from_file = hint("restore", file="<file>", volumes=" ".join(doubtful))
    listed = "".join(f"- {volume}: {dates[volume].describe()}\n" for volume in doubtful)
    raise OperationError(
        "a backup's date is in the future, so cloudlet cannot tell which data is newer, and has "
        f"restored no volume:\n{listed}"
        "If this computer's clock is wrong, correct it. Otherwise, run this command again with "
        f"{without}, and then `{hint('up')}`, which restores or offers the scheduled backups. "
        f"If the file has the newer data, run `{from_file}` after that"
    )


def _format(seconds: int) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%SZ}"
