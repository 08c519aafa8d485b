"""Checks that the deployed images are not older than the versions that wrote the data to restore. A
restore restarts the services without `up`, so the version check of `up` would come too late."""

from collections.abc import Iterable, Iterator, Sequence

from cloudlet.operations.errors import OperationError
from cloudlet.operations.prompts import confirm
from components.project.hints import hint, option_hint
from components.project.own_program import is_in_code
from components.storage.downgrades import image_history, image_records
from components.storage.downgrades.image_history import History, ImageOrigin, ImageRecord, ImageRun
from components.storage.downgrades.version_check import users
from components.storage.downgrades.version_messages import describe_held_service
from components.storage.downgrades.version_model import DeployedService
from components.storage.volumes import replacing
from components.storage.volumes.replacing import VolumeReplacement
from components.storage.volumes.scan_model import Copy

from .homes import Homes


def admit_staged(
    lab_homes: Homes, replacements: Iterable[VolumeReplacement], *, yes: bool
) -> dict[VolumeReplacement, str]:
    """Returns each restored volume's new list of the container images that have used its data.

    Raises OperationError if a newer image than the deployed one has written that data. If that
    image came from the compose files, not from `update` or a manual change, asks the user instead.
    """
    deployed = _deployed(lab_homes)
    admitted: dict[VolumeReplacement, str] = {}
    for replacement in replacements:
        staged = image_history.parse(replacing.staged_images(replacement.host, replacement.volume))
        findings = image_records.older_than(
            replacement.volume, staged, deployed, lab_homes.answering
        )
        lines = [*map(describe_held_service, findings)]
        if any(finding.is_unexpected for finding in findings):
            remedy = f"write it into the compose file and run `{hint('up')}`"
            if not is_in_code(replacement.stack):
                remedy = (
                    f"run `{hint('update', app=replacement.stack)}`, or {remedy}. The file of "
                    f"a backup can also bring its own images, with {option_hint('images')}"
                )
            raise OperationError("\n".join([*lines, f"First install that version: {remedy}"]))
        if lines:
            confirm("\n".join(f"warning: {line}" for line in lines), yes=yes)
        present = image_history.parse(image_records.read_text(replacement.host, replacement.volume))
        if present:
            admitted[replacement] = image_history.dump(
                continued(replacement.volume, staged, present, deployed)
            )
    return admitted


def warnings(lab_homes: Homes, chosen: Iterable[Copy]) -> Iterator[str]:
    """Warns of each volume copy written by a newer container image than the deployed one. Skips
    copies in btrfs snapshots or unmounted disk images, whose list of past images is unreadable."""
    for copy in (copy for copy in chosen if copy.is_open or not copy.stack):
        if text := image_records.read_text(lab_homes.hosts[copy.phone], copy.name or copy.volume):
            record, deployed = image_history.parse(text), _deployed(lab_homes)
            for finding in image_records.older_than(
                copy.volume, record, deployed, lab_homes.answering
            ):
                yield f"warning: {describe_held_service(finding)}"


def continued(
    volume: str, coming: ImageRecord, present: ImageRecord, deployed: Sequence[DeployedService]
) -> ImageRecord:
    """Appends the running images to ``coming``, the list of images that wrote the data to restore.
    ``present``, the volume's current list, says what deployed each running image. Does no I/O."""
    record = dict(coming)
    for service in (user for user in users(volume, deployed) if user.is_running):
        known = present.get(service.service, History())
        run = ImageRun(image=service.image, origin=ImageOrigin.UNKNOWN)
        if known.ends_with(service.image):
            run = known.runs[-1]
        history = record.get(service.service, History(target=known.target))
        record[service.service] = history.with_run(run)
    return record


def _deployed(lab_homes: Homes) -> Sequence[DeployedService]:
    if not lab_homes.swarm_id:
        return ()
    with lab_homes.manager() as manager:
        return image_records.view_of(manager).deployed
