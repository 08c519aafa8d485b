"""`cp --at`: copies a file or a folder out of a scheduled backup."""

import re
from collections.abc import Callable
from datetime import UTC, datetime

from cloudlet.operations.backup import scheduled_restore
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from components.project.hints import hint
from components.remote import shell, streams
from components.remote.ssh import connect
from components.storage.backups import lending
from components.storage.backups.backup_destinations import READ_SCRIPT, age, format_time
from components.storage.volumes.capture import in_state
from components.storage.volumes.on_phones import FILES_SECONDS

from .arguments import CopyRequest
from .container_paths import NoSuchPathError
from .downloading import Download


def copy_from_backup(
    lab: DeployedLab,
    request: CopyRequest,
    at: str,
    phone: str,
    echo: Callable[[str], None],
    *,
    yes: bool,
) -> None:
    """Copies from the last backup up to the time ``at``. The volume and its services are not
    touched. ``phone`` selects the backups that this phone has made. Raises OperationError."""
    if request.is_upload:
        raise OperationError(
            "AT: a backup can only be read; leave AT out, or write the volume as the source"
        )
    now = datetime.now(UTC)
    until = scheduled_restore.parse_at(at, now)
    reader, repository, listing = scheduled_restore.backups_of(lab, request.volume, phone)
    backup = listing.last(until)
    for warning in listing.warnings():
        echo(f"warning: {warning}")
    made = f"the backup of {format_time(backup.time)}"
    echo(f"reading {made}, which is {age(backup.time, now)} old")
    settings = {"ONLY": in_state(request.path), "PATTERN": _pattern(request.path)}
    script = shell.script(READ_SCRIPT, settings | lending.settings(lab.backup_passwords))
    line = shell.command_for_data(script, "open", repository, backup.maker, backup.time)
    with connect(lab.hosts[reader]) as session, streams.held(session, line, script) as dialogue:
        folder = dialogue.hear(FILES_SECONDS)
        try:
            Download(session=session, request=request, echo=echo, yes=yes).run(folder)
        except NoSuchPathError as error:
            raise OperationError(
                f"in {made}, {error}; `{hint('restore', volumes=request.volume, list=True)}` "
                "shows all backups"
            ) from None


def _pattern(path: str) -> str:
    """Returns restic's pattern for all that begins with the path, such as a database's journal."""
    return path and "/" + re.sub(r"[\\*?\[]", r"\\\g<0>", path) + "*"
