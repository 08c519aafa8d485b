"""Says why an update has kept each of its copies, and which version has used that data last."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from components.project.hints import hint
from components.remote.parallel import query_reachable
from components.remote.ssh import Host
from components.storage.downgrades import image_records
from components.storage.downgrades.version_model import VolumeState
from components.storage.updates import data, elsewhere
from components.storage.updates.steps import Purpose
from components.storage.volumes import advice
from components.storage.volumes.scan_model import Copy

_REASONS: Mapping[str, str] = {
    Purpose.BEFORE_UPDATE: "the data before an update",
    Purpose.FAILED_UPDATE: "the data of a failed update",
    Purpose.UNDONE_UPDATE: "the data of an undone update",
}


@dataclass(frozen=True, kw_only=True)
class UpdateCopy:
    """A copy that an update has kept, and the ``images`` that its stack had then."""

    kept: data.KeptCopy
    images: Sequence[str]


def find(hosts: Mapping[str, Host]) -> list[UpdateCopy]:
    """Returns the copies on the phones that answer."""
    copies = data.kept_copies(hosts)
    states = query_reachable(image_records.read, {copy.phone: hosts[copy.phone] for copy in copies})
    return [
        UpdateCopy(kept=copy, images=_images(states.get(copy.phone, {}).get(copy.name)))
        for copy in sorted(copies, key=lambda copy: copy.name)
    ]


def refuse_scheduled(hosts: Mapping[str, Host], copy: Copy) -> None:
    """Raises OperationError if the copy only seems empty, because a backup has its files."""
    if backup := data.scheduled_among(hosts, [copy]).get(copy.name):
        raise OperationError(elsewhere.describe(copy.name, copy.phone, backup))


def _images(state: VolumeState | None) -> list[str]:
    histories = state.record.values() if state else ()
    return sorted({run.image.partition("@")[0] for one in histories for run in one.runs[-1:]})


def notes(copies: Sequence[UpdateCopy]) -> list[str]:
    """Returns a line for each copy, and the commands for them. Does no I/O."""
    if not copies:
        return []
    lines: list[str] = []
    for copy in copies:
        reason = _REASONS.get(copy.kept.purpose, "the data of an update")
        origin = f", from {', '.join(copy.images)}" if copy.images else ""
        lines.append(f"{copy.kept.name} is {reason}{origin}.")
        if backup := copy.kept.scheduled:
            lines.append(f"{elsewhere.describe(copy.kept.name, copy.kept.phone, backup)}.")
    undoable = {copy.kept.stack for copy in copies if copy.kept.purpose == Purpose.BEFORE_UPDATE}
    for stack in sorted(undoable):
        undo = hint("update", app=stack, undo=True)
        lines.append(f"`{undo}` returns to the data and the version before its update.")
    example = next((one for one in copies if one.kept.purpose != Purpose.BEFORE_UPDATE), copies[0])
    delete = advice.delete_hint(example.kept.name, example.kept.phone)
    return [*lines, f"To delete such a copy: `{delete}`"]
