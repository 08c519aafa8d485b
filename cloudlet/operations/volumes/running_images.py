"""Compares the swarm's images with data that is about to replace a volume's. No `up` runs in
between, so the version check of a deployment would come too late."""

from collections.abc import Iterable, Iterator, Sequence

from cloudlet.operations.errors import OperationError
from components.project.hints import hint, option_hint
from components.volumes import image_history, image_records, replacing
from components.volumes.image_history import History, ImageRecord, ImageRun, Origin
from components.volumes.locating import Copy
from components.volumes.replacing import Replacement
from components.volumes.version_check import Deployed, Downgrade, Planned, Volume, check
from components.volumes.version_messages import contrast

from .homes import Homes


def admit_staged(found: Homes, replacements: Iterable[Replacement]) -> dict[Replacement, str]:
    """The record that each volume gets with its staged files.

    Raises:
        OperationError: a later version than the swarm's has run on these files.
    """
    deployed = _deployed(found)
    admitted: dict[Replacement, str] = {}
    for each in replacements:
        staged = image_history.parse(replacing.staged_images(each.host, each.volume))
        if lines := [*downgrades(each.volume, staged, deployed)]:
            lines.append(
                f"First install that version: run `{hint('update', app=each.stack)}`, or write it "
                f"into the compose file and run `{hint('up')}`. The file of a backup can also "
                f"bring its own images, with {option_hint('images')}"
            )
            raise OperationError("\n".join(lines))
        present = image_history.parse(image_records.read_text(each.host, each.volume))
        if present:
            admitted[each] = image_history.dump(continued(each.volume, staged, present, deployed))
    return admitted


def warnings(found: Homes, chosen: Iterable[Copy]) -> Iterator[str]:
    """Lines for the question before the services get these set-aside copies."""
    for copy in (copy for copy in chosen if copy.name):
        if text := image_records.read_text(found.hosts[copy.phone], copy.name):
            for line in downgrades(copy.volume, image_history.parse(text), _deployed(found)):
                yield f"warning: {line}"


def downgrades(volume: str, coming: ImageRecord, deployed: Sequence[Deployed]) -> Iterator[str]:
    """A line for each service that is older than the data with the ``coming`` record. Pure."""
    starting = [
        Planned(service=it.service, image=it.image, mounts=it.mounts)
        for it in _of_stacks(volume, deployed)
    ]
    # The check of `up` also knows a service by the name that it had when the copy was made.
    verdict = check(starting, (), {volume: Volume(record=coming)}, [it.service for it in deployed])
    for found in verdict.findings:
        if isinstance(found, Downgrade):
            newer, older = contrast(found.later[-1].image, found.image)
            yield (
                f"{found.service} runs {older}, but {newer} may have migrated this copy of {volume}"
            )


def continued(
    volume: str, coming: ImageRecord, present: ImageRecord, deployed: Sequence[Deployed]
) -> ImageRecord:
    """The ``coming`` record with the images that start on its data. The ``present`` record knows
    who installed them. Pure."""
    found = dict(coming)
    for service in (it for it in _of_stacks(volume, deployed) if it.is_running):
        known = present.get(service.service, History())
        run = ImageRun(image=service.image, origin=Origin.UNKNOWN)
        if known.ends_with(service.image):
            run = known.runs[-1]
        history = found.get(service.service, History(target=known.target))
        found[service.service] = history.with_run(run)
    return found


def _of_stacks(volume: str, deployed: Sequence[Deployed]) -> list[Deployed]:
    stacks = {it.stack for it in deployed if volume in it.mounts}
    return [it for it in deployed if it.stack in stacks and it.image]


def _deployed(found: Homes) -> Sequence[Deployed]:
    if not found.swarm_id:
        return ()
    with found.manager() as manager:
        return image_records.view_of(manager).deployed
